package hunt

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner/monitor"
)

func machineSample(idle, total, available uint64) monitor.MachineUsage {
	return monitor.MachineUsage{Idle: idle, Total: total, AvailableBytes: available}
}

func TestClustersFollowTheRoomOnTheMachine(t *testing.T) {
	var c clusterCountLimiter
	var now monitor.MachineUsage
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
		now = machineSample(now.Idle+step.idle, now.Total+100, step.gigabytes<<30)
		if c.adjust(now, 3); c.extraClusters != step.want {
			t.Errorf("step %d: %d further clusters, want %d", i, c.extraClusters, step.want)
		}
	}
}

func TestIdleTimeOfAStartAddsNoCluster(t *testing.T) {
	seen := new(historyObserver)
	all := clusterPool{offer: testOffer(true), busy: []*pooledCluster{{observer: seen}}}
	all.capacity = clusterCountLimiter{last: machineSample(0, 100, 0), measuredAt: time.Now().Add(time.Hour)}
	for want := range 2 {
		all.hasRoom(1)
		last := all.capacity.last
		all.capacity.adjust(machineSample(last.Idle+90, last.Total+100, memoryRoom), 3)
		if all.capacity.extraClusters != want {
			t.Errorf("%d further clusters, want %d", all.capacity.extraClusters, want)
		}
		seen.answered.Store(true)
	}
}

func TestSlowRoundGetsAnotherClusterUnlessTheMachineIsBusy(t *testing.T) {
	for idle, want := range map[uint64]bool{2: false, 20: false, 60: true} {
		all := clusterPool{offer: testOffer(true), busy: []*pooledCluster{{observer: new(historyObserver)}}}
		all.capacity = clusterCountLimiter{last: machineSample(0, 100, 0), measuredAt: time.Now().Add(time.Hour)}
		if all.capacity.adjust(machineSample(idle, 200, memoryRoom), 3); all.hasRoom(1) != want {
			t.Errorf("%d %% idle: room is %t; want %t", idle, !want, want)
		}
	}
}

func TestRoundBeginsWhenTheLoadOfTheLastHasEnded(t *testing.T) {
	seen := newHistoryObserver(round{})
	all := clusterPool{offer: testOffer(true), busy: []*pooledCluster{{observer: seen}}}
	all.busy[0].stuckAt = time.Now().Add(time.Hour)
	all.capacity.measuredAt = all.busy[0].stuckAt
	for _, phase := range []harness.Phase{harness.Load, harness.Settle} {
		_, _ = fmt.Fprintf(seen, `{"process":-2,"kind":"invoke","phase":%q}`+"\n", phase)
		if room := all.hasRoom(1); room != (phase == harness.Settle) || all.hasRoom(2) {
			t.Errorf("in the phase %s: room for one is %t, for two %t; want %t, false",
				phase, room, all.hasRoom(2), phase == harness.Settle)
		}
	}
}

func TestOverloadedRunLowersTheNumberOfClusters(t *testing.T) {
	all := clusterPool{offer: testOffer(true)}
	all.capacity = clusterCountLimiter{extraClusters: 4, measuredAt: time.Now().Add(time.Hour)}
	for range 3 {
		all.busy = append(all.busy, &pooledCluster{observer: new(historyObserver)})
	}
	all.busy[0].observer.overloaded.Store(true)
	all.release(all.busy[0], false)
	if all.hasRoom(2) || !all.hasRoom(1) {
		t.Errorf("after an overload of three rounds, %d may run", all.concurrentRoundsMax)
	}
}

func TestRoundBeginsBesideOneThatOnlyWaitsEvenOnABusyMachine(t *testing.T) {
	seen := newHistoryObserver(round{})
	all := clusterPool{offer: testOffer(true), concurrentRoundsMax: 1, busy: []*pooledCluster{{observer: seen}}}
	all.capacity = clusterCountLimiter{busyShare: 1, last: monitor.MachineUsage{Total: 1, AvailableBytes: memoryRoom}}
	before := all.hasRoom(1)
	seen.waiting.Store(true)
	if before || !all.hasRoom(1) || all.hasRoom(2) {
		t.Errorf("room before the wait: %t, in it: %t, for a third: %t", before, all.hasRoom(1), all.hasRoom(2))
	}
	if all.capacity.last.AvailableBytes--; all.hasRoom(1) {
		t.Error("there is room without memory")
	}
}

func TestUndecidedControlRunKeepsItsCluster(t *testing.T) {
	res := harness.Result{Verdict: harness.Unknown, Stats: harness.Stats{OK: 1}}
	c := &pooledCluster{observer: new(historyObserver)}
	if !c.isReusableAfter(round{Purpose: forControl}, res) || c.isReusableAfter(round{Purpose: forSearch}, res) {
		t.Error("want only the cluster of the control run to be kept")
	}
}

func TestControlRunsAndReplaysGetNodesThatHadNoFault(t *testing.T) {
	for why, reuses := range map[roundPurpose]bool{forSearch: true, forControl: false, forComparison: false} {
		used := &pooledCluster{shape: round{Purpose: why}.clusterShape(), pastFaultKinds: []string{"kill"}}
		all := clusterPool{offer: testOffer(true), fixedClusterCount: 1, idle: []*pooledCluster{used}}
		if c, _ := all.acquire(round{Purpose: why}, new(historyObserver)); (c == used) != reuses {
			t.Errorf("%s: its nodes had %v; want the used cluster: %t", why, c.pastFaultKinds, reuses)
		}
	}
}

func TestNarrowReplayGetsClusterForItsOwnFaults(t *testing.T) {
	all := clusterPool{offer: testOffer(true), fixedClusterCount: 1}
	r := round{
		Purpose: forComparison, IsNarrow: true,
		Nemesis: "kill",
	}

	c, _ := all.acquire(r, new(historyObserver))
	if !slices.Contains(c.Nemeses, "kill") || slices.Contains(c.Nemeses, "partition") {
		t.Errorf("the cluster is prepared for %v, want only kill", c.Nemeses)
	}
	if r.Nemesis = "kill,power"; c.canRun(r) {
		t.Error("a replay with power loss may use that cluster, want a new cluster")
	}
}
