package nemesis

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/grudge"
	"cartwheel/nemesis/schedule"
)

// zoneFaultName is the name of the faults that take all nodes of one zone.
const zoneFaultName = "zone"

// zoneFaultMaker returns such a fault. It has no nodes until [zonePlanner.assignZoneNodes] chooses
// them.
func zoneFaultMaker() schedule.Maker {
	return asOptIn("all nodes of one zone", nodeSelector{2, targetNone.count}.faultMaker(zoneFaultName, nil))
}

// zonePlanner is the part of a nemesis that knows the zones of the nodes.
type zonePlanner struct{ zones harness.Zones }

// SetTarget asks the target for the zones of its nodes.
func (z *zonePlanner) SetTarget(t harness.Target) { z.zones = optional.TraitsOf(t).Zones }

// checkZones returns an error if the names ask for a zone, and no other zone would remain.
func (z *zonePlanner) checkZones(kind string, names []string, c harness.Cluster) error {
	if slices.Contains(names, zoneFaultName) && len(z.zones.Among(c.Nodes())) < 2 {
		return fmt.Errorf("nemesis %s=%s: needs the nodes of a third-party store in two zones or "+
			"more: pass --zones, or state zones in the target file", kind, zoneFaultName)
	}
	return nil
}

// assignZoneNodes gives the zone faults of a plan their nodes. They take each zone before they
// repeat any.
func (z *zonePlanner) assignZoneNodes(r *rand.Rand, nodes []harness.NodeID, plan []harness.Fault) []harness.Fault {
	zones := z.zones.Among(nodes)
	var left []int
	for i, f := range plan {
		if f.Name != zoneFaultName || len(zones) == 0 {
			continue
		}
		if len(left) == 0 {
			left = r.Perm(len(zones))
		}
		plan[i].Nodes = z.zones.In(zones[left[0]], nodes)
		left = left[1:]
		if f.Kind == PartitionKind {
			plan[i].Links = grudge.LinksAcross(nodes, plan[i].Nodes)
		}
	}
	return plan
}
