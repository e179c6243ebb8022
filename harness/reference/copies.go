package reference

import (
	"context"

	"cartwheel/harness"
)

// ReadCopy returns node n's own copy of a plain key, without hints, and the owners as that node
// sees them. Unlike [Target.ReadReplica], it works on any node and at any time.
func (t *Target) ReadCopy(
	ctx context.Context, c harness.Cluster, n harness.NodeID, key string,
) (harness.Reading, error) {
	r, err := readReplica(ctx, c, n, key)
	return harness.Reading{Siblings: toHarnessSiblings(r.Siblings), Owners: machinesOfNodes(r.Owners)}, err
}
