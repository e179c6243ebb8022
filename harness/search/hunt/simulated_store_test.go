//go:build !race

package hunt

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis"
)

var (
	simulatedNodes     = []harness.NodeID{"n1", "n2", "n3"}
	simulatedWorkloads = []string{"w0", "w1", "w2", "w3", "w4"}
	simulatedKinds     = []string{"kill", "partition", "pause", "power"}
	simulatedAnomalies = []string{"a0", "a1", "a2", "a3", "a4", "a5"}
)

// A simulatedBug shows its symptoms in some of its workloads, with some probability.
type simulatedBug struct {
	symptoms, workloads []string
	kind                string // of the fault that it needs; empty: none
	// Whether such a fault can trigger the bug if it hits one node, and if it hits all nodes.
	onOneNode, onAllNodes bool

	rate  float64 // in a run with two such faults
	size  float64 // the usual number of violations in a workload; 0: anything up to 30
	isNew bool    // the baseline lacks it
}

// A simulatedStore has bugs, and takes time to run.
type simulatedStore struct {
	bugs []simulatedBug
	// runTime is the length of every run. If it is 0, the length follows from the run's load, and
	// from startCPU, the CPU time that a node needs to start.
	runTime, startCPU time.Duration
}

// A newBugKind says what the new bug of a commit has in common with an old bug.
type newBugKind string

const (
	noNewBug      newBugKind = "harmless"
	ownAnomaly    newBugKind = "own anomaly"
	otherFault    newBugKind = "old anomaly, other fault"
	otherWorkload newBugKind = "old anomaly and fault, other workload"
	farLarger     newBugKind = "old failure, far larger"
)

// distinctBugs returns ten old bugs and a new one. Each has its own anomaly and one workload, and
// needs no fault. An old rate of 0 is drawn for each bug.
func distinctBugs(r *rand.Rand, oldRate, newRate float64) []simulatedBug {
	bugs := []simulatedBug{{symptoms: []string{"new"}, workloads: simulatedWorkloads[:1], rate: newRate, isNew: true}}
	for i := range 10 {
		bugs = append(bugs, simulatedBug{
			symptoms: []string{fmt.Sprint(i)}, workloads: simulatedWorkloads[i%5:][:1],
			rate: cmp.Or(oldRate, r.Float64()),
		})
	}
	return shuffledCopy(r, bugs)
}

// overlappingBugs returns four old bugs, which need a fault, show in several workloads, and may
// share their anomalies. A new bug shows in nine of ten runs.
func overlappingBugs(r *rand.Rand, commit newBugKind) (bugs []simulatedBug) {
	for range 4 {
		bugs = append(bugs, drawBug(r))
	}

	old, added := bugs[0], drawBug(r)
	added.rate, added.isNew = 0.9, true

	switch commit {
	case noNewBug:
		return bugs
	case ownAnomaly:
		added.symptoms = []string{"new", "also new"}[:len(added.symptoms)]
	case otherFault:
		added.symptoms, added.kind = old.symptoms, shuffledCopy(r, without(simulatedKinds, []string{old.kind}))[0]
		added.onOneNode = true
	case otherWorkload:
		added = old
		added.workloads, added.rate, added.isNew = without(simulatedWorkloads, old.workloads)[:1], 0.9, true
	case farLarger:
		added = old
		added.size, added.rate, added.isNew = 30*old.size, 0.9, true
	}
	return shuffledCopy(r, append(bugs, added))
}

func drawBug(r *rand.Rand) simulatedBug {
	b := simulatedBug{
		symptoms:  shuffledCopy(r, simulatedAnomalies)[:1+r.IntN(2)],
		workloads: shuffledCopy(r, simulatedWorkloads)[:1+r.IntN(4)],
		kind:      simulatedKinds[r.IntN(len(simulatedKinds))],
		onOneNode: true, rate: r.Float64(), size: math.Pow(100, r.Float64()),
	}

	if (harness.Fault{Kind: b.kind}).Does(harness.KillsNodes) {
		b.onAllNodes = r.IntN(3) > 0
		b.onOneNode = !b.onAllNodes || r.IntN(3) > 0
	}
	return b
}

// triggers returns the faults of a round that can trigger the bug.
func (b simulatedBug) triggers(r round) []harness.Fault {
	return filter(r.Faults, func(f harness.Fault) bool {
		return f.Kind == b.kind && (b.onOneNode && len(f.Nodes) == 1 || b.onAllNodes && len(f.Nodes) > 1)
	})
}

// chanceIn returns the probability that a round shows the bug. A fault on all nodes does twice the
// work of a fault on one.
func (b simulatedBug) chanceIn(r round) float64 {
	if b.isNew && r.OnBaseline {
		return 0
	}
	if b.kind == "" {
		return b.rate
	}

	exposure := 0.0
	for _, f := range b.triggers(r) {
		exposure += float64(min(len(f.Nodes), 2)) / 2
	}
	return 1 - math.Pow(1-b.rate, exposure)
}

// drawSize returns a number of violations, which come in bursts.
func (b simulatedBug) drawSize(r *rand.Rand) int {
	if b.size == 0 {
		return int(math.Pow(30, r.Float64()))
	}
	return max(1, int(b.size*math.Pow(2, 2*r.Float64()-1)))
}

// timeOf returns how long a round takes on two cores.
func (s simulatedStore) timeOf(r round, isNewCluster, failed bool) time.Duration {
	if s.runTime > 0 {
		return s.runTime
	}

	took := r.Time + time.Duration(1+len(r.workloads()))*2*time.Second // with the final reads
	if failed {
		took += 10 * time.Second // they wait for late writes
	}

	starts := filter(r.Faults, func(f harness.Fault) bool { return f.Does(harness.KillsNodes) })
	if isNewCluster {
		starts = append(starts, harness.Fault{Nodes: simulatedNodes})
		took += 2 * time.Second
	}

	for _, f := range starts {
		took += time.Second + max(s.startCPU, time.Duration(len(f.Nodes))*s.startCPU/2)
	}
	return took
}

// isSlow reports whether the store leaves the processors no room for two replays at once.
func (s simulatedStore) isSlow() bool { return s.startCPU > time.Second }

// drawFaults returns the schedule of a run of the search: two faults of each kind, or a sequence that
// hits each node in turn.
func drawFaults(r *rand.Rand, kinds []string, rotating bool) (faults []harness.Fault) {
	order := slices.Concat(kinds, kinds)
	if rotating {
		order = slices.Sorted(slices.Values(slices.Concat(order, order)))
	}

	for i, kind := range order {
		start := time.Duration(2+6*i) * time.Second
		f := harness.Fault{
			ID: fmt.Sprint("f", i+1), Kind: kind, Name: "one", Nodes: simulatedNodes[i%3:][:1],
			Start: start, Stop: start + 4*time.Second,
		}

		if rotating {
			f.Name = nemesis.Rotating
		} else if f.Does(harness.KillsNodes) && r.IntN(3) == 0 {
			f.Name, f.Nodes = "all", simulatedNodes
		}
		faults = append(faults, f)
	}
	return faults
}
