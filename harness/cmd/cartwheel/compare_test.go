package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTwoStoredRunsAreCompared(t *testing.T) {
	stale := staleRun(t)
	results := t.TempDir()
	if code, out, stderr := cartwheel(nil, "test", "--cluster", "sim", "--workload", "register",
		"--nodes", "3", "--time", "3s", "--seed", "2", "--results", results); code > exitUnknown {
		t.Fatalf("got exit code %d, want a verdict:\n%s\n%s", code, out, stderr)
	}

	code, out, stderr := cartwheel(nil, "compare", stale, filepath.Join(results, "latest"))
	for _, want := range []string{
		"≠ workload", "expected failure", "≠ non-linearizable keys", "outside faults", "p99.9",
	} {
		if code != exitValid || !strings.Contains(out, want) {
			t.Errorf("got exit code %d, want %q in\n%s\n%s", code, want, out, stderr)
		}
	}

	if page, err := os.ReadFile(filepath.Join(results, "index.html")); err != nil ||
		!strings.Contains(string(page), `/index.html">`) {
		t.Errorf("the list of runs: %v; want a page that links to the run", err)
	}
	if code, _, _ := cartwheel(nil, "compare", stale, "no-such-folder"); code != exitUsage {
		t.Errorf("a folder that is not there: got exit code %d", code)
	}
}

func TestTwoConfigurationsAreCompared(t *testing.T) {
	t.Setenv(beCartwheel, "1")
	code, out, stderr := cartwheel(nil, "compare", "cartwheel", "cartwheel --workload register-weak", "--cluster",
		"sim", "--workload", "register", "--time", "10s", "--count", "2", "--seed", "5", "--results", t.TempDir())
	for _, want := range []string{"2 valid", "2 expected failure", "in 0 of 2 runs", "in 2 of 2 runs", "p99.9"} {
		if code != exitValid || !strings.Contains(out, want) {
			t.Errorf("got exit code %d, want %q in\n%s\n%s", code, want, out, stderr)
		}
	}

	for _, way := range []string{
		"", "no-such-store", "cartwheel --no-such-flag", "cartwheel more", "cartwheel 'open",
		"cartwheel:", "cartwheel:HEAD", "etcd:3.5 --cluster docker --set reads=some",
	} {
		if code, out, _ := cartwheel(nil, "compare", "cartwheel", way, "--cluster", "sim"); code != exitUsage ||
			strings.Contains(out, "round") {
			t.Errorf("%q: got exit code %d; want %d before any round:\n%s", way, code, exitUsage, out)
		}
	}
}
