package realnodes

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/harness/target"
	"cartwheel/internal/engine"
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
	p := newPlanner(o, k, 0, 1000, state{})
	for n := range uint64(1000) {
		all = append(all, p.next(1000+n))
	}
	return all
}

func TestTheOpeningHasEveryKindAndDependsOnTheSeed(t *testing.T) {
	o, openings, shapes := offer(true), map[string]bool{}, map[string]bool{}
	for first := range uint64(20) {
		p := newPlanner(o, suite.Knobs{}, 10*time.Minute, first, state{})
		a, b := p.next(first), p.next(first+1)
		both := a.Nemesis + "," + b.Nemesis
		openings[both], shapes[shapeOf(a)] = true, true
		for _, c := range o.Faults {
			if !engine.Includes(both, c.Kind) {
				t.Errorf("%s lacks %s", both, c.Kind)
			}
		}
		if a.Workload != "register+unique+delete" || b.Workload != a.Workload ||
			a.Time+b.Time > 2*time.Minute || !strings.Contains(a.Flags+b.Flags, "windows") {
			t.Errorf("%+v, then %+v", a, b)
		}
	}
	if len(openings) < 18 || len(shapes) != 4 {
		t.Errorf("%d openings on the clusters %v", len(openings), shapes)
	}
}

func TestKindsWhoseTurnDidNotComeAreNext(t *testing.T) {
	p := newPlanner(offer(true), suite.Knobs{}, 0, 0, state{})
	r := p.next(0)
	begun := harness.Fault{Kind: r.outline.faults[0].Kind}
	p.noteResult(r, harness.Result{Faults: []harness.FaultRecord{{Fault: begun}}})
	_, want, _ := strings.Cut(r.Nemesis, ",")
	if got := p.next(1).Nemesis; got != want {
		t.Errorf("got %s, want %s", got, want)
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
		for part := range strings.SplitSeq(r.Nemesis, ",") {
			seen[part] = true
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
		"kill=behind", "disk=rotten,kill=promote", "pause=all", "bank", "partition=rotating",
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

func TestClustersFollowTheRoomOnTheMachine(t *testing.T) {
	var c capacity
	var now usage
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
		now = usage{now.idle + step.idle, now.total + 100, step.gigabytes << 30}
		if c.adjust(now, 3); c.more != step.want {
			t.Errorf("step %d: %d further clusters, want %d", i, c.more, step.want)
		}
	}
}

func TestTheIdleTimeOfAStartAddsNoCluster(t *testing.T) {
	seen := new(observer)
	all := clusters{offer: offer(true), busy: []*cluster{{seen: seen}}}
	all.capacity = capacity{last: usage{total: 100}, measured: time.Now().Add(time.Hour)}
	for want := range 2 {
		all.room(1)
		last := all.capacity.last
		all.capacity.adjust(usage{last.idle + 90, last.total + 100, memoryRoom}, 3)
		if all.capacity.more != want {
			t.Errorf("%d further clusters, want %d", all.capacity.more, want)
		}
		_, _ = seen.Write([]byte("{}\n"))
	}
}

func TestASlowRoundGetsAnotherClusterUnlessTheMachineIsFull(t *testing.T) {
	for idle, want := range map[uint64]bool{2: false, 20: true} {
		all := clusters{offer: offer(true), busy: []*cluster{{seen: new(observer)}}}
		all.capacity = capacity{last: usage{total: 100}, measured: time.Now().Add(time.Hour)}
		if all.capacity.adjust(usage{idle, 200, memoryRoom}, 3); all.room(1) != want {
			t.Errorf("%d %% idle: room is %t", idle, !want)
		}
	}
}

func TestAStoreThatRepairsMovesDataEarlyUnderEverySetting(t *testing.T) {
	o := offer(true)
	o.Repairs = true
	for first := range uint64(20) {
		p, moved, unusual := newPlanner(o, suite.Knobs{}, 0, first, state{}), map[string]bool{}, false
		for seed := range uint64(4) {
			r := p.next(seed)
			unusual = unusual || flagsOf(r.Knobs).Has("unusual-keys")
			if engine.Includes(r.Nemesis, "membership") {
				moved[r.Settings] = true
			}
		}
		if !moved["log=a"] || !moved["log=b"] || !unusual {
			t.Errorf("from seed %d, members change under %v; unusual keys: %t", first, moved, unusual)
		}
	}
}

func TestTheFifthRoundContendsForOneKey(t *testing.T) {
	r := rounds(offer(true), suite.Knobs{})[4]
	if r.Workload != "register" || r.Nemesis != "pause=stutter" || r.Rate != saturatingRate ||
		r.Concurrency < 3 || r.Concurrency > 5 || flagsOf(r.Knobs).Has("keys") {
		t.Errorf("got %+v", r.Knobs)
	}
}
