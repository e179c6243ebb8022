package suite

import (
	"context"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference"
	"cartwheel/harness/reference/sim"
	"cartwheel/nemesis/schedule"
)

// A Question pairs a workload with the question that it answers about a store.
type Question struct{ Workload, Asks string }

// Questions lists the main workloads. The others are experiments.
func Questions() []Question {
	return []Question{
		{"cart", "are acknowledged writes lost, and do all replicas agree in the end?"},
		{"register", "does every read return the newest write (linearizable)?"},
		{"session", "does a client see what it has written and read before?"},
		{"counter", "is every acknowledged increment counted?"},
		{"cart-deleted", "does what was deleted stay deleted?"},
		{"register-weak", "does the harness detect a violation? R=W=1 is expected to fail"},
	}
}

// Experiments lists the workloads that [Questions] does not have.
func Experiments() []string {
	return slices.DeleteFunc(Workloads(), func(name string) bool {
		return slices.ContainsFunc(Questions(), func(q Question) bool { return q.Workload == name })
	})
}

// Workloads lists the names that Config.Workload may have with the reference store.
func Workloads() []string { return reference.PassingWorkloadNames(true) }

// Sound lists the workloads that a correct store passes.
func Sound() []string { return reference.PassingWorkloadNames(false) }

// Workload looks up a workload of the reference store by name, or a combination that runs
// concurrently: "cart+register". A name may end with request options: "cart.r1.w3.strict".
func Workload(name string) (harness.Workload, error) { return reference.Workload(name) }

// AllNemeses stands for every kind of fault that the cluster and its target support.
const AllNemeses = engine.AllNemeses

// Nemeses lists the kinds that Config.Nemesis is made of.
func Nemeses() []string { return append([]string{engine.NoNemesis}, engine.FaultKinds()...) }

// Nemesis composes the nemeses of a comma-separated list. A kind may be followed by names of its
// faults, as in "partition=halves+bridge,kill=coordinator".
func Nemesis(list string) (harness.Nemesis, error) {
	return engine.ComposeNemeses(list, "", schedule.Timing{})
}

// Gaps lists what Config.Gaps may be, the default first.
func Gaps() []string { return schedule.Gaps() }

// Nodes names the nodes of a cluster that a run starts: n1, n2 and so on.
func Nodes(n int) []harness.NodeID { return engine.NodeNames(n) }

// Swarm chooses Config.Nemesis for one seed of a randomized search (swarm testing): a few kinds, and
// a few faults of each.
func Swarm(seed uint64, workload string) string { return reference.RandomNemeses(seed, workload) }

// Crowd chooses Config.Workload for one seed of a randomized search: one workload, or several at
// once.
func Crowd(seed uint64) string { return reference.RandomWorkload(seed) }

// Fitting returns the nemeses of a list that are possible with the given number of nodes, or
// "none".
func Fitting(list string, nodes int) string { return reference.NemesesForClusterSize(list, nodes) }

// Clusters lists the names that Config.Cluster may have.
func Clusters() []string { return launch.Clusters() }

// Simulated reports whether the named cluster or backend is a simulation.
func Simulated(cluster string) bool { return launch.Simulated(cluster) }

// Tier returns the cluster name of a simulation tier: the default one, the one with real gRPC on
// the simulated network, or the one in which messages arrive simultaneously.
func Tier(grpc, ties bool) (string, error) {
	switch {
	case grpc && ties:
		return "", engine.Invalidf("--grpc and --ties cannot be combined")
	case grpc:
		return sim.WorldGRPC, nil
	case ties:
		return sim.WorldTies, nil
	}
	return sim.World, nil
}

// Exact reports whether runs on the named cluster are deterministic for a given seed.
func Exact(cluster string) bool { return cluster == sim.World || cluster == sim.WorldGRPC }

// Reach returns nil if the named cluster is available on this machine. Otherwise the error explains
// how to get it.
func Reach(ctx context.Context, cluster string) error {
	if cluster == "docker" {
		return docker.Reachable(ctx)
	}
	return nil
}
