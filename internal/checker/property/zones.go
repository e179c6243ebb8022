package property

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/timeline"
	"cartwheel/internal/checker/calls"
)

// NoZones is why a claim about zones is not checked in a run without them.
const NoZones = "the nodes have no zones: pass --zones"

// InEachZone applies a checker of stale reads to what each zone has acknowledged and read, which is
// [NoStaleReadsInZone]. Dropping the writes of other zones would make their values phantoms and the
// effect of their deletes stale. So they become indeterminate: they may arrive at any time.
func InEachZone(zones harness.Zones, recency harness.Checker) harness.Checker {
	return finding.NewChecker("zone-recency", func(ctx context.Context, h []harness.Op,
	) harness.Finding {
		all := harness.Finding{Verdict: harness.Valid, Unchecked: true}
		var summaries []string
		for _, zone := range zones.Among(timeline.NodesOf(h)) {
			f := recency.Check(ctx, seenFrom(zone, zones, h))
			f.Summary = fmt.Sprintf("in zone %s, %s", zone, f.Summary)
			for i := range f.Claims {
				f.Claims[i].Name = string(NoStaleReadsInZone)
			}
			for i, a := range f.Anomalies {
				f.Anomalies[i].Story = append(a.Story, fmt.Sprintf("Both went through zone %s.", zone))
			}
			switch {
			case f.Verdict == harness.Invalid:
				return f
			case f.Verdict != harness.Valid:
				all.Verdict = f.Verdict
			case !f.Unchecked:
				all.Unchecked = false
			}
			if f.Claims != nil && (all.Claims == nil || f.Claims[0].Outcome == harness.ClaimHeld) {
				all.Claims = f.Claims
			}
			summaries = append(summaries, f.Summary)
		}
		all.Summary = strings.Join(summaries, "; ")
		return all
	})
}

// seenFrom returns a history in which only the operations of one zone have succeeded.
func seenFrom(zone string, zones harness.Zones, h []harness.Op) []harness.Op {
	h = slices.Clone(h)
	for _, c := range calls.Of(h) {
		switch {
		case c.Done.Kind != harness.OK || c.Inv.Fault != nil || zones.Of(c.Inv.Node) == zone:
		case c.Inv.Changes():
			c.Done.Kind = harness.Info
		default:
			c.Done.Kind = harness.Fail
		}
	}
	return h
}
