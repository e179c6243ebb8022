package result

import (
	"errors"
	"os"
	"strings"
	"testing"
)

// writeLog appends runs with one failure each to the log in a folder.
func writeLog(t *testing.T, dir string, names ...string) {
	t.Helper()
	c, err := LockPart(dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}()

	saved, _ := c.Resume(Part{Plan: Plan{Seeds: 9, Parts: 1}})
	l, err := OpenLog(c, Entry{Start: &saved})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}()

	for _, name := range names {
		f := &RunSummary{Failures: []Group{{Name: name}}}
		if err := l.Append(Entry{After: l.Part.Took + 1, Seed: l.Part.nextSeed(), Summary: f}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestPartHasEveryEntryThatItsLogOrItsFileHas(t *testing.T) {
	dir := t.TempDir()
	file := partFilePath(dir, 0)
	writeLog(t, dir, "a")
	behind, _ := os.ReadFile(file)
	writeLog(t, dir, "b")
	part, _ := os.ReadFile(file)
	log, _ := os.ReadFile(logPathFor(file))
	check := func(part, log []byte, want string) {
		if err := errors.Join(os.WriteFile(file, part, 0o644), os.WriteFile(logPathFor(file), log, 0o644)); err != nil {
			t.Fatal(err)
		}
		writeLog(t, dir, "c")
		r, err := Merge(dir, false)
		got := ""
		for _, g := range r.Groups {
			got += strings.Repeat(g.Name, g.Count)
		}
		if err != nil || got != want || r.Tally.Seeds != len(want) {
			t.Errorf("with %d bytes of the log: got %q, want %q: %v", len(log), got, want, err)
		}
	}

	check(behind, log, "abc")
	for size := len(log) - 1; size >= 0; size -= 97 {
		check(behind, log[:size], "ac")
		check(part, log[:size], "abc")
	}
}
