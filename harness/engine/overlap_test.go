package engine

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

func TestPausesAndPartitionsLastLongEnoughToShowAnOutage(t *testing.T) {
	const long = 10 * time.Second // notice, 3 s of failures, and whole timeouts
	pace := harness.TimeLimits{Notice: 2 * time.Second, Timeout: 3 * time.Second}
	for _, c := range []struct {
		claim, nemesis string
		faultTime      time.Duration
		want           []string
	}{
		{"away=1", "clock,pause,kill,partition", 0, []string{"one", "isolate"}},
		{"away=1", "pause=minority,partition=bridge", 0, nil},
		{"majority", "pause=minority,partition=bridge+halves", 0, []string{"minority", "halves"}},
		{"majority", "pause,partition", time.Second, nil},
		{"", "pause,partition", 0, nil},
	} {
		test := Test{Nemesis: c.nemesis, Overlap: OverlapNone, Nodes: 5, FaultTime: c.faultTime}
		terms := harness.Terms{TimeLimits: pace, Availability: c.claim}
		_, least := test.fullAndMinLoadTimes(terms, nil)
		n, err := test.buildNemesis(terms, nil, nil)
		if err != nil || (least > 0) != (c.want != nil) {
			t.Fatalf("%+v: %v, and a load of at least %v", c, err, least)
		}

		span, nodes := max(least, 15*time.Second), NodeNames(5)
		for seed := range uint64(50) {
			plan := n.Plan(rand.New(rand.NewPCG(seed, 0)), nodes, span)
			var got []string
			for i, f := range plan {
				if f.Stop-f.Start == long && i == len(got) {
					got = append(got, f.Name)
				}
			}
			if err := schedule.Validate(plan, nodes, span); err != nil || !slices.Equal(got, c.want) {
				t.Fatalf("%+v, seed %d: %v; the first faults that are long: %v", c, seed, err, got)
			}
		}
	}
}
