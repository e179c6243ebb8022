package hunt

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/search/hunt/result"
)

func TestHuntHasEachLongPartitionOnce(t *testing.T) {
	for _, c := range []struct {
		store  string
		user   engine.Test
		budget time.Duration
		quick  int
		slow   int
	}{
		{"raft", engine.Test{}, 6 * time.Minute, 1, 1},
		{"raft", engine.Test{}, time.Hour, 1, 1},
		{"attached", engine.Test{}, 5 * time.Minute, 1, 1},
		{"raft", engine.Test{}, time.Minute, 0, 0},
		{"raft", engine.Test{FaultTime: time.Second}, time.Hour, 0, 0},
		{"ring", engine.Test{}, 5 * time.Minute, 0, 1},
		{"ring", engine.Test{}, time.Hour, 0, 1},
	} {
		p := newTestPlanner(sampleStores()[c.store], c.user, 0, persistentState{})
		p.part.Plan.Budget = c.budget
		for r, ok := p.next(0, nil); ok; r, ok = p.next(p.elapsed, nil) {
			p.recordValidRound(r, 15*time.Second)
		}

		for s, want := range map[*faultPattern]int{quickDetection: c.quick, slowDetection: c.slow} {
			if got := len(p.finishedEntriesOf(s)); got != want {
				t.Errorf("%s with a budget of %v: got %s %d times, want %d", c.store, c.budget, s.name, got, want)
			}
		}
	}
}

// The faulty store drops writes once a node has been cut off for 30 s.
func TestLongPartitionFindsABugBehindTheFailureDetector(t *testing.T) {
	for _, c := range []struct {
		faulty         bool
		notice, length time.Duration
		want           harness.Verdict
	}{
		{false, 0, 35 * time.Second, harness.Valid},
		{true, 0, 35 * time.Second, harness.Invalid},
		{true, 3 * time.Second, 35 * time.Second, harness.Invalid},
		{true, 20 * time.Second, 35 * time.Second, harness.Invalid},
		{false, 50 * time.Second, 50 * time.Second, harness.Valid},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			s.drops = func(string) bool {
				cutAt := s.cutAt.Load()
				return c.faulty && cutAt != nil && time.Since(*cutAt) > 30*time.Second
			}

			h := &Hunt{Budget: 5 * time.Minute}
			h.Job.TimeLimits.Notice = c.notice
			r, out := s.hunt(t, h, "partition=halves+isolate", 100)
			if r.Verdict != c.want || r.Tally.Tried[result.SituationRowName(slowDetection.name)].Runs != 1 ||
				!strings.Contains(out, "under partition=halves for more than "+c.length.String()) {
				t.Errorf("%+v: got %s with %v after the longer partition\n%s", c, r.Verdict, r.Tally.Tried, out)
			}
		})
	}
}
