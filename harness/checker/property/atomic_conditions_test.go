package property_test

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
)

func TestAtomicConditionsAllowOneWinner(t *testing.T) {
	const held, violated, unchecked = harness.ClaimHeld, harness.ClaimViolated, harness.ClaimNotChecked
	const created = "0 cas x absent a ok; "
	const contested = created + "1 cas x absent z fail; "

	for name, c := range map[string]struct {
		script string
		want   harness.ClaimOutcome
	}{
		"one creator":             {created + "1 cas x absent b fail", held},
		"two creators":            {created + "1 cas x absent b ok", violated},
		"creators of two keys":    {created + "1 cas y absent b ok", unchecked},
		"created after a delete":  {created + "0 delete x ok; 1 cas x absent b ok", unchecked},
		"a stale read":            {contested + "0 cas x a b ok; 1 get x ok sees=a; 1 cas x a c fail", held},
		"two replace one value":   {created + "0 cas x a b; 1 cas x a c; 0 ok; 1 ok", violated},
		"an unknown outcome":      {created + "0 cas x a b ok; 1 cas x a c info", unchecked},
		"a read shows the second": {created + "0 cas x a b ok; 1 cas x a c info; 2 get x ok sees=c", violated},
		"the value of a put":      {"0 put x a ok; 0 cas x a b ok; 1 cas x a c ok", unchecked},
		"no cas succeeds":         {contested + "0 cas x a b fail; 1 cas x a c fail", unchecked},
		"no cas has a rival":      {contested + "0 cas x a b ok", unchecked},
		"two creators and no cas": {created + "1 cas x absent b ok; 0 cas x a c fail", violated},
		"no creator succeeds": {
			"0 cas x absent z fail; 0 put x a ok; 0 cas x a b ok; 0 cas x b c ok; 1 cas x b d fail", unchecked,
		},
	} {
		h := historyOf(t, c.script)
		for i := range h {
			if h[i].Element == "absent" {
				h[i].Element, h[i].Action = "", harness.PutIfAbsent
			}
		}

		claimed := property.AtomicConditionsChecker(true).Check(t.Context(), h)
		got := claimed.Claims[0].Outcome
		if got != c.want || (claimed.Verdict == harness.Invalid) != (c.want == violated) {
			t.Errorf("%s: got the claim %s and the verdict %s, want the claim %s", name, got, claimed.Verdict, c.want)
		}

		unclaimed := property.AtomicConditionsChecker(false).Check(t.Context(), h)
		warns := strings.Contains(strings.Join(unclaimed.Warnings, ""), "atomic-conditions: true")
		if unclaimed.Verdict != harness.Valid || warns != (c.want == violated) {
			t.Errorf("%s, unclaimed: got %s with %q, want valid, with a warning only for a violation",
				name, unclaimed.Verdict, unclaimed.Warnings)
		}
	}
}
