package suite

import (
	"math/rand/v2"
	"testing"
	"time"

	"cartwheel/harness"
)

func TestAMutationChangesOneAspect(t *testing.T) {
	r, changes := rand.New(rand.NewPCG(1, 2)), map[[3]bool]int{}
	for seed := range uint64(100) {
		seed = Mutate(seed, r)
		other := Mutate(seed, r)
		if other == seed || other >= 1<<53 {
			t.Errorf("%d became %d", seed, other)
		}
		changes[[3]bool{
			Crowd(seed) != Crowd(other), Swarm(seed, "cart") != Swarm(other, "cart"),
			vary(seed, harness.StoreOptions{}) != vary(other, harness.StoreOptions{}),
		}]++
	}
	for _, want := range [][3]bool{{}, {0: true}, {1: true}, {2: true}} {
		if changes[want] < 10 || len(changes) != 4 {
			t.Fatalf("workloads, faults and settings have changed so: %v", changes)
		}
	}
}

func TestTheStoreBearsAnythingFromClientsAndOperators(t *testing.T) {
	for _, faults := range []string{
		"operator=rotate,kill", "operator=misuse+backup", "membership=rivals", "membership=abort",
	} {
		res, err := Run(t.Context(), Knobs{
			Cluster: "sim-grpc", Workload: "anything", Nemesis: faults, Seed: 1, Rate: 10,
			Time: 20 * time.Second,
		}, Hooks{})
		if err != nil || res.Verdict != harness.Valid {
			t.Errorf("%s: %v, %v", faults, res.Reasons, err)
		}
	}
}

// The new node begins to copy for one version, and breaks off amid a pause when it may copy for the
// next one.
func TestATransferThatIsOvertakenOwesNoPause(t *testing.T) {
	res, err := Run(t.Context(), Knobs{
		Cluster: "sim", Workload: "anything+episodes", Seed: 5105, Rate: 15, Vary: true,
		Nemesis: "pause=coordinator+one,clock,membership=rebuild+abort",
	}, Hooks{})
	if err != nil || res.Verdict != harness.Valid {
		t.Errorf("%v, %v", res.Reasons, err)
	}
}
