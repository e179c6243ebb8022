package realnodes

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/hunt"
)

func TestOnlyWhatTheHuntOrTheMachineHasSpoiledIsRepeated(t *testing.T) {
	unknown := harness.Result{Verdict: harness.Unknown, Reasons: []string{"why"}}
	aborted := unknown
	aborted.Faults = []harness.FaultRecord{{Fault: harness.Fault{Kind: "membership"}}}
	const large = "value-size=500KB"
	for _, c := range []struct {
		user, drawn string
		attempt
		cause string
	}{
		{"", large, attempt{Result: unknown}, "values of 500000 bytes"},
		{large, large, attempt{Result: unknown}, ""},
		{"", large, attempt{Result: harness.Result{Verdict: harness.Invalid}}, ""},
		{"", "", attempt{Result: unknown, serving: true}, ""},
		{"", "", attempt{Result: unknown, overloaded: true}, ""},
		{"", "", attempt{Result: unknown, overloaded: true, serving: true}, "overloaded"},
		{"", "overlap=windows", attempt{Result: aborted}, "membership change"},
	} {
		p := newPlanner(offer(true), suite.Knobs{Flags: c.user}, 0, state{})
		r := round{Knobs: suite.Knobs{Flags: c.drawn, Nemesis: "membership,kill"}}
		again, cause := p.gentler(r, c.attempt)
		if !strings.Contains(cause, c.cause) || (cause == "") != (c.cause == "") ||
			cause != "" && (again.Flags != "overlap=none" || again.Rate != gentleRate) ||
			strings.Contains(cause, "values") != (p.offer.ValueLimit < 500_000) {
			t.Errorf("%q, want %q: again with %q, up to %d bytes", cause, c.cause, again.Flags,
				p.offer.ValueLimit)
		}
	}
}

func TestAChangeThatDidNotFinishIsRepeatedEvenAfterTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Hunt{}
		newFakeStore().hunt(t, h, "kill=one,pause=one", 1)
		a := attempt{serving: true, Result: harness.Result{
			Verdict: harness.Unknown, Reasons: []string{"n4 did not join"},
			Faults: []harness.FaultRecord{{Fault: harness.Fault{Kind: "membership"}}},
		}}
		r := h.planner.next(1, 0)
		r.Nemesis, r.Results = h.Knobs.Nemesis, t.TempDir()
		spent, cancel := context.WithCancel(t.Context())
		cancel()
		again, limits := h.repeatIfSpoiled(t.Context(), spent, &r, a)
		if again.cut || again.Verdict != harness.Valid || len(limits) != 1 {
			t.Errorf("got %q, %v, cut off: %t, limits: %q", again.Verdict, again.err, again.cut, limits)
		}
	})
}

func TestAnUnknownRunCountsIfTheBudgetLeavesNoTimeToRepeatIt(t *testing.T) {
	h := &Hunt{planner: newPlanner(offer(true), suite.Knobs{}, 0, state{})}
	a := attempt{serving: true, overloaded: true, Result: harness.Result{
		Verdict: harness.Unknown, Reasons: []string{"3 keys were still converging"},
	}}
	spent, cancel := context.WithCancel(t.Context())
	cancel()
	if got, _ := h.repeatIfSpoiled(t.Context(), spent, &round{}, a); got.cut || len(got.Reasons) != 1 {
		t.Errorf("got %+v", got)
	}
}

func TestANewFailureDoesNotHideAChangeThatNeverEnded(t *testing.T) {
	stuck := harness.FaultRecord{Fault: harness.Fault{Kind: "membership", Name: "join"}}
	stuck.Evidence.Problems = []string{"it neither ended nor was refused"}
	a := attempt{failures: []hunt.Group{{Kind: hunt.Kind{Name: "stale-read under kill"}}}}
	a.Faults = []harness.FaultRecord{stuck}
	_, limits := new(Hunt).repeatIfSpoiled(t.Context(), t.Context(), &round{}, a)
	if len(limits) != 1 || !strings.Contains(limits[0], "membership=join: it neither ended") {
		t.Errorf("got %q", limits)
	}
}
