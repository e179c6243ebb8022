package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"cartwheel/internal/testmark"
)

// staleRun returns the folder of a small run that was not linearizable.
func staleRun(t *testing.T) string {
	t.Helper()
	results := t.TempDir()
	code, out, stderr := cartwheel(nil, "test", "--cluster", "sim", "--workload", "register-weak",
		"--nodes", "3", "--concurrency", "4", "--rate", "12", "--time", "6s", "--seed", "2", "--results", results)
	if code != exitInvalid {
		t.Fatalf("got exit code %d, want %d:\n%s\n%s", code, exitInvalid, out, stderr)
	}
	return filepath.Join(results, "latest")
}

func TestShrinkWritesASmallerRunWithTheSameAnomaly(t *testing.T) {
	results := t.TempDir()
	code, out, stderr := cartwheel(nil, "shrink", "--results", results, staleRun(t))
	if code != exitValid {
		t.Fatalf("got exit code %d, want %d:\n%s\n%s", code, exitValid, out, stderr)
	}

	for _, want := range []string{
		"not-linearizable",
		"no single part can be removed",
		"repeat: bin/cartwheel shrink --budget 0s ",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("want %q in:\n%s", want, out)
		}
	}

	// With R=W=1 a slow message is enough for a stale read. So whether the last fault can be removed
	// depends on the latencies, which change with any disk access or message of the store.
	smallest := regexp.MustCompile(`to: +2 operations by 2 clients on 1 key, (0 faults|1 fault), 3 nodes`)
	if !smallest.MatchString(out) {
		t.Errorf("want %q in:\n%s", smallest, out)
	}
	if !strings.Contains(stderr, "operations by 4 clients") {
		t.Errorf("no progress was shown:\n%s", stderr)
	}

	latest := filepath.Join(results, "latest")
	if code, out, _ := cartwheel(nil, "check", latest); code != exitInvalid {
		t.Errorf("the shrunk run is evaluated with exit code %d:\n%s", code, out)
	}

	code, out, stderr = cartwheel(nil, "shrink", "--budget", "0s", "--results", results, latest)
	if code != exitValid || !strings.Contains(out, "only repeated") {
		t.Errorf("played again: exit code %d; want %d and only a repetition:\n%s\n%s", code, exitValid, out, stderr)
	}
}

func TestShrinkReportsAnAnomalyThatDoesNotReproduce(t *testing.T) {
	dir := staleRun(t)
	verdict := filepath.Join(dir, "verdict.json")
	data, err := os.ReadFile(verdict)
	if err != nil {
		t.Fatal(err)
	}

	// The stored history keeps its anomaly, but a replay now uses R=W=3 and cannot reproduce it.
	data = []byte(strings.NewReplacer(`"r": 1`, `"r": 3`, `"w": 1`, `"w": 3`).Replace(string(data)))
	if err := os.WriteFile(verdict, data, 0o644); err != nil {
		t.Fatal(err)
	}

	code, out, stderr := cartwheel(nil, "shrink", "--results", t.TempDir(), dir)
	if code != exitUnknown || !strings.HasPrefix(out, "NOT SHOWN") {
		t.Errorf("got exit code %d, want %d:\n%s\n%s", code, exitUnknown, out, stderr)
	}
}

func TestShrinkUsageErrors(t *testing.T) {
	valid := t.TempDir()
	if code, out, _ := cartwheel(nil, "test", "--cluster", "sim", "--nemesis", "none",
		"--time", "2s", "--rate", "5", "--seed", "1", "--results", valid); code == exitFailed {
		t.Fatalf("the command failed, want a verdict:\n%s", out)
	}

	valid = filepath.Join(valid, "latest")
	for _, c := range []struct {
		name string
		args []string
		says string
	}{
		{"no folder", nil, "shrink takes FOLDER"},
		{"not there", []string{filepath.Join(valid, "none")}, "no such file"},
		{"nothing to shrink", []string{valid}, "no anomaly to keep"},
		{
			"no such mutant",
			[]string{"--mutant", "M0", valid},
			`there is no mutant "M0": harness/lab/mutation/catalogue/README.md lists them`,
		},
		{"no such overlay", []string{"--overlay", filepath.Join(valid, "none"), valid}, "no such file"},
		{"two bugs", []string{"--mutant", "M14", "--overlay", "o.json", valid}, "not both"},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, out, stderr := cartwheel(nil, append([]string{"shrink", "--results", t.TempDir()}, c.args...)...)
			if code != exitUsage || !strings.Contains(out+stderr, c.says) {
				t.Errorf("got exit code %d, want %d and %q:\n%s\n%s", code, exitUsage, c.says, out, stderr)
			}
		})
	}
}

// The rebuilt command does the work, and its exit code is passed on. It must not inherit
// CARTWHEEL_MUTANT and build itself again.
func TestSeedingABugRebuildsTheCommand(t *testing.T) {
	testmark.Slow(t)
	t.Setenv("CARTWHEEL_MUTANT", "M14")
	lookup := map[string]string{"CARTWHEEL_MUTANT": "M14"}
	dir := staleRun(t)
	code, out, stderr := cartwheel(lookup, "shrink", "--budget", "0s", "--results", t.TempDir(), dir)
	if strings.Count(stderr, "building this command with --mutant M14") != 1 {
		t.Errorf("want one build:\n%s", stderr)
	}
	if code != exitValid || !strings.Contains(out, "shrink --budget 0s --mutant M14 ") {
		t.Errorf("got exit code %d, want %d and a command that repeats the run:\n%s\n%s", code, exitValid, out, stderr)
	}
}
