package property

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

// ZoneRecencyName is the name of the checker that [InEachZone] returns.
const ZoneRecencyName = "zone-recency"

// InEachZone applies a checker of stale reads to what each zone has acknowledged and read, which is
// [NoStaleReadsInZone]. The claim holds only if it was checked in every zone.
func InEachZone(terms harness.Terms, recency harness.Checker) harness.Checker {
	return batch.NewChecker(ZoneRecencyName, func(ctx context.Context, h *batch.History) harness.Finding {
		all := harness.Finding{Verdict: harness.Valid}
		var summaries, unchecked []string
		var exempt map[string]int // of the zones whose reads were skipped after the loss of a disk
		for _, zone := range terms.Zones.Among(timeline.NodesOf(h.Outline())) {
			ofZone := h.Map(func(lines []harness.Op) []harness.Op { return historySeenFromZone(zone, terms, lines) })
			f := batch.Check(ctx, recency, ofZone)
			f.Summary = fmt.Sprintf("in zone %s, %s", zone, f.Summary)
			for i, a := range f.Anomalies {
				f.Anomalies[i].Story = append(a.Story,
					fmt.Sprintf("The read and the write that it missed both went through zone %s.", zone))
			}

			switch {
			case f.Verdict == harness.Invalid:
				return f
			case f.Claims != nil && f.Claims[0].Outcome != harness.ClaimHeld:
				unchecked = append(unchecked, "in zone "+zone+", "+f.Claims[0].Detail)
				exempt = claim.SumOfExemptions(exempt, f.Claims[0].Exempt)
			case f.Unchecked:
				unchecked = append(unchecked,
					"in zone "+zone+", no read followed a write that the zone had acknowledged")
			}

			all.Verdict, all.Checked = harness.Worst(all.Verdict, f.Verdict), all.Checked+f.Checked
			summaries = append(summaries, f.Summary)
		}

		all.Summary, all.Unchecked = strings.Join(summaries, "; "), len(unchecked) > 0
		if all.Unchecked { // with enough cases this is no doubt, because a zone may rightly be read-only
			result := claim.NotChecked(string(NoStaleReadsInZone), strings.Join(unchecked, "; "))
			result.Checked, result.Exempt = all.Checked, exempt
			all.Claims = []harness.ClaimResult{result}
		}
		return all
	})
}

// otherZoneAction is the action with which [historySeenFromZone] marks a write that no read has to
// show.
const otherZoneAction = "other-zone"

// historySeenFromZone returns a history in which only the reads of one zone have succeeded, and
// only the writes of that zone must be visible to these reads. The writes of other zones may arrive
// at any time, or never.
//
// A put or delete of another zone keeps its completion time, because it cannot replace a write that
// began later. Under last-write-wins it can replace such a write, so there it becomes
// indeterminate, as adds do.
func historySeenFromZone(zone string, terms harness.Terms, h []harness.Op) []harness.Op {
	h = slices.Clone(h)
	for _, c := range calls.FromHistory(h) {
		switch {
		case c.Done.Kind != harness.OK || c.Inv.Fault != nil || terms.Zones.Of(c.Inv.Node) == zone:
		case c.Inv.IsWrite() && !AllowsAnyWinner(terms, Register):
			c.Inv.Action = otherZoneAction
		case c.Inv.Changes():
			c.Done.Kind = harness.Info
		default:
			c.Done.Kind = harness.Fail
		}
	}
	return h
}
