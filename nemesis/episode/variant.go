package episode

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/nemesis"
)

// A variant is one element of the product.
type variant struct {
	first   firstFault
	second  secondKind
	nodes   group // of the second fault
	isAfter bool  // the second fault comes right after the end of the first, and not within it
	isQuiet bool  // no request follows the second fault, so none can repair what it has done
}

// possibleVariants returns the product, in the order of the table.
func possibleVariants() (all []variant) {
	for _, second := range secondKinds {
		sides := second.sides
		if sides == nil {
			sides = []group{noNodes}
		}

		for _, first := range firstFaults {
			for _, nodes := range sides {
				for _, isAfter := range []bool{false, true} {
					all = append(all,
						variant{first, second, nodes, isAfter, true}, variant{first, second, nodes, isAfter, false})
				}
			}
		}
	}
	return slices.DeleteFunc(all, func(v variant) bool { return !v.isPossible() })
}

func (v variant) isPossible() bool {
	switch first, second := v.first, v.second; {
	case second.name == "":
		return first.kind != "" && !v.isAfter
	case first.isBrief:
		return false
	case second.follows != nil:
		return v.isAfter && second.follows(first)
	case first.kind == "":
		return !v.isAfter && second.alsoFirst == "" && v.nodes.overlapsSide()
	case first.changesMembers():
		return v.suitsChange()
	case first.kind == nemesis.OperatorKind && second.changesMembers():
		return v.isAfter || !v.nodes.overlapsSide() // a hook's undo needs its node
	case first.kind == second.alsoFirst: // "returns" and "moves" repeat a fault, and hooks take turns
		return first.separates() && !v.isAfter && !v.nodes.overlapsSide()
	case first.stopsSide() && !v.isAfter && v.nodes.overlapsSide():
		return first.kind == nemesis.KillKind && second.hitsDead
	}
	return true
}

// suitsChange reports whether the second fault is possible if the first is a change of members.
func (v variant) suitsChange() bool {
	switch first, second := v.first, v.second; {
	case second.needsStableMembers() && (!v.isAfter || v.nodes.overlapsSide()):
		return false
	case first.name == replaceName:
		return !second.losesDisk // the replacement has lost one already
	case first.name == leaveName && second.changesMembers():
		return second.name == joinName // the cluster may have its smallest size now
	case first.name == leaveName:
		return !v.isAfter || !v.nodes.overlapsSide()
	}
	return true
}

// secondName returns a name such as "restart-side".
func (v variant) secondName() string {
	isClock := strings.HasPrefix(v.second.name, nemesis.ClockKind)
	if v.nodes == noNodes || v.nodes == oneNode && isClock { // stored runs have these names
		return v.second.name
	}
	return v.second.name + "-" + v.nodes.sideName()
}

// name returns a name such as "partition.then-restart-side.quiet".
func (v variant) name() string {
	parts := []string{v.first.name, v.secondName()}
	if v.isAfter && v.second.follows == nil {
		parts[1] = "then-" + parts[1]
	}
	if v.isQuiet {
		parts = append(parts, "quiet")
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ".")
}

func (v variant) sentence() string {
	second := v.secondClause()
	text := cmp.Or(v.first.begin, second)
	switch {
	case v.first.kind == "" || second == "":
	case v.isAfter:
		text += "; after " + v.first.end + ", " + second
	case v.first.kind == nemesis.KillKind && v.nodes.overlapsSide():
		text += "; " + second
	default:
		text += "; before " + v.first.end + ", " + second
	}

	if v.isQuiet {
		text += "; no requests follow"
	}
	return text
}

func (v variant) secondClause() string {
	switch v.nodes {
	case noNodes:
		return v.second.singular
	case rest:
		return "the other nodes " + v.second.plural
	case allNodes:
		return "all nodes " + v.second.plural
	case otherNode:
		return "another node " + v.second.singular
	}

	whole, one := "that node", "that node"
	switch {
	case v.first.kind == "":
		whole, one = "a minority", "one node"
	case v.first.side == minority:
		whole, one = "the minority", "a node of the minority"
	case v.first.addsNode():
		whole, one = "the new node", "the new node"
	}
	if v.nodes == oneNode {
		return one + " " + v.second.singular
	}
	return whole + " " + v.second.singular
}
