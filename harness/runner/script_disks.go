package runner

import (
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// describeExcessDiskLoss says so if the script has destroyed data on more nodes than the store
// claims to survive. Random faults never do that.
func (d *Driver) describeExcessDiskLoss() string {
	var lost []harness.NodeID
	for _, f := range d.faults {
		if f.Disk != nil && f.DiskLoss() != harness.NoDiskLoss {
			lost = append(lost, f.Nodes...)
		}
	}
	lost = slices.Compact(slices.Sorted(slices.Values(lost)))

	survived, source := d.Plan().Store.ReplicasOrDefault()-1, "all replicas of a key but one"
	if c, ok := d.load.opts.Cluster.(interface{ DamagedNodes() int }); ok && d.Plan().ThirdParty() {
		survived, source = c.DamagedNodes(), "damage.nodes in the target file"
	}
	if len(lost) <= survived {
		return ""
	}
	return fmt.Sprintf("the script has destroyed data on the disks of %s, but the store claims to survive that on "+
		"only %s (%s)", story.Nodes(lost), story.Count(survived, "node", "nodes"), source)
}
