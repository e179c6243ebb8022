package hunt

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/hunt/result"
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

func TestDamagedOrForeignStateIsSetAside(t *testing.T) {
	foreign, _ := campaign.Encode(persistentState{Store: "other", Rounds: 9})
	for _, text := range []string{"", "notes", "{}", string(foreign), string(foreign[:40])} {
		file := filepath.Join(t.TempDir(), "state.json")
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		err := updateState(file, "s", func(s *persistentState) { s.Rounds++ })
		old, _ := os.ReadFile(file + ".old")
		if s, _ := readState(file, "s"); err != nil || s.Rounds != 1 || string(old) != text {
			t.Errorf("%q: got %+v, %v; want a new state with one round, and the old file kept", text, s, err)
		}
	}

	if err := updateState(t.TempDir(), "s", func(*persistentState) {}); err == nil {
		t.Error("a folder was replaced")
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
