package hunt

import (
	"slices"
	"testing"

	"cartwheel/harness"
)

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
		all := clusterPool{offer: testOffer(true), limit: newClusterLimit(1), idle: []*pooledCluster{used}}
		if c, _ := all.acquire(round{Purpose: why}, new(historyObserver)); (c == used) != reuses {
			t.Errorf("%s: its nodes had %v; want the used cluster: %t", why, c.pastFaultKinds, reuses)
		}
	}
}

func TestNarrowReplayGetsClusterForItsOwnFaults(t *testing.T) {
	all := clusterPool{offer: testOffer(true), limit: newClusterLimit(1)}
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
