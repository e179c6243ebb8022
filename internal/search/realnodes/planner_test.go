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
)

func offer(own bool) suite.Offer {
	all := []string{harness.AdjustWrites, harness.AdjustKeys, harness.AdjustValueSize}
	return suite.Offer{
		Own: own, Nodes: 3, Workloads: []string{"register", "unique", "delete", "bank"},
		Traits: map[string]suite.Traits{
			"register": {Adjustable: all}, "unique": {Adjustable: []string{all[0], all[2]}},
			"delete": {Adjustable: all[2:], Rest: time.Minute},
		},
		Faults: []suite.FaultChoice{
			{Kind: "clock", Names: []string{"bump"}, Only: true},
			{Kind: "pause", Names: []string{"one", "all"}},
			{Kind: "kill", Names: []string{"one", "all", "behind", "promote"}},
			{Kind: "disk", Names: []string{"rotten", "slow"}},
			{Kind: "partition", Names: []string{"halves"}},
		},
		Variation: target.Variation{
			ValueLimit: 1 << 20, Sizes: []int{3, 5}, Values: map[string][]string{"log": {"a", "b"}},
		},
	}
}

func rounds(o suite.Offer, k suite.Knobs) (all []round) {
	for n := range uint64(600) {
		all = append(all, draw(o, k, n, 1000+n))
	}
	return all
}

func TestTheFirstRoundsTryEveryKindAndTheLikelyOnesFirst(t *testing.T) {
	var got []string
	for _, r := range rounds(offer(true), suite.Knobs{})[:5] {
		got = append(got, r.Workload+" "+r.Nemesis)
	}
	want := []string{
		"register partition", "unique kill", "delete pause", "bank clock=bump", "unique disk",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRoundsVaryEverythingWithinItsLimits(t *testing.T) {
	o, seen := offer(true), map[string]bool{}
	for _, r := range rounds(o, suite.Knobs{}) {
		flags, _ := url.ParseQuery(r.Flags)
		for name := range flags {
			seen[name] = true
			if slices.Contains(o.Traits["register"].Adjustable, name) &&
				!slices.Contains(o.Traits[r.Workload].Adjustable, name) {
				t.Errorf("seed %d: %s does not take --%s", r.Seed, r.Workload, name)
			}
		}
		seen[r.Nemesis], seen[r.Settings], seen[r.Workload] = true, true, true
		seen["five"] = seen["five"] || r.Nodes == 5
		seen["saturating"] = seen["saturating"] || r.Rate == saturatingRate
		seen["largest"] = seen["largest"] || r.valueBytes == o.ValueLimit
		switch {
		case r.valueBytes > o.ValueLimit, r.OpsUntil*r.valueBytes > roundBytes,
			r.Rate*float64(r.valueBytes) > byteRate:
			t.Errorf("seed %d writes too much: %+v", r.Seed, r)
		case r.heavy && flags.Get("availability") != "none":
			t.Errorf("seed %d may blame the store for shedding load", r.Seed)
		case r.Workload == "delete" && r.Time != 0:
			t.Errorf("seed %d is too short for tombstones to expire", r.Seed)
		case strings.Contains(r.Nemesis, ",clock") && !strings.HasPrefix(r.Nemesis, "disk"):
			t.Errorf("seed %d ends its cluster early: %s", r.Seed, r.Nemesis)
		}
	}
	for _, want := range []string{
		"writes", "keys", "value-size", "fault-time", "five", "saturating", "largest", "log=a", "log=b",
		"kill=behind", "disk=rotten,kill=promote", "pause=all", "bank",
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
		if r.Rate != k.Rate || r.Concurrency != 4 || r.Time != k.Time || r.Nodes != 4 ||
			r.Settings != k.Settings || flags.Encode() != k.Flags || r.FaultsUntil < k.Time {
			t.Fatalf("seed %d: %+v", r.Seed, r)
		}
	}
}

func TestNodesOfOthersGetNoHeavyLoadUnasked(t *testing.T) {
	for _, r := range rounds(offer(false), suite.Knobs{}) {
		if r.Knobs != (suite.Knobs{Seed: r.Seed, Workload: r.Workload, Nemesis: r.Nemesis}) {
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
	}{{90, 20, 0}, {90, 20, 1}, {90, 2, 1}, {90, 20, 2}, {90, 20, 2}, {10, 20, 2}, {1, 20, 1}, {90, 1, 0}} {
		now = usage{now.idle + step.idle, now.total + 100, step.gigabytes << 30}
		if c.adjust(now, 3); c.more != step.want {
			t.Errorf("step %d: %d further clusters, want %d", i, c.more, step.want)
		}
	}
}
