package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
)

func runCoverage(results string) (string, error) {
	var out strings.Builder
	root := rootCommand()
	root.SetArgs([]string{"coverage", results})
	root.SetOut(&out)
	root.SetErr(&out)
	err := root.Execute()
	return out.String(), err
}

func TestCoveragePrintsAndKeepsTheFaultsOfStoredRuns(t *testing.T) {
	results := t.TempDir()
	test := engine.Test{Cluster: "sim", Workload: "register", Nemesis: "partition", Time: 12 * time.Second, Seed: 1}
	if _, err := launch.Run(t.Context(), launch.Job{Test: test, Results: results}); err != nil {
		t.Fatal(err)
	}

	out, err := runCoverage(results)
	if err != nil || !strings.Contains(out, "partition") || !strings.Contains(out, "register  sim") {
		t.Errorf("got the error %v, want a row of partition, register and sim:\n%s", err, out)
	}
	for _, name := range []string{"coverage.txt", "coverage.json"} {
		if _, err := os.Stat(filepath.Join(results, name)); err != nil {
			t.Errorf("coverage was not kept: %v", err)
		}
	}
}

func TestCoverageRefusesAFolderWithoutFaults(t *testing.T) {
	empty := t.TempDir()
	for results, want := range map[string]string{
		empty: "no run in " + empty, filepath.Join(empty, "none"): "there is no folder",
	} {
		if out, err := runCoverage(results); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: got the error %v and %q, want %q", results, err, out, want)
		}
	}
}
