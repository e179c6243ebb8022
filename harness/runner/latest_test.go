package runner

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestLatestLinkOfTheUserIsLeftAlone(t *testing.T) {
	const run = "20260101T000000Z-new-1"
	for target, ours := range map[string]bool{
		"20260101T000000Z-old-1": true, "removed": true, "hunt": true, "release": false, "../unmounted": false,
	} {
		results := t.TempDir()
		in := func(name string) string { return filepath.Join(results, name) }
		err := os.Symlink(target, in(latestLink))
		for _, dir := range []string{run, "20260101T000000Z-old-1", "hunt/part-0.json", "release"} {
			err = errors.Join(err, os.MkdirAll(in(dir), 0o755))
		}
		if err != nil {
			t.Fatal(err)
		}

		before, want := Latest(results), target
		if PointLatest(in(run)); ours {
			want = run
		}
		if got, _ := os.Readlink(in(latestLink)); got != want {
			t.Errorf("a link to %s: got one to %q after a run, want %q", target, got, want)
		}

		if err := os.Remove(in(run)); err != nil {
			t.Fatal(err)
		}
		RepairLatest(results, before)
		if want = target; target == "removed" {
			want = ""
		}
		if got, _ := os.Readlink(in(latestLink)); got != want {
			t.Errorf("a link to %s: got one to %q after the run's removal, want %q", target, got, want)
		}
	}
}
