package reference

import (
	"testing"

	"cartwheel/harness"
)

func TestDefaultReplicasOfAPlanAreThoseOfTheStore(t *testing.T) {
	if got := (harness.StoreOptions{}).ReplicasOrDefault(); got != Replicas {
		t.Errorf("got %d replicas, want %d", got, Replicas)
	}
}
