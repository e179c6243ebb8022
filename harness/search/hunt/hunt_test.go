package hunt

//cartwheel:test slow

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/interrupt"
)

func TestFewRoundsTryEverythingAndACorrectStorePasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seeds = wideEpisodes + 5 // with the sweep, the long partition and some draws
		h := &Hunt{}
		h.Job.Rate = 100
		r, out := newFakeStore().hunt(t, h, "partition=isolate+rotating,kill,pause", seeds)
		if r.Tally.Valid != seeds || r.Tally.Tried["fault partition=rotating"].Runs == 0 ||
			!slices.Contains(r.Plan.Faults, "kill=all") || r.Tally.Spent[result.LoadActivity] < time.Minute ||
			r.Tally.Keys["deleted while a node was unreachable"] == 0 ||
			slices.ContainsFunc(r.Rows(), func(row result.Row) bool { return row.Runs == 0 }) ||
			!slices.Contains(r.Plan.Unavailable, "workload counter") {
			t.Errorf("want %d valid runs that cover every row, got %+v\n%s", seeds, r, out)
		}
	})
}

func TestFailureOfAMixedRoundIsNamedAndShrunkToWhatItNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, h := newFakeStore(), &Hunt{FailFast: true, Budget: 4 * time.Minute}
		s.undeletes, h.Shrink = "-d", 1
		began := time.Now()
		r, out := s.hunt(t, h, "partition=isolate,kill=one", 100)
		if len(r.Groups) != 1 || r.Groups[0].Name != "resurrected under kill" || r.Tally.Seeds != 1 ||
			!strings.Contains(out, ", with only delete\n") || time.Since(began) > h.Budget*11/10 {
			t.Fatalf("want one shrunk failure within the budget, got after %v: %+v\n%s",
				time.Since(began), r.Groups, out)
		}
		const advice = "add get-local"
		if strings.Count(out, advice) != 1 || strings.Index(out, advice) > strings.Index(out, "seed 0,") {
			t.Errorf("want %q once, before the first run:\n%s", advice, out)
		}
		if after := r.Groups[0].After; after < faultFreeTime || after > time.Minute {
			t.Errorf("found after %v, want a time in the first run:\n%s", after, out)
		}
	})
}

func TestKeysAreWrittenDeletedAndCheckedInDifferentRounds(t *testing.T) {
	for undeletes, failures := range map[string]int{"": 0, "unique--": 1} {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			s.undeletes = undeletes // no workload deletes these
			r, out := s.hunt(t, &Hunt{FailFast: true}, "kill=one", 2)
			if r.Tally.Valid != 2-failures || strings.Count(out, "resurrected under kill") != failures {
				t.Errorf("got %+v, want %d failures in 2 runs\n%s", r.Groups, failures, out)
			}
		})
	}
}

func TestFailFastCutsOffTheRoundsBesideAFailure(t *testing.T) {
	for _, failFast := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, h := newFakeStore(), &Hunt{FailFast: failFast}
			otherRun, control := interrupt.ForRun(t.Context())
			other := &attempt{control: control, observer: newHistoryObserver(round{})}
			addOther := sync.OnceFunc(func() {
				h.callInLoop(func() { h.running = append(h.running, other) })
				time.AfterFunc(time.Hour, func() { h.callInLoop(func() { h.running = nil }) })
			})
			s.drops = func(string) bool { go addOther(); return true }
			r, out := s.hunt(t, h, "none", 2)
			if stopped := otherRun.Err() != nil; stopped != failFast || (r.Tally.Seeds == 1) != failFast {
				t.Errorf("stopped: %t, want %t: %+v\n%s", stopped, failFast, r.Tally, out)
			}
		})
	}
}

func TestFailFastEndsTheLoadAtTheFirstViolation(t *testing.T) {
	for _, failFast := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, h := newFakeStore(), &Hunt{FailFast: failFast}
			s.drops = func(string) bool { return s.pauses.Load() > 0 }
			h.Workloads, h.Job.Time = []string{"register"}, 2*time.Minute

			began := time.Now()
			r, out := s.hunt(t, h, "pause=one", 1)
			if took := time.Since(began); r.Verdict != harness.Invalid || (took < h.Job.Time) != failFast {
				t.Errorf("got %s after %v, want invalid, before the load's end: %t\n%s", r.Verdict, took, failFast, out)
			}
		})
	}
}

