package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness/screen"
	"cartwheel/workloads/spec/mark"
)

// said makes the lines of "go test -json" from the output of a package's test.
func said(t *testing.T, pkg, test, output string) string {
	t.Helper()
	var b strings.Builder
	for line := range strings.Lines(output) {
		// a line can come in parts
		for _, part := range []string{line[:len(line)/2], line[len(line)/2:]} {
			data, err := json.Marshal(event{"output", pkg, test, part})
			if err != nil {
				t.Fatal(err)
			}
			b.Write(append(data, '\n'))
		}
	}
	return b.String()
}

// tell returns what a log shows of the suites' output.
func tell(t *testing.T, suites string) string {
	t.Helper()
	var out bytes.Buffer
	now := func() time.Time { return time.Unix(0, 0) }
	if err := newMerger(screen.New(&out), now).read(strings.NewReader(suites)); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestSeveralSuitesAreOneStory(t *testing.T) {
	results := t.TempDir()
	for _, name := range []string{"main", "control"} {
		if err := os.Mkdir(filepath.Join(results, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	report := func(run string) string { return filepath.Join(results, run, "index.html") }
	got := tell(t, said(t, "a", "TestA", `=== RUN   TestA
Running Suite: a
  cart-lww           | load began
  cart-lww           ~ load 1s, 10 operations/s
  cart-lww           ~ load 2s, 10 operations/s
  cart-lww           | EXPECTED FAILURE: a write was lost
| run | had to be | was | report |
| cart-lww | failure | expected failure | `+report("control")+` |
Ran 1 of 2 Specs in 1.000 seconds
SUCCESS! -- 1 Passed
`)+said(t, "b", "TestB", `| cart | valid | valid | `+report("main")+` |
Ran 1 of 1 Specs in 1.000 seconds
`)+said(t, "b", "", "ok  \tb\t1.0s\n")+"not JSON\n")
	want := `cart-lww            load began
cart-lww            EXPECTED FAILURE: a write was lost
not JSON

run       expected  actual            report
cart      valid     valid             ` + report("main") + `
cart-lww  failure   expected failure  ` + report("control") + `

Ran 1 of 2 Specs in 1.000 seconds
SUCCESS! -- 1 Passed
Ran 1 of 1 Specs in 1.000 seconds
ok  	b	1.0s
`
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
	if to, err := os.Readlink(filepath.Join(results, "latest")); err != nil || to != "main" {
		t.Errorf("latest is %q (%v), want the main run", to, err)
	}
}

func TestALogGetsProgressOnlyAfterSilence(t *testing.T) {
	var out bytes.Buffer
	now := time.Unix(0, 0)
	m := newMerger(screen.New(&out), func() time.Time { return now })
	for second := 1; second <= 25; second++ {
		now = now.Add(time.Second)
		m.output(event{}, fmt.Sprintf("cart ~ load %ds", second))
		m.wait()
	}
	if got := strings.Join(strings.Fields(out.String()), " "); got != "cart load 10s cart load 20s" {
		t.Errorf("got %q", got)
	}
}

func TestTheRunThatFailedComesFirst(t *testing.T) {
	rows := []row{
		{"a", "valid", "valid", ""},
		{"b", "found", "expected failure", ""},
		{"c", "found", "FAILED valid", ""},
	}
	table(headOf(mark.Head), rows)
	if got := rows[0].run() + rows[1].run() + rows[2].run(); got != "cab" {
		t.Errorf("got the order %s, want cab", got)
	}
}

func TestRunsOfOtherStoresSayMore(t *testing.T) {
	got := table(headOf(mark.HeadOfStores), []row{
		rowOf("| etcd | etcd 3.4 | - | kill | linearizable | valid | valid | - |"),
		rowOf("| cart | valid | valid | - |"),
	})
	const want = `run   store     settings  faults  model         expected  actual  report
cart                                            valid     valid   -
etcd  etcd 3.4  -         kill    linearizable  valid     valid   -`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// What no suite could tell is shown as it is: a panic, a build that failed, another test.
func TestOutputOfAFailureWithoutAStoryIsShown(t *testing.T) {
	for name, suites := range map[string]string{
		"panic": said(t, "a", "TestA", "panic: boom\n") +
			`{"Action":"fail","Package":"a","Test":"TestA"}` + "\n",
		"build": `{"Action":"build-output","ImportPath":"a","Output":"boom\n"}` + "\n",
	} {
		if got := tell(t, suites); !strings.Contains(got, "boom") {
			t.Errorf("%s: got %q", name, got)
		}
	}
	both := said(t, "a", "TestA", "! a spec failed\n") + said(t, "b", "TestB", "panic: boom\n") +
		`{"Action":"fail","Package":"b","Test":"TestB"}` + "\n"
	if got := tell(t, both); !strings.Contains(got, "boom") || !strings.Contains(got, "a spec") {
		t.Errorf("got %q, want why each failed", got)
	}
	passed := said(t, "a", "TestA", "noise\n") +
		`{"Action":"pass","Package":"a","Test":"TestA"}` + "\n"
	if got := tell(t, passed); strings.Contains(got, "noise") {
		t.Errorf("got %q of a test that passed", got)
	}
}
