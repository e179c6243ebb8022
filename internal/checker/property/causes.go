package property

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// faultsMax is how many faults an explanation describes.
const faultsMax = 3

// addFaults adds the faults that may have caused the loss of w to an anomaly. They need not
// overlap an operation, since a power loss happens after the acknowledgement. So it lists the
// faults between the write and the read from which on w was always missing.
func (f FinalState) addFaults(a *harness.Anomaly, k *key, w *operation, faults []timeline.Window) {
	if len(faults) == 0 {
		return
	}
	missed := timeline.Forever
	for _, r := range slices.Backward(k.ops) {
		if r.isWrite() || r.inv.Time < w.end {
			continue
		}
		if slices.Contains(f.missing(k, r), w) || w.isDelete() && len(r.shown) > 0 {
			missed = r.end
		} else if r.inv.Process >= 0 {
			break
		}
	}
	var told []string
	for _, v := range faults {
		if v.Begun <= missed && w.inv.Time <= v.To {
			a.Faults, told = append(a.Faults, v.Fault.ID), append(told, v.String())
		}
	}
	if len(told) > faultsMax {
		told = append(told[:faultsMax], fmt.Sprintf("and %d more", len(told)-faultsMax))
	}
	if len(told) > 0 && missed < timeline.Forever {
		a.Story = append(a.Story, fmt.Sprintf(
			"Faults between the %s and the first read that missed it, at %s: %s.", w.inv.F,
			story.Time(missed), strings.Join(told, "; ")))
	}
}

// A clockError is a bound on how far a node's clock was ahead during an operation.
type clockError struct {
	offset time.Duration // negative: behind
	node   harness.NodeID
	fault  string
	exact  bool // the offset was constant during the operation
}

// clockErrors returns the least and the greatest error of a node's clock during an operation.
func clockErrors(o *operation, n harness.NodeID, faults []timeline.Window) (low, high clockError) {
	var all []clockError
	steady := false // skewed during all of the operation
	for _, v := range faults {
		skew := v.Fault.Skew
		overlaps := v.Begun <= o.end && o.inv.Time <= v.To
		if skew == nil || !overlaps || !slices.Contains(v.Fault.Nodes, n) {
			continue
		}
		steady = steady || skew.Strobe == 0 && v.From <= o.inv.Time && o.end <= v.HeldTill
		on := harness.Skew{Offset: skew.Offset, Drift: skew.Drift}
		all = append(all, clockError{on.At(max(0, o.inv.Time-v.From)), n, v.Fault.ID, false},
			clockError{on.At(min(o.end, v.To) - v.Begun), n, v.Fault.ID, false})
	}
	if !steady {
		all = append(all, clockError{})
	}
	slices.SortFunc(all, func(a, b clockError) int { return int(a.offset - b.offset) })
	low, high = all[0], all[len(all)-1]
	low.exact = low.offset == high.offset
	high.exact = low.exact
	return low, high
}

// skewCause returns an explanation if clock skew may have given an earlier write a later timestamp
// than the lost one, and otherwise "". Timestamps usually come from the node that receives the
// request. Other nodes' clocks are considered only if no other kind of fault was active after the
// lost write began.
func skewCause(earlier, lost *operation, faults []timeline.Window) string {
	if earlier == nil || earlier.end >= lost.inv.Time {
		return ""
	}
	pairs := [][2]harness.NodeID{{earlier.inv.Node, lost.inv.Node}}
	if !slices.ContainsFunc(faults, func(v timeline.Window) bool {
		return v.Fault.Skew == nil && v.To >= lost.inv.Time
	}) {
		for _, v := range faults {
			for _, n := range v.Fault.Nodes {
				pairs = append(pairs, [2]harness.NodeID{n, n}, [2]harness.NodeID{n, lost.inv.Node},
					[2]harness.NodeID{earlier.inv.Node, n})
			}
		}
	}
	gap := lost.inv.Time - earlier.end
	for _, p := range pairs {
		_, first := clockErrors(earlier, p[0], faults)
		second, _ := clockErrors(lost, p[1], faults)
		if first.offset-second.offset >= gap {
			errs := slices.Concat(first.during("first"), second.during("second"))
			return fmt.Sprintf("Probable cause: clock skew. %s ended %.3f s before %s began, "+
				"but %s. A last-write-wins store then keeps the earlier write.",
				story.Subject(*earlier.inv), gap.Seconds(), story.Op(*lost.inv),
				strings.Join(errs, ", and "))
		}
	}
	return ""
}

func (e clockError) during(which string) []string {
	if e.offset == 0 {
		return nil
	}
	way := "ahead"
	if e.offset < 0 {
		way = "behind"
	}
	was := "was"
	if !e.exact {
		was = "may have been as much as"
	}
	return []string{fmt.Sprintf("during the %s the clock of %s %s %s %s (%s)", which, e.node, was,
		seconds(e.offset.Abs()), way, e.fault)}
}
