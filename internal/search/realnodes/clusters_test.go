package realnodes

import (
	"fmt"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/cluster/monitor"
)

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
	all := clusters{offer: offer(true), busy: []*cluster{{seen: seen}}}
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
	all.release(all.busy[0], harness.Result{}, false)
	if all.room(2) || !all.room(1) {
		t.Errorf("after an overload of three rounds, %d may run", all.most)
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

func TestAnUndecidedControlRunKeepsItsCluster(t *testing.T) {
	res := harness.Result{Verdict: harness.Unknown, Stats: harness.Stats{OK: 1}}
	c := &cluster{seen: new(observer)}
	if !c.isReusableAfter(round{Purpose: forControl}, res) || c.isReusableAfter(round{Purpose: forSearch}, res) {
		t.Error("want only the cluster of the control run to be kept")
	}
}

func TestControlRunsAndReplaysGetNodesThatHadNoFault(t *testing.T) {
	for why, reuses := range map[purpose]bool{forSearch: true, forControl: false, forComparison: false} {
		used := &cluster{shape: round{Purpose: why}.clusterShape(), kinds: []string{"kill"}}
		all := clusters{offer: offer(true), workers: 1, idle: []*cluster{used}}
		if c, _ := all.take(round{Purpose: why}, new(observer)); (c == used) != reuses {
			t.Errorf("%s: its nodes had %v", why, c.kinds)
		}
	}
}
