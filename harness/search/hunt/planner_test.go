package hunt

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/search/hunt/result"
)

func testOffer(own bool) launch.Offer {
	all := []string{harness.AdjustWrites, harness.AdjustKeys, harness.AdjustValueSize}
	return launch.Offer{
		StartsNodes: own, CanAlternateFaults: true, Nodes: 3,
		Workloads: []string{"register", "unique", "delete", "bank"},
		Traits: map[string]launch.Traits{
			"register": {Adjustable: all, Mixable: true},
			"unique":   {Adjustable: []string{all[0], all[2]}, Mixable: true},
			"delete":   {Adjustable: all[2:], KeyIdleTime: time.Minute, Mixable: true},
		},
		Faults: []launch.FaultChoice{
			{Kind: "clock", Names: []string{"bump"}, NeedsNames: true},
			{Kind: "pause", Names: []string{"one", "all", "stutter"}},
			{Kind: "kill", Names: []string{"one", "all", "behind", "promote"}},
			{Kind: "disk", Names: []string{"rotten", "slow"}},
			{Kind: "partition", Names: []string{"halves", "rotating"}},
			{Kind: "membership", Names: []string{"join", "leave"}},
			{Kind: "crash", Names: []string{"call", "function", "cleanup"}},
		},
		ValueLimit: 1 << 20, Sizes: []int{3, 5}, Values: map[string][]string{"log": {"a", "b"}},
	}
}

// newTestPlanner returns the planner of a hunt without a budget.
func newTestPlanner(o launch.Offer, user engine.Test, first uint64, earlier persistentState) *planner {
	part := &result.Part{Plan: result.Plan{First: first, Seeds: 100_000, Parts: 1}}
	part.Tally.Tried = map[string]result.Row{}
	p := newPlanner(o, user, part)
	p.applyEntry(logEntry{Earlier: &earlier})
	p.resetChoiceState()
	return p
}

// recordValidRound notes that a round was valid, and took its load and some overhead.
func (p *planner) recordValidRound(r round, overhead time.Duration) {
	e := logEntry{
		Round: r, Took: r.Time + overhead,
		Summary: &result.RunSummary{
			Record: result.Record{Spent: map[string]time.Duration{result.LoadActivity: r.Time}},
		},
		Extra: !r.countsAsSeedRun(),
	}
	p.applyEntry(e)
	p.elapsed += e.Took
	if r.countsAsSeedRun() {
		p.part.Tally.Seeds++
	}
	for kind := range engine.ParseNemesisList(r.Nemesis) {
		p.part.Tally.Tried[result.FaultRowName(kind)] = result.Row{Runs: 1}
	}
}

// passSeed lets rounds pass until one has used up a seed, and returns that round.
func (p *planner) passSeed() round {
	for {
		r, ok := p.next(p.elapsed, nil)
		if p.recordValidRound(r, 0); r.countsAsSeedRun() || !ok {
			return r
		}
	}
}

// passDraw is passSeed for the rounds after the sweep.
func (p *planner) passDraw() round {
	for {
		if r := p.passSeed(); r.Purpose != forSweep {
			return r
		}
	}
}

func drawRounds(o launch.Offer, user engine.Test) (all []round) {
	p := newTestPlanner(o, user, 1000, persistentState{})
	for range 1000 {
		all = append(all, p.passSeed())
	}
	return all
}

func TestEveryKindOfFaultIsTriedWithinFiveMinutesEvenAfterAFailure(t *testing.T) {
	for name, o := range sampleStores() {
		p := newTestPlanner(o, engine.Test{}, 0, persistentState{})
		p.part.Plan.Budget, p.part.Plan.Shrink = 5*time.Minute, 1
		if name == "slow" {
			p.part.Plan.Budget += time.Minute
		}
		p.applyEntry(failedRun("lost-write without faults"))
		for r, _ := p.next(0, nil); r.Purpose != forShrinking; r, _ = p.next(p.elapsed, nil) {
			p.recordValidRound(r, 15*time.Second)
		}
		for _, c := range o.Faults {
			if p.part.Tally.Tried[result.FaultRowName(c.Kind)].Runs == 0 {
				t.Errorf("%s: shrinking begins after %v, before any %s", name, p.elapsed, c.Kind)
			}
		}
	}
}

func TestHuntOfTenMinutesHasEachValueOfASetting(t *testing.T) {
	o := sampleStores()["ring"]
	o.Sizes, o.SmallestCluster = []int{3, 4, 5}, 0
	o.Values = map[string][]string{"quorum": {"strict", "sloppy"}, "log": {"a", "b", "c", "d"}}

	p := newTestPlanner(o, engine.Test{}, 0, persistentState{})
	p.part.Plan.Budget = 10 * time.Minute
	var rows []string
	for r, ok := p.next(0, nil); ok; r, ok = p.next(p.elapsed, nil) {
		if p.recordValidRound(r, 15*time.Second); r.countsAsSeedRun() {
			rows = append(rows, r.settingRows()...)
		}
	}

	if want := (&Hunt{offer: o}).variedSettingRows(); !containsAll(rows, want) {
		t.Errorf("got %q, want all of %q", rows, want)
	}
}

