package realnodes

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
)

func TestAnOldBugDoesNotHideAFunctionThatNoLongerWorks(t *testing.T) {
	for builds, want := range map[string]harness.Verdict{
		"": harness.Valid, "new": harness.Unknown, "new old": harness.Valid,
	} {
		synctest.Test(t, func(t *testing.T) {
			s, h := newFakeStore(), &Hunt{Baseline: "build=old"}
			h.Workloads = []string{"delete"}
			h.Knobs.Time, s.refusesDeletes = 10*time.Second, strings.Fields(builds)
			s.drops = func(key string) bool { return strings.HasSuffix(key, "3") }
			r, out := s.hunt(t, h, "none", 1)
			named := strings.Contains(strings.Join(r.Problems, ""), "delete no longer works")
			if r.Verdict != want || named != (want == harness.Unknown) {
				t.Errorf("refused in %q: got %s, %q\n%s", builds, r.Verdict, r.Problems, out)
			}
		})
	}
}

func TestAFunctionIsBrokenOnlyIfItOftenWorksOnTheBaseline(t *testing.T) {
	for _, c := range []struct {
		failed, calls, ok int
		broken            bool
	}{{10, 35, 19, true}, {10, 35, 5, false}, {10, 0, 0, false}, {20_000, 30_000, 9000, true}} {
		if got := (callCount{c.calls, c.ok}).worksUnlike(c.failed); got != c.broken {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
