package hunt

import (
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
)

// pausableCluster is a cluster that can be paused. A survey calls none of these methods.
type pausableCluster struct {
	harness.Cluster
	harness.Pauser
}

func TestSurveyOffersWhatTheTargetSupports(t *testing.T) {
	nodes := fixed.New(map[harness.NodeID]string{"n1": "", "n2": "", "n3": ""})
	k := launch.Job{
		Target: "redis", Nemesis: engine.AllNemeses,
		ExternalNodes: pausableCluster{Cluster: nodes},
	}
	o, err := launch.Survey(t.Context(), k, []string{"all"})
	if err != nil || len(o.Faults) != 1 || len(o.Skipped) != len(engine.FaultKinds())-1 {
		t.Fatalf("got %+v, %v; want one kind of fault, and the others skipped", o, err)
	}

	for name, want := range map[string]bool{
		"one": true, "coordinator": true, "hint-holder": false, "all": false,
		"set": true, "cart": false,
	} {
		if slices.Contains(slices.Concat(o.Faults[0].Names, o.Workloads), name) != want {
			t.Errorf("%s: want %t in %+v", name, want, o)
		}
	}

	k.Nemesis = "pause,kill"
	if _, err := launch.Survey(t.Context(), k, []string{"set"}); err == nil {
		t.Error("a fault that was named and is impossible was not refused")
	}
}