func TestHuntBeginsWithTheValueThatEarlierHuntsHadLeast(t *testing.T) {
	for earlier, want := range map[string]string{
		"": "quorum=strict", "quorum=sloppy": "quorum=strict", "quorum=strict": "quorum=sloppy",
	} {
		state := persistentState{Planned: map[string]int{earlier: 1}}
		p := newTestPlanner(sampleStores()["slow"], engine.Test{}, 0, state)
		if got := p.passSeed().Settings; !slices.Equal(got, []string{want}) {
			t.Errorf("after a hunt with %q: got %q, want %s", earlier, got, want)
		}
	}
}

// failedRun returns the entry of a run with one failure.
func failedRun(name string) (e logEntry) {
	e.Extra = true
	e.Summary = &result.RunSummary{Failures: []result.Group{{Name: name, Checker: "c"}}}
	return e
}

func TestFirstRoundsHaveEveryPatternAndEveryTellingFault(t *testing.T) {
	o, starts := testOffer(true), map[string]bool{}
	o.Repairs = true
	for first := range uint64(20) {
		p, seen, all := newTestPlanner(o, engine.Test{}, first, persistentState{}), map[string]bool{}, ""
		for range 20 {
			r := p.passSeed()
			all += r.Nemesis + " "
			seen[r.Form], seen[r.Pattern] = true, true
			for _, f := range parseFaultList(r.Nemesis) {
				seen[f.String()] = true
			}
			if faults := parseFaultList(r.Nemesis); r.MayHaveEffect(lastingEffects) &&
				!faults[len(faults)-1].hasEffect(lastingEffects) {
				t.Errorf("%s has a fault after a lasting one", r.Nemesis)
			}
		}

		starts[all] = true
		for _, want := range []string{
			largeValues, unusualKeys, inTurn.name, rapidRestartsPattern.name, movingDataPattern.name,
			"kill=all", "kill=behind", "partition=rotating",
			"pause=one", "membership=join", "membership=leave", "crash=cleanup", "clock=bump",
		} {
			if !seen[want] {
				t.Errorf("from seed %d, no round has %s: %s", first, want, all)
			}
		}
	}

	if len(starts) < 20 {
		t.Errorf("20 seeds have %d plans, want 20", len(starts))
	}
}

func TestEnoughRoundsHaveEveryCombination(t *testing.T) {
	seen := map[string]bool{}
	p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
	for range 1200 {
		r := p.passSeed()
		for _, f := range parseFaultList(r.Nemesis) {
			for _, condition := range append([]string{r.Form, r.Pattern}, result.WorkloadRowNames(r.Workload)...) {
				seen[combinationName(f, condition)] = true
			}
		}
	}

	for _, want := range p.combinations() {
		if !seen[want] {
			t.Errorf("no round has %s", want)
		}
	}
}

func TestFaultsWhoseTurnDidNotComeCountAsUntried(t *testing.T) {
	r := round{
		Choices: map[string]int{"fault pause=one": 1, "fault kill=all": 1},
		Nemesis: "pause=one,kill=all",
	}
	got := choicesMade(r, harness.Result{Faults: []harness.FaultRecord{{Fault: harness.Fault{Kind: "pause"}}}})
	if !maps.Equal(got, map[string]int{"fault pause=one": 1}) {
		t.Errorf("got %v, want only pause=one, once", got)
	}
}

func TestOnlyARoundThatHasBegunChangesTheNextChoice(t *testing.T) {
	p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
	p.passSeed()
	first, _ := p.next(0, nil)
	beside, _ := p.next(0, []round{first})
	if again, _ := p.next(0, nil); !reflect.DeepEqual(again, first) {
		t.Errorf("got %+v, and then %+v; want the same round", first, again)
	}
	if beside.Seed == first.Seed || beside.Pattern == first.Pattern {
		t.Errorf("%+v runs beside %+v, want another seed and pattern", beside, first)
	}
}

func TestRoundsVaryEverythingWithinItsLimits(t *testing.T) {
	o, seen := testOffer(true), map[string]bool{}
	for _, r := range drawRounds(o, engine.Test{}) {
		for _, flag := range option.Table {
			name := flag.Name
			if flag.Values(r.Test) == nil {
				continue
			}
			seen[name] = true
			for w := range strings.SplitSeq(r.Workload, "+") {
				if slices.Contains(o.Traits["register"].Adjustable, name) &&
					!slices.Contains(o.Traits[w].Adjustable, name) {
					t.Errorf("seed %d: %s does not take --%s", r.Seed, w, name)
				}
			}
		}

		for _, f := range parseFaultList(r.Nemesis) {
			seen[f.String()] = true
		}

		seen[r.Nemesis], seen[r.Settings[0]], seen[r.Workload] = true, true, true
		seen["five"] = seen["five"] || r.Nodes == 5
		seen["saturating"] = seen["saturating"] || r.Rate == saturatingRate
		seen["largest"] = seen["largest"] || r.valueBytes() == o.ValueLimit

		switch {
		case r.valueBytes() > o.ValueLimit, r.OpsUntil*r.valueBytes() > roundBytesMax,
			r.Rate*float64(r.valueBytes()) > valueByteRateMax:
			t.Errorf("seed %d writes too much: %+v; want at most %d bytes a value, %d in all, %d a second",
				r.Seed, r, o.ValueLimit, roundBytesMax, valueByteRateMax)
		case r.isHeavy() && r.Availability != "none":
			t.Errorf("seed %d may blame the store for shedding load", r.Seed)
		case r.Workload == "delete" && r.Time != 0 && r.Pattern != rapidFaultsPattern.name: // which are always short
			t.Errorf("seed %d is too short for tombstones to expire", r.Seed)
		}
	}

	for _, want := range []string{
		"writes", "keys", "value-size", "fault-time", "five", "saturating", "largest", "log=a", "log=b",
		"kill=behind", "kill=promote,disk=rotten", "pause=all", "bank", "partition=rotating",
		"crash=function", "crash=cleanup", "unusual-keys", "register",
	} {
		if !seen[want] {
			t.Errorf("no round has %s", want)
		}
	}
}

