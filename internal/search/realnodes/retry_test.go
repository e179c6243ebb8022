package realnodes

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/suite"
)

func TestOnlyWhatTheHuntOrTheMachineHasSpoiledIsRepeated(t *testing.T) {
	unknown := harness.Result{Verdict: harness.Unknown}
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
		p := newPlanner(offer(true), suite.Knobs{Flags: c.user}, 0, 0, state{})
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
