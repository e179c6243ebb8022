package realnodes

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/harness/target"
	"cartwheel/internal/cluster/monitor"
	"cartwheel/internal/search/hunt"
)

func offer(own bool) suite.Offer {
	all := []string{harness.AdjustWrites, harness.AdjustKeys, harness.AdjustValueSize}
	return suite.Offer{
		Own: own, Turns: true, Nodes: 3,
		Workloads: []string{"register", "unique", "delete", "bank"},
		Traits: map[string]suite.Traits{
			"register": {Adjustable: all, Mixable: true},
			"unique":   {Adjustable: []string{all[0], all[2]}, Mixable: true},
			"delete":   {Adjustable: all[2:], Rest: time.Minute, Mixable: true},
		},
		Faults: []suite.FaultChoice{
			{Kind: "clock", Names: []string{"bump"}, Only: true},
			{Kind: "pause", Names: []string{"one", "all", "stutter"}},
			{Kind: "kill", Names: []string{"one", "all", "behind", "promote"}},
			{Kind: "disk", Names: []string{"rotten", "slow"}},
			{Kind: "partition", Names: []string{"halves", "rotating"}},
			{Kind: "membership", Names: []string{"join", "leave"}},
			{Kind: "crash", Names: []string{"call", "function", "cleanup"}},
		},
		Variation: target.Variation{
			ValueLimit: 1 << 20, Sizes: []int{3, 5}, Values: map[string][]string{"log": {"a", "b"}},
		},
	}
}

func rounds(o suite.Offer, k suite.Knobs) (all []round) {
	p := newPlanner(o, k, 1000, state{})
	for n := range uint64(1000) {
		all = append(all, p.next(1000+n, 0))
	}
	return all
}

func TestTheFirstRoundsHaveEveryPatternAndEveryTellingFault(t *testing.T) {
	o, starts := offer(true), map[string]bool{}
	o.Repairs = true
	for first := range uint64(20) {
		p, seen, all := newPlanner(o, suite.Knobs{}, first, state{}), map[string]bool{}, ""
		for n := range uint64(16) {
			r := p.next(first+n, 0)
			all += r.Nemesis + " "
			seen[r.form], seen[r.outline.name], seen[shapeOf(r)] = true, true, true
			for _, f := range r.outline.faults {
				seen[f.String()] = true
			}
			if last := r.outline.faults[len(r.outline.faults)-1]; r.endsCluster() && !last.does(lasting) {
				t.Errorf("%s has a fault after a lasting one", r.Nemesis)
			}
		}
		starts[all] = true
		for _, want := range []string{
			largeValues, unusualKeys, inTurn.name, rapid.name, movingData.name, lastingFaults.name,
			overlapping.name, contention.name, "kill=all", "kill=behind", "partition=rotating",
			"pause=one", "membership=join", "membership=leave", "crash=cleanup", "clock=bump",
		} {
			if !seen[want] {
				t.Errorf("from seed %d, no round has %s: %s", first, want, all)
			}
		}
	}
	if len(starts) < 20 {
		t.Errorf("20 seeds have %d plans", len(starts))
	}
}