// The budget has no time for a second seed.
func TestShortHuntHasAllControlRuns(t *testing.T) {
	p := newTestPlanner(sampleStores()["ring"], engine.Test{}, 0, persistentState{})
	p.part.Plan.Budget = 20 * time.Second

	var got []string
	for _, r := range p.passRoundsUntil(forever, 15*time.Second) {
		got = append(got, cmp.Or(r.Pattern, r.Form, string(r.Purpose)))
	}
	if want := []string{string(forControl), unusualKeys, largeValues, oneNodeDown}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHuntEndsAtOnceIfTheStoreRefusesTheUsersValueSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, h := newFakeStore(), &Hunt{}
		s.valueMax, h.Job.ValueSize = 1000, "2KB"

		_, out, err := s.huntUntil(t.Context(), t, h, "pause", 5, "")
		if !errors.Is(err, harness.ErrValueSize) || strings.Contains(err.Error(), "in a row") {
			t.Errorf("got %v, want only the store's refusal\n%s", err, out)
		}
	})
}

func TestHangInTheLastRunDoesNotPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeStore()
		s.hangsAt = time.Now().Add(40 * time.Second)
		r, out := s.hunt(t, &Hunt{Budget: 80 * time.Second}, "kill=one", 100)
		if r.Verdict == harness.Valid || r.Tally.Valid != r.Tally.Seeds-1 || r.Tally.EndedEarly != 0 {
			t.Errorf("got %+v, want all runs valid but the last, none cut off, and a hunt that is not valid\n%s",
				r.Tally, out)
		}
	})
}

func TestCustomFunctionWithAnOptionalNameDoesNotFailTheHunt(t *testing.T) {
	for _, named := range [][]string{nil, {"scan"}} {
		synctest.Test(t, func(t *testing.T) {
			s, h := newFakeStore(), &Hunt{}
			s.custom, h.Workloads = []string{harness.Scan, harness.PutTTL}, append(named, "all")
			r, out := s.hunt(t, h, "none", 1)
			if (r.Verdict == harness.Valid) != (named == nil) || r.Tally.Tried["workload scan"].Runs != len(named) ||
				!slices.Contains(r.Rows(), result.Row{Name: "workload ttl"}) {
				t.Errorf("with %q: got %s: %+v, want scan to run and fail only if it is named\n%s",
					named, r.Verdict, r.Rows(), out)
			}
		})
	}
}

func TestOnlyARunWithANewFailureStopsWaitingForASlowStore(t *testing.T) {
	for _, faulty := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, h, began := newFakeStore(), &Hunt{}, time.Now()
			h.Workloads, h.Job.Rate = []string{"register"}, 10
			s.restarting = 4 * time.Minute
			s.drops = func(string) bool { return faulty && time.Since(began) > faultFreeTime }
			r, out := s.hunt(t, h, "kill=one", 1)
			took := time.Since(began)
			if (took < s.restarting) != faulty || (r.Verdict == harness.Invalid) != faulty {
				t.Errorf("faulty %t: got %s after %v, want an early invalid verdict only if faulty\n%s",
					faulty, r.Verdict, took, out)
			}
		})
	}
}

func TestRunsThatWereCutOffAfterAViolationDoNotStopTheHunt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, h := newFakeStore(), &Hunt{}
		h.Workloads, h.Job.Rate = []string{"register"}, 10
		s.restarting = 4 * time.Minute
		var puts atomic.Int32
		s.drops = func(string) bool { return puts.Add(1)%2 == 0 }
		if r, out := s.hunt(t, h, "kill=one", consecutiveAbortsMax+1); r.Tally.Seeds != consecutiveAbortsMax+1 {
			t.Errorf("got %+v, want %d seeds\n%s", r.Tally, consecutiveAbortsMax+1, out)
		}
	})
}

func TestHuntAimsAtALeaderOnlyIfThereIsOne(t *testing.T) {
	for name, c := range map[string]struct {
		leads func(harness.NodeID) (bool, error)
		aims  bool
	}{
		"one leads":    {func(n harness.NodeID) (bool, error) { return n == "n2", nil }, true},
		"all lead":     {func(harness.NodeID) (bool, error) { return true, nil }, false},
		"none answers": {func(harness.NodeID) (bool, error) { return false, errors.New("ERR unknown command") }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, h := newFakeStore(), &Hunt{}
			s.leads, h.Workloads, h.Job.Time = c.leads, []string{"register"}, 30*time.Second // rules out episodes

			r, out := s.hunt(t, h, "pause", 4)
			if r.Verdict != harness.Valid || (r.Tally.Tried["fault pause=coordinator"].Runs > 0) != c.aims ||
				strings.Contains(out, "the store has no leader") == c.aims {
				t.Errorf("%s: got %s, want a valid hunt that aims at the leader: %t\n%s", name, r.Verdict, c.aims, out)
			}
		})
	}
}
