package realnodes

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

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
	p := hunt.Part{Plan: hunt.Plan{Known: map[string]string{"listed": "r"}}}
	for _, name := range []string{"again", "listed", "gone"} {
		p.Groups = append(p.Groups, hunt.Group{Kind: hunt.Kind{Name: name}})
	}
	p.Tally.Points.Calls = map[string]int{"before syncing wal": 2}
	day := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	s.addFailures(p, t.TempDir(), day)
	s.addTried(p)
	p.Groups = p.Groups[:1]
	s.addFailures(p, t.TempDir(), day.AddDate(0, 2, 0))
	s.addTried(p)
	if len(s.Failures) != 2 || s.Failures["listed"].Last != "2026-01-01" ||
		s.Points["before syncing wal"] != 4 ||
		s.Failures["again"].Seen != (hunt.Seen{First: "2026-01-01", Last: "2026-03-01", Shrinks: 4}) {
		t.Errorf("got %+v", s.Failures)
	}
}
