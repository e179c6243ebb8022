package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestReplayOfASimulatedEpisodeIsTheSameRun(t *testing.T) {
	names := []string{"join.pause-side.quiet", "partition.restart-side", "redundancy"}
	if testing.Short() {
		names = names[:1]
	}

	for _, name := range names {
		results := t.TempDir()
		if code, out, stderr := cartwheel(nil, "test", "--cluster", "sim", "--episode", name,
			"--seed", "1", "--results", results); code != exitValid {
			t.Fatalf("%s: got exit code %d, want %d:\n%s\n%s", name, code, exitValid, out, stderr)
		}

		code, out, stderr := cartwheel(nil, "replay", "--results", t.TempDir(), filepath.Join(results, "latest"))
		if code != exitValid || !strings.Contains(out, "EQUAL: ") {
			t.Errorf("%s: got exit code %d, want %d and EQUAL:\n%s\n%s", name, code, exitValid, out, stderr)
		}
	}
}

func TestEpisodeWithFewKeysHasNoVerdict(t *testing.T) {
	code, out, stderr := cartwheel(nil, "test", "--cluster", "sim", "--episode", "partition.returns",
		"--seed", "1", "--rate", "0.3", "--results", t.TempDir())
	if code != exitUnknown || !strings.Contains(out, "reached only 3 keys") || strings.Contains(out, "raise --time") {
		t.Errorf("got exit code %d, want %d for too few keys, and no advice to raise --time:\n%s\n%s",
			code, exitUnknown, out, stderr)
	}
}
