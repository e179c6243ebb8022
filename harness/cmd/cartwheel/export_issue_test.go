package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/engine"
)

// storeRun writes the folder of a run with a stale read of a key.
func storeRun(t *testing.T, key string, res harness.Result, test *engine.Test) (dir string) {
	dir = t.TempDir()
	res.Findings = []harness.Finding{{
		Checker: "register", Verdict: res.Verdict, Properties: []string{"linearizability"},
		Anomalies: []harness.Anomaly{{Kind: "stale-read", Story: []string{key}, Core: []int{2, 5, 7}}},
	}}

	files := map[string]any{"verdict.json": res, "test.json": test}
	err := os.WriteFile(filepath.Join(dir, "history.jsonl"), []byte(staleRead(key, "a", "b")), 0o644)
	for name, value := range files {
		if data, _ := json.Marshal(value); string(data) != "null" {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), data, 0o644))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestIssueHasWhatAMaintainerNeeds(t *testing.T) {
	pause := harness.Fault{ID: "f1", Kind: "pause", Name: "one", Nodes: []harness.NodeID{"n2"}}
	res := harness.Result{
		Verdict: harness.Invalid, Reasons: []string{"etcd 3.4.23 violated linearizability"},
		Faults: []harness.FaultRecord{{Fault: pause}},
		Plan: harness.Plan{
			Suite: "register-shrunk", Target: "etcd", Schedule: []harness.Fault{pause},
			Repeat: "bin/cartwheel shrink --budget 0s results/1",
			Terms: harness.Terms{
				Model: harness.Linearizable, Guarantee: "linearizability for registers",
				Version: "3.4.23", Settings: map[string]string{"reads": "serializable"},
			},
		},
	}

	test := &engine.Test{Target: "etcd", Client: "./c.py", Dir: "/home/me", Nemesis: "pause"}
	out := expectOutput(t, []string{"export", "--issue", storeRun(t, "k", res, test)}, exitValid,
		"# etcd 3.4.23 violated", "**Version:** 3.4.23", "reads=serializable",
		"violated:** linearizability for registers", "put b, key k  ok", "get, key k    a",
		"pause one, n2 (not verified)",
		"\ncartwheel test --workload register --nemesis pause", "--schedule schedule.json",
		`[{"id":"f1"`, "- `./c.py`")
	if strings.Contains(out, "put a") || strings.Contains(out, "/home/me") {
		t.Errorf("the issue has more than the minimal history, or a local folder:\n%s", out)
	}

	res.Verdict = harness.Unknown
	expectOutput(t, []string{"export", "--issue", storeRun(t, "k", res, test)}, exitUsage, "is unknown")
	expectOutput(t, []string{"export", "--issue", t.TempDir()}, exitUsage, "no run can be read")
}

// Earlier releases stored secrets as they were given.
func TestIssueShowsNoSecretAndNoMarkup(t *testing.T) {
	const hostile = "``` <img src=x> @someone #12 \x1b[2J\n```\n# hunter2 opensesame"
	client := "./c.py --token opensesame"
	out := expectOutput(t, []string{"export", "--issue", storeRun(t, hostile, harness.Result{
		Verdict: harness.Invalid, Reasons: []string{hostile, hostile},
		Plan: harness.Plan{
			Target: hostile, Workload: hostile,
			Repeat: "cartwheel test --set password=hunter2 --client '" + client + "'",
			Terms: harness.Terms{
				Model: harness.Linearizable, Version: "@someone",
				Where:    harness.Where{Client: client},
				Settings: map[string]string{"password": "hunter2", "name": hostile},
			},
		},
	}, nil)}, exitValid, "password=***", "--token ***")

	if found := regexp.MustCompile("hunter2|opensesame|\x1b").FindString(out); found != "" {
		t.Errorf("the issue contains %q:\n%s", found, out)
	}

	// A Markdown code span ends at the next run of as many backticks as opened it.
	var outside strings.Builder
	for rest := out; rest != ""; {
		text, _, _ := strings.Cut(rest, "`")
		outside.WriteString(text)
		code := strings.TrimLeft(rest[len(text):], "`")
		_, rest, _ = strings.Cut(code, rest[len(text):len(rest)-len(code)])
	}
	if found := regexp.MustCompile(`<img|@some|#12`).FindString(outside.String()); found != "" {
		t.Errorf("%q is not shown as code:\n%s", found, out)
	}
}
