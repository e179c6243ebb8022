package hunt

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/hunt/result"
)

// passRoundsUntil lets rounds pass, each with some overhead, until a time or the end of the hunt.
func (p *planner) passRoundsUntil(end, overhead time.Duration) (all []round) {
	for r, ok := p.next(p.elapsed, nil); ok && p.elapsed < end; r, ok = p.next(p.elapsed, nil) {
		p.recordValidRound(r, overhead)
		all = append(all, r)
	}
	return all
}

func TestSweepTriesEachValueOfASettingWithOneNodeDown(t *testing.T) {
	p := plannerWithEpisodes(engine.Test{}, persistentState{})
	p.offer.Sizes, p.offer.Values = []int{5, 4}, map[string][]string{"copies": {"3", "2", "1"}}

	var got []string
	for _, r := range p.passRoundsUntil(time.Minute, 0) {
		if !r.isEpisode() {
			got = append(got, r.describe("load"))
		}
	}

	want := []string{
		"control run without faults, on 5 nodes, with copies=3",
		"control run without faults, on 5 nodes, with copies=3 (unusual keys)",
		"control run without faults, on 5 nodes, with copies=3 (50/s, values of 65536 bytes)",
		"load under kill=one, on 5 nodes, with copies=3 (80/s)",
		"load under kill=one, on 4 nodes, with copies=2 (80/s)",
		"load under kill=one, on 5 nodes, with copies=1 (80/s)",
		"load under power=all, on 5 nodes, with copies=3 (200/s, values of 4096 bytes)",
	}
	if diff := cmp.Diff(want, got[:min(len(got), len(want))]); diff != "" {
		t.Error(diff)
	}
}

func TestSweepKeepsToTheUsersChoices(t *testing.T) {
	p := plannerWithEpisodes(engine.Test{ValueSize: "1KB"}, persistentState{})
	p.plainKeys = true
	for _, r := range p.passRoundsUntil(5*time.Minute, 0) {
		if r.UnusualKeys || r.ValueSize != "1KB" {
			t.Errorf("got %s, want plain keys and values of 1KB", r.describe(r.Workload))
		}
	}
}

func TestSweepKillsAllNodesOfAStoreThatIsKnownNotToSync(t *testing.T) {
	p := plannerWithEpisodes(engine.Test{}, persistentState{})
	p.known.Failures = map[string]string{"lost-write under power": "it does not sync"}
	if f, _ := p.faultOnAllNodes(expandFaultChoices(p.offer.Faults)); f != killAll {
		t.Errorf("got %v, want %v", f, killAll)
	}
}

func TestEveryKindAndChangeHasItsTurnWithinThreeMinutes(t *testing.T) {
	for first := range uint64(5) {
		p := plannerWithEpisodes(engine.Test{}, persistentState{})
		p.part.Plan.Budget, p.part.Plan.First = 5*time.Minute, first

		var faults []namedFault
		for _, r := range p.passRoundsUntil(3*time.Minute, 2*time.Second) {
			if faults = append(faults, parseFaultList(r.Nemesis)...); r.isLongRun() && !r.isLongPartition() {
				t.Errorf("from seed %d: %s comes before the search has gone wide", first, r.describe(r.Workload))
			}
		}

		for _, c := range p.offer.Faults {
			if p.part.Tally.Tried[result.FaultRowName(c.Kind)].Runs == 0 {
				t.Errorf("from seed %d: got no %s", first, c.Kind)
			}
		}
		for _, change := range parseFaultList("membership=join+leave+replace") {
			if !slices.Contains(faults, change) {
				t.Errorf("from seed %d: got no %v", first, change)
			}
		}
	}
}

func TestHuntsFromOtherSeedsRunOtherEpisodes(t *testing.T) {
	var orders [][]string
	for first := range uint64(2) {
		p := plannerWithEpisodes(engine.Test{Episode: allEpisodes}, persistentState{})
		p.part.Plan.First = first
		orders = append(orders, p.passEpisodes(wideEpisodes))
	}
	if slices.Equal(orders[0], orders[1]) {
		t.Errorf("got %q twice, want two orders", orders[0])
	}
}

func TestNoEpisodeTakesTheTimeOfASetting(t *testing.T) {
	for budget := time.Minute; budget < 3*time.Minute; budget += 5 * time.Second {
		p := plannerWithEpisodes(engine.Test{}, persistentState{})
		p.part.Plan.Budget, p.offer.Values = budget, map[string][]string{"copies": {"3", "2", "1"}}

		rounds := p.passRoundsUntil(forever, 10*time.Second)
		swept := filter(rounds, func(r round) bool { return r.Pattern == oneNodeDown })
		if len(swept) < 3 && slices.ContainsFunc(rounds, round.isEpisode) {
			t.Errorf("a budget of %v has an episode, but only %d of 3 values", budget, len(swept))
		}
	}
}

func TestSweepKillsEachNodeOfADisklessStore(t *testing.T) {
	for offered, want := range map[string][]string{
		"one":     {"kill=n1", "kill=n2", "kill=n3"},
		"rolling": {"kill=rolling"}, // of a store that survives a wipe
	} {
		p := plannerWithEpisodes(engine.Test{}, persistentState{})
		p.part.Plan.Budget = 3 * time.Minute
		p.offer.Diskless, p.offer.DataNodes = true, engine.NodeNames(3)
		p.offer.Faults = []launch.FaultChoice{{Kind: "kill", Names: slices.Compact([]string{"one", offered})}}

		rounds := p.passRoundsUntil(forever, 10*time.Second)
		for _, kill := range want {
			if !slices.ContainsFunc(rounds, func(r round) bool { return r.Nemesis == kill }) {
				t.Errorf("with kill=%s: none of %d rounds has %s", offered, len(rounds), kill)
			}
		}
	}
}
