package replica

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/invariantkind"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// Audits reports the invariant violations that nodes found in their own state at the end of a run.
// Clients cannot observe these until much later. For example, a wrong hash tree makes a node treat
// different replicas as equal (section 4.7 of the paper). Other examples are a layout that puts
// two replicas on one node, or that has not reached every node.
//
// A record that stays corrupted is also a violation, since other owners should restore it. But if
// faults corrupted the disks of several nodes, every copy of the record may be affected. The
// verdict is then unknown, both for such a record and for a difference between replicas that
// recurs after every repair.
func Audits() harness.Checker { return index.NewKeyChecker("audits", checkAudits) }

// EarlierValuesKept is the invariant that the owners of a key still have the values that were
// written before the run. Like a write at W = 2, such a value survives the loss of only one disk.
const EarlierValuesKept = "earlier-values-kept"

func checkAudits(_ context.Context, x *index.Index) harness.Finding {
	c := x.Collect(invariantkind.TreeDrift, invariantkind.DamagedRecord, invariantkind.ForgottenEvents,
		invariantkind.DuplicateOwner, invariantkind.UnevenShares, invariantkind.OtherLayout,
		invariantkind.ForgottenMember,
		invariantkind.ReturnedMember,
		invariantkind.HintFlood, invariantkind.WastedCalls, invariantkind.NotThrottled, invariantkind.StuckHints,
		invariantkind.HintsDroppedEarly, invariantkind.TreesUnchecked, invariantkind.TombstoneLeft,
		invariantkind.EndlessRepair,
		invariantkind.WrongAnswer, invariantkind.LostCopy, invariantkind.SkippedStep, invariantkind.NeedlessAction)

	nodes := 0
	var doubts []string
	corrupted := corruptedNodes(x.Faults)
	for _, op := range x.Audits {
		if op.Kind == harness.OK {
			nodes++
		} else { // violations found before the audit failed still count
			doubts = append(doubts, fmt.Sprintf("%s was not audited: %s", op.Node, op.Error))
		}
		for _, flaw := range op.Flaws {
			if flaw.Kind == invariantkind.ForgottenEvents && wasRolledBack(x.Faults, op.Node) {
				continue // the node is right
			}
			if flaw.Kind == invariantkind.EndlessRepair && flaw.Count <= repairsAllowed(x.Faults) {
				continue
			}
			if flaw.Invariant == EarlierValuesKept && len(nodesWithLostDisks(x.Faults)) > 1 {
				continue
			}
			if flaw.Kind == invariantkind.ForgottenMember && len(nodesWithLostDisks(x.Faults)) >= len(x.Audits) {
				continue // no disk may be left that knew
			}
			if mayBeBeyondRepair(flaw, op.Node, corrupted) {
				doubts = append(doubts,
					fmt.Sprintf("%s has %s, and faults have damaged bytes of other owners as well", op.Node, flaw.What))
				continue
			}
			if flaw.Kind == invariantkind.EndlessRepair && len(corrupted) > 1 {
				doubts = append(doubts,
					fmt.Sprintf("%s reports %s, and faults have damaged bytes of several owners", op.Node, flaw.What))
				continue
			}

			c.Add(flaw.Kind, -flaw.Count, func() harness.Anomaly {
				return explainFlaw(flaw, op.Node, op.Index, op.Time)
			})
		}
	}

	checkSizes(x, c)

	lines := 0
	for part := range x.Batches() {
		lines += len(part.Times)
	}
	if lines == 0 {
		return finding.Unknown("an empty history")
	}
	if len(x.Audits) == 0 {
		return c.WithCases(nodes).Finding("no node: this store cannot audit itself", nil,
			map[string]float64{"audited": 0})
	}
	return c.WithCases(nodes).Finding(story.Count(nodes, "node", "nodes"), doubts,
		map[string]float64{"audited": float64(nodes)})
}

// explainFlaw describes a violation that the audit of node n has returned, in a line of the history.
func explainFlaw(flaw harness.Flaw, n harness.NodeID, line int, audited time.Duration) harness.Anomaly {
	a := harness.Anomaly{Key: flaw.Key, Invariant: flaw.Invariant, Ops: []int{line}}
	text := fmt.Sprintf("The audit of %s after the run found: %s.", n, flaw.What)
	switch {
	case flaw.Age > 0:
		a.At = audited - flaw.Age
		text = fmt.Sprintf("Invariant %s is violated at %s by %s.", flaw.Invariant, story.Time(a.At), flaw.What)
	case flaw.Invariant != "":
		text = fmt.Sprintf("Invariant %s is violated by %s.", flaw.Invariant, flaw.What)
	case flaw.Kind == invariantkind.WrongAnswer:
		text = fmt.Sprintf("A wrong answer came from %s.", flaw.What)
	case flaw.Kind == invariantkind.LostCopy, flaw.Kind == invariantkind.SkippedStep,
		flaw.Kind == invariantkind.NeedlessAction:
		text = fmt.Sprintf("The monitor saw %s.", flaw.What)
	}

	a.Story = []string{text}
	return a
}

// repairsWithoutLossMax is how often a node may repair the same difference while all disks keep
// their data. Once is normal. It repeats each time a fault keeps one owner from dropping a
// tombstone that the others have dropped.
const repairsWithoutLossMax = 3

// repairsAllowed returns how often a node may repair the same difference. Each fault that takes
// data from a disk can undo one more repair. A loop repeats it in every round of anti-entropy.
func repairsAllowed(faults []timeline.Window) int {
	allowed := repairsWithoutLossMax
	for _, w := range faults {
		switch in := w.Fault.Intervention; {
		case in != nil:
			allowed += len(in.Wipe) + len(in.Restore)
		case w.Fault.Disk != nil && w.Fault.Disk.HarmsFile():
			allowed++
		}
	}
	return allowed
}

// mayBeBeyondRepair reports whether f is a corrupted record on node n whose other copies may be
// corrupted too. corrupted lists the nodes whose disks were corrupted by faults.
func mayBeBeyondRepair(f harness.Flaw, n harness.NodeID, corrupted []harness.NodeID) bool {
	return f.Kind == invariantkind.DamagedRecord && len(corrupted) > 1 && slices.Contains(corrupted, n)
}

// corruptedNodes returns the distinct nodes whose disks a fault has corrupted.
func corruptedNodes(faults timeline.Faults) []harness.NodeID {
	return faults.Where(func(w timeline.Window) bool { return w.Fault.Disk != nil && w.Fault.Disk.Damages() }).Nodes()
}

// nodesWithLostDisks returns the distinct nodes from whose disks a fault has taken data.
func nodesWithLostDisks(faults []timeline.Window) (nodes []harness.NodeID) {
	for _, w := range faults {
		switch in := w.Fault.Intervention; {
		case in != nil:
			nodes = append(nodes, in.Wipe...)
			for _, r := range in.Restore {
				if r.Node != w.Fault.Spare {
					nodes = append(nodes, r.Node)
				}
			}
		case w.Fault.DiskLoss() != harness.NoDiskLoss:
			nodes = append(nodes, w.Fault.Nodes...)
		}
	}

	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// wasRolledBack reports whether a fault has put a node on an old copy of its data directory.
func wasRolledBack(faults []timeline.Window, n harness.NodeID) bool {
	return slices.ContainsFunc(faults, func(w timeline.Window) bool {
		return w.Fault.Disk != nil && w.Fault.Disk.Old && slices.Contains(w.Fault.Nodes, n)
	})
}
