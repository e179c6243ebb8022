package property

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
)

// TooFewZones is a key whose replicas are in fewer zones than the store claims.
const TooFewZones = "too-few-zones"

// checkZoneSpread checks that a key is spread over enough zones after the load. Both the key's
// copies and its owners, if the store names them, must be. It never requires more zones than the
// cluster's members are in.
func (c *replicasCheck) checkZoneSpread(k *sampledKey, p keyPlacement, settled bool) {
	zones, claimed := c.terms.Zones, c.terms.Replication
	members := slices.Sorted(maps.Keys(k.readsAfterLoad))
	need := min(claimed.Zones, len(zones.Among(members)))
	if need < 2 {
		return
	}

	c.spread.Name = zoneSpreadClaimName(need)
	var held []*operation
	unread := false
	for _, n := range members {
		if read := k.readsAfterLoad[n]; read.outcome != harness.OK {
			unread = true
		} else if !isEmptyCopy(read) {
			held = append(held, read)
		}
	}

	nodes, evidence, what := nodesOf(held), held, "has its copies on"
	misowned := p.owners != nil && len(zones.Among(p.owners)) < need
	if misowned {
		nodes, evidence, what = p.owners, k.ownerLists[len(k.ownerLists)-1:], "is owned by"
	}

	complete := !c.mayHaveLeftoverCopies() && !unread && len(held) == claimed.N
	in := zones.Among(nodes)
	switch {
	case len(nodes) == 0 && (len(k.deletes) > 0 || len(k.acked) == 0):
	case p.owners == nil && !complete:
		c.spread.Exempt(exemption.UnknownOwners)
	case len(in) >= need:
		c.spread.Pass()
	case !misowned && (!complete || p.exemption != ""):
		c.spread.Exempt(exemption.MissingCopy)
	case !settled || slices.ContainsFunc(members, c.states.IsDamaged):
		c.spread.Exempt(exemption.Unconverged)
	default:
		c.spread.Violate()
		c.report(k, TooFewZones, len(k.ops), func() harness.Anomaly {
			return harness.Anomaly{
				Key: k.name,
				Ops: lineIndices(evidence...),
				Story: []string{
					fmt.Sprintf("After the load, key %s %s %s, which are in %s: %s.", k.name, what,
						story.Nodes(nodes), story.Count(len(in), "zone", "zones"), strings.Join(in, ", ")),
					fmt.Sprintf("The store claims %d zones. Check that it has the same zones as the run.",
						claimed.Zones),
				},
			}
		})
	}
}

func zoneSpreadClaimName(zones int) string { return fmt.Sprintf("replicas in %d zones", zones) }

// checkZoneQuorums checks that a write had enough copies in each zone when it was acknowledged. If
// not, it returns the requirement that the write has violated, as in "2 in zone a".
func (c *replicasCheck) checkZoneQuorums(k *sampledKey, w *operation, q quorumEvidence) (violated string) {
	zones, claimed := c.terms.Zones, c.terms.Replication.WPerZone
	if claimed == 0 || len(zones) == 0 {
		return ""
	}
	if c.changesMembers() || q.maxOwnerHolders > len(q.holders) { // the size of a zone is not known
		c.writtenInZones.Exempt(exemption.ChangedMembers)
		return ""
	}

	// A node that does not own the key has no copy, so it looks as if it had applied every delete.
	// A delete can therefore be confirmed only if the owners are known.
	confirmed := q.owners != nil || !w.isDelete()
	for _, zone := range zones.Among(c.nodes) {
		need := min(claimed, len(zones.In(zone, c.nodes)))
		confirmed = confirmed && len(zones.In(zone, q.confirmed)) >= claimed
		if need < claimed {
			q.exemption = exemption.TooFewNodes
		}
		if holders := zones.In(zone, q.holders); len(holders) < need {
			c.writtenInZones.Violate()
			return fmt.Sprintf("%d in zone %s", claimed, zone)
		}
	}

	switch {
	case !k.sampledSoonAfter(w):
	case confirmed:
		c.writtenInZones.Pass()
	default:
		c.writtenInZones.Exempt(q.exemption)
	}
	return ""
}
