package uptime

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestClaimsSayHowManyNodesAreNeeded(t *testing.T) {
	for text, want := range map[string]int{
		"majority": 3, "away=1": 4, "away=3": 2, "Majority, away=3": 3, "live p99.9=300ms": 1, "away=9": 1,
		"away=zone": 5, "away=zone,away=1": 4,
	} {
		if c, err := Parse(text); err != nil || c.minReachableNodes(5) != want {
			t.Errorf("%s: needs %d of 5, want %d; %v", text, c.minReachableNodes(5), want, err)
		}
	}
	for _, text := range []string{
		"most", "none,live", "live,away=1", "away=-1", "p99=1s", "live,p100=1s", "live,p99=fast",
		"live,p0=1s", "live,p9=1s,p99=2s",
	} {
		if _, err := Parse(text); err == nil {
			t.Errorf("%s was accepted", text)
		}
	}
}

func roundTrip(t *testing.T, text string) {
	if c, err := Parse(text); err == nil {
		if again, err := Parse(c.String()); err != nil || again != c {
			t.Errorf("%q is printed as %q, which gives %v, %v; want the same", text, c, again, err)
		}
	}
}

func TestRandomClaimsSurvivePrinting(t *testing.T) {
	parts := strings.Split("majority|live|none|away=|zone|p|99|.9|0|1|=|ms|s|,| ", "|")
	r := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		var text string
		for range r.IntN(9) {
			text += parts[r.IntN(len(parts))]
		}
		roundTrip(t, text)
	}
}

func FuzzParse(f *testing.F) {
	f.Add("majority,away=1,p99.9=300ms")
	f.Fuzz(roundTrip)
}
