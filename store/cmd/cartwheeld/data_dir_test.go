package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"cartwheel/internal/output"
)

// dirWith returns a new directory in which each file has its own name as its content.
func dirWith(t *testing.T, names ...string) string {
	t.Helper()
	dir, files := t.TempDir(), fstest.MapFS{}
	for _, name := range names {
		files[name] = &fstest.MapFile{Data: []byte(name)}
	}
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestNodeReplacesNoFileOfItsUser(t *testing.T) {
	address := freeAddress(t)
	for _, name := range []string{"identity", "history", "disks.new", "damage", "backup.json", "restoring/plan.txt"} {
		dir := dirWith(t, name, "notes.txt", "data/table.csv")
		args := append(singleNodeArgs(t, address, address), "--data", dir)

		if err := run(t.Context(), args, nil, io.Discard, io.Discard); !errors.Is(err, output.ErrRefused) {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != name {
			t.Errorf("%s now has %q (%v)", name, got, err)
		}
	}
}

func TestDataDirOfANodeIsAccepted(t *testing.T) {
	for what, files := range map[string][]string{
		"shared and new":         {"notes.txt"},
		"shared and in use":      {"notes.txt", "identity", "data/MANIFEST-000001"},
		"shared and damaged":     {"notes.txt", "identity", "data.damaged.2/MANIFEST-000001"},
		"without its databases":  {"identity", "history", "lost+found/1"},
		"an interrupted restore": {"notes.txt", "restoring/MANIFEST-000001"},
		"a backup":               {"backup.json", "data/MANIFEST-000001"},
	} {
		if err := checkDataDir(dirWith(t, files...)); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
}