func TestEnoughRoundsHaveEveryCombination(t *testing.T) {
	seen := map[string]bool{}
	p := newPlanner(offer(true), suite.Knobs{}, 0, state{})
	for seed := range uint64(3000) {
		r := p.next(seed, 0)
		for _, f := range r.outline.faults {
			for _, condition := range append(r.conditions(), hunt.WorkloadRows(r.Workload)...) {
				seen[combination(f, condition)] = true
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
	p := newPlanner(offer(true), suite.Knobs{}, 0, state{})
	r := round{outline: outline{inTurn, []fault{{"pause", "one"}, {"kill", "all"}}}}
	p.count(r, r.outline.faults, 1)
	p.noteResult(r, harness.Result{Faults: []harness.FaultRecord{{Fault: harness.Fault{Kind: "pause"}}}})
	if p.planned["fault pause=one"] != 1 || p.planned["fault kill=all"] != 0 {
		t.Errorf("got %v", p.planned)
	}
}

func TestOnlyARoundThatHasEndedCountsAsTried(t *testing.T) {
	p := newPlanner(offer(true), suite.Knobs{}, 0, state{})
	p.noteResult(p.next(0, 0), harness.Result{})
	first := maps.Clone(p.planned)
	late := p.next(1, 0)
	if got := p.tried(); !maps.Equal(got, first) {
		t.Errorf("got %v, want %v", got, first)
	}
	p.noteResult(late, harness.Result{})
	if name := late.outline.name; p.tried()[name] != first[name]+1 {
		t.Errorf("%s was not counted: %v", name, p.tried())
	}
}

func TestRoundsVaryEverythingWithinItsLimits(t *testing.T) {
	o, seen := offer(true), map[string]bool{}
	for _, r := range rounds(o, suite.Knobs{}) {
		flags, _ := url.ParseQuery(r.Flags)
		for name := range flags {
			seen[name] = true
			for w := range strings.SplitSeq(r.Workload, "+") {
				if slices.Contains(o.Traits["register"].Adjustable, name) &&
					!slices.Contains(o.Traits[w].Adjustable, name) {
					t.Errorf("seed %d: %s does not take --%s", r.Seed, w, name)
				}
			}
		}
		for _, f := range r.outline.faults {
			seen[f.String()] = true
		}
		seen[r.Nemesis], seen[r.Settings], seen[r.Workload] = true, true, true
		seen["five"] = seen["five"] || r.Nodes == 5
		seen["saturating"] = seen["saturating"] || r.Rate == saturatingRate
		seen["largest"] = seen["largest"] || r.valueBytes() == o.ValueLimit
		switch {
		case r.valueBytes() > o.ValueLimit, r.OpsUntil*r.valueBytes() > roundBytes,
			r.Rate*float64(r.valueBytes()) > byteRate:
			t.Errorf("seed %d writes too much: %+v", r.Seed, r)
		case r.heavy() && flags.Get("availability") != "none":
			t.Errorf("seed %d may blame the store for shedding load", r.Seed)
		case r.Workload == "delete" && r.Time != 0:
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
	k := suite.Knobs{
		Rate: 70, Concurrency: 4, Time: time.Minute, Nodes: 4, Settings: "log=c",
		Flags: "fault-time=2s&gap-time=9s&value-size=1KB&writes=10",
	}
	for _, r := range rounds(offer(true), k) {
		flags, _ := url.ParseQuery(r.Flags)
		flags.Del("keys")
		flags.Del("overlap")
		flags.Del("unusual-keys")
		if r.Rate != k.Rate || r.Concurrency != 4 || r.Time != k.Time || r.Nodes != 4 ||
			r.Settings != k.Settings || flags.Encode() != k.Flags || r.FaultsUntil < k.Time {
			t.Fatalf("seed %d: %+v", r.Seed, r)
		}
	}
}

func TestNodesOfOthersGetNoHeavyLoadUnasked(t *testing.T) {
	for _, r := range rounds(offer(false), suite.Knobs{}) {
		if r.Rate != 0 || r.Concurrency != 0 || r.Flags != "" && r.Flags != "overlap=none" {
			t.Fatalf("seed %d: %+v", r.Seed, r.Knobs)
		}
	}
}

func machine(idle, total, available uint64) monitor.Machine {
	return monitor.Machine{Idle: idle, Total: total, Available: available}
}

func TestClustersFollowTheRoomOnTheMachine(t *testing.T) {
	var c capacity
	var now monitor.Machine
	for i, step := range []struct {
		idle, gigabytes uint64
		want            int
	}{
		{90, 20, 0},
		{90, 20, 1},
		{30, 20, 2},
		{90, 20, 2},
		{10, 20, 2},
		{5, 20, 1},
		{90, 1, 0},
		{90, 2, 0},
		{90, 20, 0},
		{30, 20, 0}, // the wait begins again
		{90, 20, 0},
		{90, 20, 0},
		{90, 20, 0},
		{90, 20, 1},
	} {
		now = machine(now.Idle+step.idle, now.Total+100, step.gigabytes<<30)
		if c.adjust(now, 3); c.more != step.want {
			t.Errorf("step %d: %d further clusters, want %d", i, c.more, step.want)
		}
	}
}

func TestTheIdleTimeOfAStartAddsNoCluster(t *testing.T) {
	seen := new(observer)
	all := clusters{offer: offer(true), busy: []*cluster{{seen: seen}}}
	all.capacity = capacity{last: machine(0, 100, 0), measured: time.Now().Add(time.Hour)}
	for want := range 2 {
		all.room(1)
		last := all.capacity.last
		all.capacity.adjust(machine(last.Idle+90, last.Total+100, memoryRoom), 3)
		if all.capacity.more != want {
			t.Errorf("%d further clusters, want %d", all.capacity.more, want)
		}
		_, _ = seen.Write([]byte("{}\n"))
	}
}

func TestASlowRoundGetsAnotherClusterUnlessTheMachineIsBusy(t *testing.T) {
	for idle, want := range map[uint64]bool{2: false, 20: false, 60: true} {
		all := clusters{offer: offer(true), busy: []*cluster{{seen: new(observer)}}}
		all.capacity = capacity{last: machine(0, 100, 0), measured: time.Now().Add(time.Hour)}
		if all.capacity.adjust(machine(idle, 200, memoryRoom), 3); all.room(1) != want {
			t.Errorf("%d %% idle: room is %t", idle, !want)
		}
	}
}

func TestARoundBeginsWhenTheLoadOfTheLastHasEnded(t *testing.T) {
	seen := newObserver(round{})
	all := clusters{offer: offer(true), busy: []*cluster{{seen: seen, last: true}}}
	all.busy[0].stuck = time.Now().Add(time.Hour)
	all.capacity.measured = all.busy[0].stuck
	for _, phase := range []harness.Phase{harness.Load, harness.Settle} {
		_, _ = fmt.Fprintf(seen, `{"process":-2,"kind":"invoke","phase":%q}`+"\n", phase)
		if room := all.room(1); room != (phase == harness.Settle) || all.room(2) {
			t.Errorf("in the phase %s: room is %t", phase, room)
		}
	}
}

func TestAnOverloadedRunLowersTheNumberOfClusters(t *testing.T) {
	all := clusters{offer: offer(true), points: map[string]int{}}
	all.capacity = capacity{more: 4, measured: time.Now().Add(time.Hour)}
	for range 3 {
		all.busy = append(all.busy, &cluster{seen: new(observer)})
	}
	all.busy[0].seen.overloaded.Store(true)
	if err := all.release(t.Context(), all.busy[0], round{}, harness.Result{}); err != nil {
		t.Fatal(err)
	}
	if all.room(2) || !all.room(1) {
		t.Errorf("after an overload of three rounds, %d may run", all.most)
	}
}

func TestContentionIsForOneKey(t *testing.T) {
	all := rounds(offer(true), suite.Knobs{})
	r := all[slices.IndexFunc(all, func(r round) bool { return r.outline.pattern == contention })]
	if r.Workload != "register" || r.Nemesis != "pause=stutter" || r.Rate != saturatingRate ||
		r.Concurrency < 3 || r.Concurrency > 5 || flagsOf(r.Knobs).Has("keys") {
		t.Errorf("got %+v", r.Knobs)
	}
}

func TestARoundBeginsBesideOneThatOnlyWaitsEvenOnABusyMachine(t *testing.T) {
	seen := newObserver(round{})
	all := clusters{offer: offer(true), most: 1, busy: []*cluster{{seen: seen}}}
	all.capacity = capacity{busy: true, last: monitor.Machine{Total: 1, Available: memoryRoom}}
	before := all.room(1)
	seen.waiting.Store(true)
	if before || !all.room(1) || all.room(2) {
		t.Errorf("room before the wait: %t, in it: %t, for a third: %t",
			before, all.room(1), all.room(2))
	}
	if all.capacity.last.Available--; all.room(1) {
		t.Error("there is room without memory")
	}
}

func TestSomePatternsTakeTurnsOnTheSmallestCluster(t *testing.T) {
	o := offer(true)
	o.Nodes, o.Smallest, o.Sizes = 5, 3, nil
	sizes := map[*pattern][]int{}
	for _, r := range rounds(o, suite.Knobs{}) {
		sizes[r.outline.pattern] = append(sizes[r.outline.pattern], r.Nodes)
		if r.Nodes == 3 && flagsOf(r.Knobs).Get("availability") != "none" {
			t.Fatalf("seed %d holds three nodes to a claim about five", r.Seed)
		}
	}
	for pt, got := range sizes {
		if pt.small != slices.Contains(got, 3) || pt.small && !slices.Equal(got[:2], []int{3, 0}) {
			t.Errorf("%s has the sizes %v", pt.name, got)
		}
	}
}

func TestTheLargestValuesRunBeforeAnyFault(t *testing.T) {
	for own, want := range map[bool][]int{true: {0, 1 << 20}, false: {0}} {
		p := newPlanner(offer(own), suite.Knobs{}, 0, state{})
		r := p.next(0, 0)
		var sizes []int
		for control, due := p.withoutFaults(r); due; control, due = p.withoutFaults(r) {
			sizes = append(sizes, control.valueBytes())
		}
		if !slices.Equal(sizes, want) {
			t.Errorf("own nodes: %t: values of %v bytes, want %v", own, sizes, want)
		}
	}
}

func TestAnUndecidedControlRunKeepsItsCluster(t *testing.T) {
	res := harness.Result{Verdict: harness.Unknown, Stats: harness.Stats{OK: 1}}
	for _, control := range []bool{false, true} {
		all := clusters{offer: offer(true), points: map[string]int{}}
		err := all.release(t.Context(), &cluster{seen: new(observer)}, round{control: control}, res)
		if err != nil || control != (len(all.idle) == 1) {
			t.Errorf("control: %t: %d clusters are kept: %v", control, len(all.idle), err)
		}
	}
}
