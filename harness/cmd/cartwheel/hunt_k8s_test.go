package main

import (
	"strings"
	"testing"

	"cartwheel/harness/cluster/k8s/job"
	"cartwheel/harness/search/hunt/result"
)

func TestHuntInAPodPrintsItsPartLast(t *testing.T) {
	t.Setenv(beCartwheel, "1")
	code, out, stderr := cartwheel(map[string]string{job.IndexVariable: "2"},
		lossyHuntArgs(t.TempDir(), "--parts=6", "--pod-of=0,3-5")...)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	p, err := result.Decode([]byte(lines[len(lines)-1]))
	if code != exitValid || stderr != "" || err != nil || p.Number != 4 || !p.Done() {
		t.Errorf("got exit code %d and %v, want %d, part 4 done and no errors:\n%s%s",
			code, err, exitValid, out, stderr)
	}
}
