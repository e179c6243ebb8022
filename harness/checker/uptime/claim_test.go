package uptime

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestClaimsSayHowManyNodesMayBeDown(t *testing.T) {
	// The numbers are for five nodes, and for clusters that have shrunk to four or grown to seven.
	for text, want := range map[string][3]int{
		"majority": {2, 1, 2}, "away=1": {1, 0, 1}, "away=3": {3, 2, 3}, "Majority, away=3": {2, 1, 2},
		"live p99.9=300ms": {4, 3, 6}, "away=9": {4, 3, 6}, "away=zone": {0, -1, 0}, "away=zone,away=1": {1, 0, 1},
		"peers=1": {3, 2, 5}, "peers=2,majority": {2, 1, 2}, "none": {-1, -1, -1},
	} {
		c, err := Parse(text)
		got := [3]int{-1, -1, -1}
		for i, members := range []int{5, 4, 7} {
			for c.ToleratesDownAfterChange(5, members, got[i]+1) {
				got[i]++
			}
		}
		if err != nil || got != want {
			t.Errorf("%s: got %v and %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{
		"most", "none,live", "live,away=1", "away=-1", "p99=1s", "live,p100=1s", "live,p99=fast",
		"live,p0=1s", "peers=0", "live,peers=1", "peers=1,peers=2", "live,p9=1s,p99=2s",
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
	parts := strings.Split("majority|live|none|away=|peers=|zone|p|99|.9|0|1|=|ms|s|,| ", "|")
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
