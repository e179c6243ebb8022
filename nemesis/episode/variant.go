package episode

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/nemesis"
)

// A variant is one combination of the rows in table.go.
type variant struct {
	first       firstFault
	second      secondFault
	isAfterHeal bool // the second fault comes right after the first, and not within it
	isQuiet     bool // no request follows the second fault, so none can repair what it has done
}

// variantsOf returns the combinations of a second fault, the likeliest first.
func variantsOf(second secondFault) (all []variant) {
	for _, first := range firstFaults {
		for _, isAfterHeal := range []bool{false, true} {
			for _, isQuiet := range []bool{false, true} {
				if v := (variant{first, second, isAfterHeal, isQuiet}); v.isPossible() {
					all = append(all, v)
				}
			}
		}
	}

	slices.SortStableFunc(all, func(a, b variant) int { return a.distanceFromLikeliest() - b.distanceFromLikeliest() })
	return all
}

func (v variant) isPossible() bool {
	switch first, second := v.first, v.second; {
	case second.name == "":
		return first.kind != "" && !v.isAfterHeal
	case first.isBrief:
		return false
	case first.kind == "":
		return !v.isAfterHeal && !second.followsHeal && second.nodes.overlapsSide()
	case v.isAfterHeal:
		return true
	case second.followsHeal:
		return false
	case first.kind == nemesis.PartitionKind || !second.nodes.overlapsSide():
		return true
	}
	return v.first.kind == nemesis.KillKind && v.second.startsKilled // the side does not run
}

// distanceFromLikeliest is 0 for the likeliest combination of a second fault, and grows with each
// difference from it.
func (v variant) distanceFromLikeliest() (distance int) {
	if v.first.name != v.second.likeliestFirst {
		distance += 2 + slices.IndexFunc(firstFaults, func(f firstFault) bool { return f == v.first })
	}
	if v.isAfterHeal && !v.second.followsHeal {
		distance++
	}
	if v.isQuiet != v.second.isQuietFirst {
		distance += 3
	}
	return distance
}

// name returns a name such as "partition.then-restart-side.quiet".
func (v variant) name() string {
	parts := []string{v.first.name, v.second.name}
	if v.isAfterHeal && !v.second.followsHeal {
		parts[1] = "then-" + v.second.name
	}
	if v.isQuiet {
		parts = append(parts, "quiet")
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ".")
}

func (v variant) sentence() string {
	sideNoun, nodeNoun := "that node", "that node"
	if v.first.kind == "" {
		sideNoun, nodeNoun = "a minority", "one node"
	} else if v.first.side == minority {
		sideNoun, nodeNoun = "the minority", "a node of the minority"
	}
	second := strings.NewReplacer("SIDE", sideNoun, "NODE", nodeNoun).Replace(v.second.text)

	text := cmp.Or(v.first.begin, second)
	switch {
	case v.first.kind == "" || second == "":
	case v.isAfterHeal:
		text += "; after " + v.first.end + ", " + second
	case v.first.kind == nemesis.KillKind && v.second.startsKilled:
		text += "; " + second
	default:
		text += "; before " + v.first.end + ", " + second
	}

	if v.isQuiet {
		text += "; no requests follow"
	}
	return text
}
