package realnodes

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/search/campaign"
	"cartwheel/internal/search/hunt"
)

func TestHuntsAtOnceLoseNoUpdateOfTheState(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new", "state.json")
	var hunts sync.WaitGroup
	for range 8 {
		hunts.Go(func() {
			if err := updateState(file, "s", func(s *state) { s.Tried["a"]++ }); err != nil {
				t.Error(err)
			}
		})
	}
	hunts.Wait()
	if s, err := readState(file, "s"); err != nil || s.Tried["a"] != 8 {
		t.Errorf("got %+v, %v", s, err)
	}
}

func TestADamagedOrForeignStateIsSetAside(t *testing.T) {
	foreign, _ := campaign.Encode(state{Store: "other", Rounds: 9})
	for _, text := range []string{"", "notes", "{}", string(foreign), string(foreign[:40])} {
		file := filepath.Join(t.TempDir(), "state.json")
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		err := updateState(file, "s", func(s *state) { s.Rounds++ })
		old, _ := os.ReadFile(file + ".old")
		if s, _ := readState(file, "s"); err != nil || s.Rounds != 1 || string(old) != text {
			t.Errorf("%q: got %+v, %v", text, s, err)
		}
	}
	if err := updateState(t.TempDir(), "s", func(*state) {}); err == nil {
		t.Error("a folder was replaced")
	}
}

func TestTheStateDatesFailuresAndForgetsOldOnes(t *testing.T) {
	s, _ := readState("", "s")
	listed, day := map[string]string{"listed": "r"}, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for i, name := range []string{"again", "listed", "gone", "again"} {
		e := failedRun(name)
		e.Finding.Points.Calls = map[string]int{"before syncing wal": 1}
		s.add(e, hunt.Plan{Known: listed}, day.AddDate(0, i/3*2, 0))
	}
	if len(s.Failures) != 2 || s.Failures["listed"].Last != "2026-01-01" ||
		s.Points["before syncing wal"] != 4 ||
		s.Failures["again"].Seen != (hunt.Seen{First: "2026-01-01", Last: "2026-03-01", Shrinks: 4}) {
		t.Errorf("got %+v", s.Failures)
	}
}

func TestTheStateKeepsTheSmallestRunOfAFailure(t *testing.T) {
	s, _ := readState("", "s")
	mixed, shrunk := failedRun("a"), entry{}
	mixed.Round.Workload, mixed.Round.Faults = "set+unique", make([]harness.Fault, 9)
	shrunk.Round.Workload, shrunk.Round.Faults = "set", make([]harness.Fault, 1)
	shrunk.Shrunk = &hunt.Group{
		Kind: hunt.Kind{Name: "a"}, Samples: []hunt.Sample{{Smallest: hunt.Smallest{Shrunk: "runs/b"}}},
	}
	for _, e := range []entry{mixed, shrunk, mixed} {
		s.add(e, hunt.Plan{}, time.Now())
	}
	if f := s.Failures["a"]; f.Test.Workload != "set" || len(f.Faults) != 1 || f.Shrinks != 0 {
		t.Errorf("got %+v", f)
	}
}
