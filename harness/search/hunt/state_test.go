package hunt

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/program"
)

func TestHuntsAtOnceLoseNoUpdateOfTheState(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new", "state.json")
	var hunts sync.WaitGroup
	for range 8 {
		hunts.Go(func() {
			if err := updateState(file, "s", func(s *persistentState) { s.Tried["a"]++ }); err != nil {
				t.Error(err)
			}
		})
	}
	hunts.Wait()
	if s, err := readState(file, "s"); err != nil || s.Tried["a"] != 8 {
		t.Errorf("got %+v, %v; want 8 tries of a", s, err)
	}
}

func TestHuntRefusesAndKeepsFileThatIsNotItsState(t *testing.T) {
	foreign, _ := campaign.Encode(persistentState{Store: "other", Rounds: 9})
	part, _ := campaign.Encode(result.Part{})
	for _, text := range []string{"notes", "{}", string(foreign), string(foreign[:40]), string(part)} {
		dir := t.TempDir()
		file, link, dangling := filepath.Join(dir, "file"), filepath.Join(dir, "link"), filepath.Join(dir, "dangling")
		err := errors.Join(os.WriteFile(file, []byte(text), 0o644), os.Symlink(file, link), os.Symlink("none", dangling))
		if err != nil {
			t.Fatal(err)
		}

		for _, name := range []string{file, link, dangling, dir} {
			h := &Hunt{StateFile: name}
			if _, err := h.loadState(new(result.Plan)); !errors.Is(err, program.ErrUsage) {
				t.Errorf("%q in %s: got %v, want a usage error", text, name, err)
			}
			if err := updateState(name, "s", func(*persistentState) {}); err == nil {
				t.Errorf("%q in %s: the state was saved, want an error", text, name)
			}
		}

		got, _ := os.ReadFile(link)
		if entries, _ := os.ReadDir(dir); string(got) != text || len(entries) != 3 {
			t.Errorf("got %q among %v, want %q and no further file", got, entries, text)
		}
	}
}

func TestUpdateStateKeepsLinkAndNeighbors(t *testing.T) {
	t.Chdir(t.TempDir())
	neighbors := []string{"state.old", "link.old", "state.tmp/notes"}
	err := errors.Join(os.Mkdir("state.tmp", 0o755), os.WriteFile("state", nil, 0o644), os.Symlink("state", "link"))
	for _, name := range neighbors {
		err = errors.Join(err, os.WriteFile(name, []byte("mine"), 0o644))
	}
	for _, name := range []string{"link", "state", "link"} {
		err = errors.Join(err, updateState(name, "s", func(s *persistentState) { s.Rounds++ }))
	}
	if err != nil {
		t.Fatal(err)
	}

	if s, err := readState("state", "s"); err != nil || s.Rounds != 3 {
		t.Errorf("got %d rounds (%v) in the link's target, want 3", s.Rounds, err)
	}
	for _, name := range neighbors {
		if got, err := os.ReadFile(name); string(got) != "mine" {
			t.Errorf("%s: got %q (%v), want it unchanged", name, got, err)
		}
	}
}

func TestStateDatesFailuresAndForgetsOldOnes(t *testing.T) {
	s, _ := readState("", "s")
	listed, day := map[string]string{"listed": "r"}, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for i, name := range []string{"again", "listed", "gone", "again"} {
		e := failedRun(name)
		e.Summary.Points.Calls = map[string]int{"before syncing wal": 1}
		s.applyEntry(e, result.Plan{Known: listed}, day.AddDate(0, i/3*2, 0))
	}
	if len(s.Failures) != 2 || s.Failures["listed"].Last != "2026-01-01" || s.Points["before syncing wal"] != 4 ||
		s.Failures["again"].Seen != (result.Seen{First: "2026-01-01", Last: "2026-03-01", Shrinks: 4}) {
		t.Errorf("got %+v, want only listed and again, with their dates and counts", s.Failures)
	}
}

func TestStateKeepsTheSmallestRunOfAFailure(t *testing.T) {
	s, _ := readState("", "s")
	mixed, shrunk := failedRun("a"), logEntry{}
	mixed.Round.Workload, mixed.Round.Faults = "set+unique", make([]harness.Fault, 9)
	shrunk.Round.Workload, shrunk.Round.Faults = "set", make([]harness.Fault, 1)
	shrunk.Shrunk = &result.Group{
		Name: "a", Samples: []result.Sample{{Shrunk: "runs/b"}},
	}
	for _, e := range []logEntry{mixed, shrunk, mixed} {
		s.applyEntry(e, result.Plan{}, time.Now())
	}
	if f := s.Failures["a"]; f.Test.Workload != "set" || len(f.Faults) != 1 || f.Shrinks != 0 {
		t.Errorf("got %+v, want the workload set with one fault", f)
	}
}
