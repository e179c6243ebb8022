package compat

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The release has run the workload program, fault script and client in testdata/record/programs.
// Each of them fails if the harness departs from the protocol.
func TestWorkloadProgramAndFaultScriptWork(t *testing.T) {
	t.Parallel()
	eachRelease(t, "programs.tar.gz", func(t *testing.T, path string) {
		skipUnlessSampled(t, path)
		dir := unpack(t, path)
		args := strings.Fields(strings.Join(lines(t, filepath.Join(dir, "arguments.txt")), " "))
		if out, code := runIn(t, dir, programs(t), nil, "cartwheel", args...); code != 0 {
			t.Fatalf("the run was valid, and now exits with %d:\n%s", code, out)
		}
		calls := slices.Compact(lines(t, filepath.Join(dir, "calls")))
		want := []string{"verify", "start", "verify", "stop", "verify"}
		if !slices.Equal(calls[:min(len(calls), len(want))], want) {
			t.Errorf("the fault script was called with %q, want first %q", calls, want)
		}
		// The folder "run" is the release's own run of these programs.
		out, code := runIn(t, dir, programs(t), nil, "cartwheel", "check", "--workload",
			"./workload.sh invalid", "run")
		if code != 1 || !strings.Contains(out, "a note was lost") {
			t.Errorf("a checker that reports an anomaly exits with %d, want 1:\n%s", code, out)
		}
		checkTestFile(t, filepath.Join(dir, "run"))
	})
}
