package replica

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// Audits reports what nodes found wrong with themselves at the end of a run, which no answer to a
// client shows. With a wrong hash tree a node takes replicas that differ for equal (section 4.7
// of the paper), and a promise breaks only much later. The same goes for a layout that puts two
// replicas on one node, or that some nodes do not know.
//
// A record that stays damaged is a flaw as well, since other owners should restore it. But if
// faults have damaged the bytes of several nodes, all copies of the record may have been among
// them. Then the verdict is unknown, also for a difference between copies that comes back however
// often it is repaired.
func Audits() harness.Checker { return index.NewChecker("audits", audits) }

func audits(_ context.Context, x *index.Index) harness.Finding {
	c := x.Collect(harness.TreeDrift, harness.DamagedRecord, harness.Amnesia,
		harness.TwiceOwner, harness.UnevenShares, harness.OtherLayout, harness.ForgottenMember,
		harness.ReturnedMember,
		harness.HintFlood, harness.WastedCalls, harness.Starved, harness.StuckHints,
		harness.AstrayHints, harness.Unchecked, harness.TombstoneLeft, harness.EndlessRepair,
		harness.WrongAnswer, harness.LostCopy, harness.Neglected, harness.Needless)
	nodes := 0
	var doubts []string
	bad := damagers(x.Faults)
	for _, op := range x.Audits {
		if op.Kind == harness.OK {
			nodes++
		} else { // what it found until then is true nevertheless
			doubts = append(doubts, fmt.Sprintf("%s was not audited: %s", op.Node, op.Error))
		}
		for _, flaw := range op.Flaws {
			if mayBeBeyondRepair(flaw, op.Node, bad) {
				doubts = append(doubts,
					fmt.Sprintf("%s has %s, and faults have damaged bytes of other owners as well",
						op.Node, flaw.What))
				continue
			}
			if flaw.Kind == harness.EndlessRepair && len(bad) > 1 {
				doubts = append(doubts,
					fmt.Sprintf("%s has met %s, and faults have damaged bytes of several owners",
						op.Node, flaw.What))
				continue
			}
			c.Add(flaw.Kind, -flaw.Count, func() harness.Anomaly {
				text := fmt.Sprintf("After the run %s found in itself: %s.", op.Node, flaw.What)
				switch flaw.Kind {
				case harness.LostCopy, harness.Neglected, harness.Needless:
					text = fmt.Sprintf("The monitor saw %s.", flaw.What)
				case harness.WrongAnswer:
					text = fmt.Sprintf("A wrong answer came from %s.", flaw.What)
				}
				if flaw.Invariant != "" {
					text = fmt.Sprintf("Invariant %s is violated by %s.", flaw.Invariant, flaw.What)
				}
				return harness.Anomaly{Ops: []int{op.Index}, Story: []string{text}}
			})
		}
	}
	if len(x.Times) == 0 {
		return finding.Unknown("an empty history")
	}
	if len(x.Audits) == 0 {
		return c.Finding("no node: this store cannot audit itself", nil,
			map[string]float64{"audited": 0})
	}
	return c.Finding(story.Count(nodes, "node", "nodes"), doubts,
		map[string]float64{"audited": float64(nodes)})
}

// mayBeBeyondRepair reports whether a node's flaw is a damaged record whose other copies may be
// damaged, too. bad are the nodes whose bytes faults have damaged.
func mayBeBeyondRepair(f harness.Flaw, n harness.NodeID, bad []harness.NodeID) bool {
	return f.Kind == harness.DamagedRecord && len(bad) > 1 && slices.Contains(bad, n)
}

// damagers lists the nodes whose bytes a fault has damaged, each once.
func damagers(faults []timeline.Window) (out []harness.NodeID) {
	for _, w := range faults {
		for _, n := range w.Fault.Nodes {
			if w.Fault.Disk != nil && w.Fault.Disk.Damages() && !slices.Contains(out, n) {
				out = append(out, n)
			}
		}
	}
	return out
}
