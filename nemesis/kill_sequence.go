package nemesis

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/schedule"
)

// Names of kills that come in a dangerous order. All but recovery become several faults.
const (
	recoverySequenceName = "recovery"
	behindSequenceName   = "behind"
	absentSequenceName   = "absent"
	// Promote restarts a bare majority in which only one node has all writes, so that this node
	// must lead. Composed with disk faults, that node's files are damaged first.
	Promote = "promote"
)

const (
	sequenceDurationMin = 15 * time.Second // leaves each step a few seconds
	sequenceGap         = 2 * time.Second  // after a sequence
	// restartTurnMax is the longest turn of each other node while one is absent. With two nodes down
	// a store may take no writes, and the absent node would not fall behind.
	restartTurnMax = 5 * time.Second
)

// IsSequence reports whether a named fault is a sequence of faults that takes many seconds.
func IsSequence(kind, name string) bool {
	return kind == KillKind && (name == behindSequenceName || name == absentSequenceName || name == Promote) ||
		(kind == KillKind || kind == PartitionKind) && name == Rotating
}

// DamagesFiles reports whether a named fault damages the files of a node that is not running.
func DamagesFiles(kind, name string) bool {
	return kind == DiskKind && slices.ContainsFunc(diskFaults.Faults, func(m schedule.Maker) bool {
		if m.Name != name {
			return false
		}
		f := m.Make(rand.New(rand.NewPCG(0, 0)), []harness.NodeID{"n1", "n2", "n3", "n4", "n5"})
		return f.Disk != nil && f.Disk.AtRest()
	})
}

func sequenceMaker(name, doc string) schedule.Maker {
	m := asOptIn(doc, targetAll.faultMaker(name, nil))
	m.Nodes = 3
	return m
}

// planKillSequence splits a fault on all nodes into the kills of its sequence.
func planKillSequence(r *rand.Rand, f harness.Fault) []harness.Fault {
	nodes := slices.Clone(f.Nodes)
	r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })

	// step kills nodes for a part of the fault's time, in percent.
	step := func(from, to time.Duration, targets ...harness.NodeID) harness.Fault {
		own, length := f, f.Stop-f.Start
		own.Nodes = slices.Sorted(slices.Values(targets))
		own.Start, own.Stop = f.Start+length*from/100, f.Start+length*to/100
		return own
	}

	switch f.Name {
	case behindSequenceName:
		return []harness.Fault{step(0, 60, nodes[0]), step(59, 100, nodes[1])}
	case absentSequenceName:
		others := step(40, 95, nodes[1:]...)
		others.Start = max(others.Start, others.Stop-time.Duration(len(others.Nodes))*restartTurnMax)
		return append([]harness.Fault{step(0, 100, nodes[0])}, splitIntoRollingFaults(others)...)
	}

	half := len(nodes) / 2
	leader := step(35, 60, nodes[half])
	leader.Signal = SignalTerm
	return []harness.Fault{step(0, 60, nodes[:half]...), leader, step(38, 100, nodes[half+1:]...)}
}

// moveDamageIntoPromotion moves a fault that damages a stopped node's files into the first
// promotion. The nodes of the promotion swap their parts, so that no further node is damaged.
func moveDamageIntoPromotion(faults []harness.Fault, layout harness.Layout) []harness.Fault {
	plan := slices.Clone(faults)
	promotes := func(f harness.Fault) bool { return f.Kind == KillKind && f.Name == Promote }
	l := slices.IndexFunc(plan, func(f harness.Fault) bool { return promotes(f) && f.Signal == SignalTerm })
	d := slices.IndexFunc(plan, func(f harness.Fault) bool {
		return f.LeavesDamage() && f.Disk.AtRest() && len(f.Nodes) == 1
	})
	if l < 0 || d < 0 || len(layout.InRoleOf(plan[l].Nodes[0], plan[d].Nodes)) == 0 {
		return plan
	}

	leader, damaged := plan[l], plan[d].Nodes[0]
	swap := map[harness.NodeID]harness.NodeID{leader.Nodes[0]: damaged, damaged: leader.Nodes[0]}
	for i, f := range plan {
		if promotes(f) && f.Start < leader.Stop && leader.Start < f.Stop {
			plan[i].Nodes = slices.Clone(f.Nodes)
			for j, n := range f.Nodes {
				if other, ok := swap[n]; ok {
					plan[i].Nodes[j] = other
				}
			}
			slices.Sort(plan[i].Nodes)
		}
	}

	third := (leader.Stop - leader.Start) / 3
	plan[d].Start, plan[d].Stop = leader.Start+third, leader.Stop-third
	moved := plan[d]

	// Other damage could stop the node from starting, or would be repaired from the leader.
	return slices.DeleteFunc(plan, func(f harness.Fault) bool { return f.LeavesDamage() && f.ID != moved.ID })
}

const (
	alivePollInterval = 10 * time.Millisecond
	// The second kill of recovery comes after secondKillDelayMin, doubled up to secondKillSteps
	// times.
	secondKillDelayMin = 10 * time.Millisecond
	secondKillSteps    = 8
)

// killWhileStarting starts a dead node, and kills it again without waiting until it serves. The
// delay follows from the fault's planned end, so that a replay has the same.
func killWhileStarting(ctx context.Context, e evidenceRecorder, c harness.Killer, n harness.NodeID, f harness.Fault) {
	starting, stop := context.WithCancel(ctx)
	defer stop()

	ended := make(chan struct{})
	var restart sync.WaitGroup
	restart.Go(func() {
		defer close(ended)
		_ = c.Restart(starting, n) // it is cut short; the next start reports a node that cannot run
	})

	alive := false
	for returned := false; !alive && !returned && ctxtime.Sleep(ctx, alivePollInterval); {
		select {
		case <-ended:
			returned = true
		default:
		}
		alive, _ = c.Alive(ctx, n)
	}

	ctxtime.Sleep(ctx, secondKillDelayMin<<(int64(f.Stop)%secondKillSteps))
	stop()
	restart.Wait()
	if !alive {
		e.markNothingAffected(string(n) + " did not run long enough to be killed again")
	} else if err := c.Kill(ctx, n); err != nil {
		e.addProblem("%s was not killed again: %v", n, err)
	} else {
		e.checkNodeState(phaseDuring, n, "alive after the second kill", false, func() (bool, error) {
			return c.Alive(ctx, n)
		})
	}
}
