package realnodes

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/search/hunt"
)

func TestHuntWithoutNoticeHasEachLongPartitionOnce(t *testing.T) {
	for _, c := range []struct {
		store  string
		user   engine.Test
		budget time.Duration
		want   int
	}{
		{"raft", engine.Test{}, 2 * time.Minute, 1},
		{"raft", engine.Test{}, time.Hour, 1},
		{"attached", engine.Test{}, 2 * time.Minute, 1},
		{"raft", engine.Test{}, time.Minute, 0},
		{"raft", engine.Test{FaultTime: time.Second}, time.Hour, 0},
		{"ring", engine.Test{}, time.Hour, 0},
	} {
		p := newTestPlanner(sampleStores()[c.store], c.user, 0, persistentState{})
		p.part.Plan.Budget = c.budget
		for r, ok := p.next(0, nil); ok; r, ok = p.next(p.elapsed, nil) {
			p.recordValidRound(r, 15*time.Second)
		}

		for _, s := range []*faultPattern{quickDetection, slowDetection} {
			if got := len(p.finishedEntriesOf(s)); got != c.want {
				t.Errorf("%s with a budget of %v: got %s %d times, want %d", c.store, c.budget, s.name, got, c.want)
			}
		}
	}
}

// The faulty store drops writes once a node has been cut off for 30 s.
func TestLongPartitionFindsABugBehindTheFailureDetector(t *testing.T) {
	for faulty, want := range map[bool]harness.Verdict{false: harness.Valid, true: harness.Invalid} {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			s.drops = func(string) bool {
				cutAt := s.cutAt.Load()
				return faulty && cutAt != nil && time.Since(*cutAt) > 30*time.Second
			}

			r, out := s.hunt(t, &Hunt{Budget: 2 * time.Minute}, "partition=halves+isolate", 100)
			if r.Verdict != want || r.Tally.Tried[hunt.SituationRowName(slowDetection.name)].Runs != 1 ||
				!strings.Contains(out, "under partition=halves for more than 35s") {
				t.Errorf("got %s with %v, want %s after the longer partition\n%s", r.Verdict, r.Tally.Tried, want, out)
			}
		})
	}
}
