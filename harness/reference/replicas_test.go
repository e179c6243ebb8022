package reference

import (
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/engine"
)

func TestDefaultReplicasOfAPlanAreThoseOfTheStore(t *testing.T) {
	if got := (harness.StoreOptions{}).ReplicasOrDefault(); got != Replicas {
		t.Errorf("got %d replicas, want %d", got, Replicas)
	}
}

func TestReplicasAreSampledOnlyForKeysWithSiblings(t *testing.T) {
	for name, want := range map[string]bool{
		"cart": true, "cart-lww-held": false, "register-lww": false,
	} {
		w, err := Store{}.Workload(t.Context(), engine.Test{Workload: name, Cluster: "docker", Nodes: 5}, nil)
		if err != nil || w.CrashReads != want {
			t.Errorf("%s: got samples: %t, %v; want %t", name, w.CrashReads, err, want)
		}
	}
}
