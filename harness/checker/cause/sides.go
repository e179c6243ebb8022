package cause

import (
	"slices"

	"cartwheel/harness"
)

// Sides are two sets of nodes between which a partition blocks all links, and no others.
type Sides struct {
	From, To []harness.NodeID
	OneWay   bool // the links back are open
}

// SidesOf returns the sides of a partition, and false if its links have any other form.
func SidesOf(ls []harness.Link) (Sides, bool) {
	have := make(map[harness.Link]bool, len(ls))
	out := make(map[harness.NodeID][]harness.NodeID)
	var froms []harness.NodeID
	for _, l := range ls {
		if have[l] {
			continue
		}
		have[l] = true
		if out[l.From] == nil {
			froms = append(froms, l.From)
		}
		out[l.From] = append(out[l.From], l.To)
	}

	if len(froms) == 0 {
		return Sides{}, false
	}

	right := out[froms[0]]
	var left []harness.NodeID
	for _, n := range froms {
		if !slices.Contains(right, n) {
			left = append(left, n)
		}
	}

	there, back := 0, 0
	for _, l := range left {
		for _, r := range right {
			if have[harness.Link{From: l, To: r}] {
				there++
			}
			if have[harness.Link{From: r, To: l}] {
				back++
			}
		}
	}

	all := len(left) * len(right)
	return Sides{left, right, back == 0}, there == all && (back == 0 || back == all) && len(have) == there+back
}
