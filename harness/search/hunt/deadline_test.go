package hunt

import (
	"hash/crc32"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/search/hunt/page"
)

func TestLastRunOfAHuntGetsItsTimeToConverge(t *testing.T) {
	const second, hour = time.Second, time.Hour
	for name, c := range map[string]struct {
		firstRepair, lastRepair time.Duration // of the keys that n2 lacks from the second run on
		deadline                time.Duration
		baseline                string
		want                    harness.Verdict
	}{
		"repaired after the budget":    {100 * second, 100 * second, 0, "", harness.Valid},
		"still repairing":              {0, 300 * second, 0, "", harness.Unknown},
		"never repaired":               {hour, hour, 0, "", harness.Invalid},
		"repaired after the deadline":  {130 * second, 130 * second, 120 * second, "", harness.Unknown},
		"the same, with a baseline":    {130 * second, 130 * second, 120 * second, "build=old", harness.Unknown},
		"repaired before the deadline": {70 * second, 70 * second, 120 * second, "", harness.Valid},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, began := newFakeStore(), time.Now()
				s.hides = func(n harness.NodeID, key string) bool {
					share := time.Duration(crc32.ChecksumIEEE([]byte(key)) % 100)
					repair, now := c.firstRepair+(c.lastRepair-c.firstRepair)*share/100, time.Since(began)
					return n == "n2" && isLoadKey(key) && now > 20*second && now < repair
				}

				h := &Hunt{Budget: time.Minute, Deadline: c.deadline, Baseline: c.baseline, Overtime: hour}
				h.Workloads, h.Job.Time, h.PlainKeys = []string{"unique"}, 12*second, true
				h.Job.Model, h.Job.TimeLimits.Settle = "eventual", 2*time.Minute
				r, out := s.hunt(t, h, "none", 100)

				took := time.Since(began)
				if r.Verdict != c.want || r.Tally.EndedEarly > 0 || c.deadline > 0 && took > c.deadline {
					t.Errorf("got the result below after %v, want %s\n%s\n%s", took, c.want, out, page.Text(r))
				}
			})
		})
	}
}

func TestBudgetAndDeadlineEndALongLoad(t *testing.T) {
	for _, h := range []*Hunt{{Budget: 100 * time.Second}, {Deadline: 200 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			h.Workloads, h.Job.Time = []string{"register"}, 50*time.Second
			r, out := newFakeStore().hunt(t, h, "none", 100)

			took := time.Since(began)
			if r.Verdict != harness.Valid || r.Tally.LackingCoverage != 1 || took > max(h.Budget, h.Deadline) {
				t.Errorf("got the result below after %v, want a valid run and a shortened one\n%s\n%s",
					took, out, page.Text(r))
			}
		})
	}
}

func TestShortenedRunIsDroppedOnlyIfNothingIsSuspicious(t *testing.T) {
	for kind, want := range map[harness.DoubtKind]bool{
		doubt.TooFewOperations: true, doubt.FaultNotInjected: true,
		doubt.FaultNotVerified: false, doubt.StillConverging: false, doubt.NotServing: false, doubt.Other: false,
	} {
		a := attempt{
			Verdict: harness.Unknown, AllDoubts: []harness.Doubt{{Kind: doubt.LoadEndedEarly}, {Kind: kind}},
		}
		if got := a.saysNothing(); got != want {
			t.Errorf("%s: got %t, want %t", kind, got, want)
		}
	}
}