func TestRoundsKeepWhatTheUserGave(t *testing.T) {
	k := engine.Test{
		Rate: 70, Concurrency: 4, Time: time.Minute, Nodes: 4,
		FaultTime: 2 * time.Second, GapTime: 9 * time.Second, ValueSize: "1KB", Writes: 10,
	}
	for _, r := range drawRounds(testOffer(true), k) {
		if r.Rate != k.Rate || r.Concurrency != 4 || r.Time != k.Time || r.Nodes != 4 || r.FaultTime != k.FaultTime ||
			r.GapTime != k.GapTime || r.ValueSize != k.ValueSize || r.Writes != 10 ||
			0 < r.FaultsUntil && r.FaultsUntil < k.Time {
			t.Fatalf("seed %d: %+v, want the user's choices", r.Seed, r)
		}
	}
}

func TestNodesOfOthersGetNoHeavyLoadUnasked(t *testing.T) {
	for _, r := range drawRounds(testOffer(false), engine.Test{}) {
		if r.Rate != 0 || r.Concurrency != 0 || r.ValueSize != "" || r.UnusualKeys ||
			0 < r.FaultTime && r.FaultTime < time.Second || r.Overlap == engine.OverlapWindows {
			t.Fatalf("seed %d: %+v, want the default load", r.Seed, r.Test)
		}
	}
}

func TestOnlyRapidFaultsAndCrashPointsRunOnTheSmallestCluster(t *testing.T) {
	o := testOffer(true)
	o.Nodes, o.SmallestCluster, o.Sizes = 5, 3, nil
	o.Faults = sampleStores()["ring"].Faults
	sizes := map[string][]int{}
	for _, r := range drawRounds(o, engine.Test{}) {
		sizes[r.Pattern] = append(sizes[r.Pattern], r.Nodes)
		if r.Nodes == 3 && r.Availability != "none" {
			t.Fatalf("seed %d holds three nodes to a claim about five", r.Seed)
		}
	}

	for _, pt := range patterns {
		got := sizes[pt.name]
		if pt == rapidFaultsPattern || pt == crashPointsPattern {
			if slices.Contains(got, 0) {
				t.Errorf("%s has the sizes %v, want only 3", pt.name, got)
			}
		} else if slices.Contains(got, 3) {
			t.Errorf("%s has the sizes %v, want no 3", pt.name, got)
		}
	}
}

func TestControlRunsComeBeforeAnyFault(t *testing.T) {
	for own, want := range map[bool]string{
		true:  "register+unique+delete ;register+unique ;register+unique 1048576B;",
		false: "register+unique+delete ;bank ;", // these nodes cannot be replaced later
	} {
		p, got := newTestPlanner(testOffer(own), engine.Test{}, 0, persistentState{}), ""
		p.passSeed()
		for _, r := range p.roundsFor(forControl) {
			got += r.Workload + " " + r.ValueSize + ";"
		}
		if got != want {
			t.Errorf("own nodes: %t: got %q, want %q", own, got, want)
		}
		if got := p.roundsFor(forControl)[0].Time; got != faultFreeTime {
			t.Errorf("own nodes: %t: the first control run lasts %v, want %v", own, got, faultFreeTime)
		}
	}
}

// combinations returns all that the planner can draw.
func (p *planner) combinations() (all []string) {
	faults := expandFaultChoices(p.offer.Faults)
	for _, f := range faults {
		var conditions []string
		for _, pt := range p.supportedPatterns(patterns, faults) {
			if p.patternAccepts(pt, f) {
				conditions = append(conditions, pt.name)
				alone := faultSelection{pt, []namedFault{f}}
				conditions = append(conditions, p.dataForms(alone, p.offer.Workloads)...)
			}
		}
		for _, name := range p.offer.Workloads {
			conditions = append(conditions, result.WorkloadRowNames(name)...)
		}
		for _, condition := range slices.Compact(slices.Sorted(slices.Values(conditions))) {
			all = append(all, combinationName(f, condition))
		}
	}
	return all
}
