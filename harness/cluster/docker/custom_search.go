package docker

import (
	"context"
	"io"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/harness/runner/monitor"
)

var _ optional.PointCounter = (*thirdPartyCluster)(nil)

// FollowLog copies the lines that a node logs from now on, until its container or ctx ends.
func (c *thirdPartyCluster) FollowLog(ctx context.Context, n harness.NodeID, w io.Writer) error {
	r, p, err := c.cluster.pod(n)
	if err == nil {
		err = copyTimestampedLogs(ctx, r.cli, p.storeContainer(),
			container.LogsOptions{Follow: true, Tail: "0"}, monitor.StripTimestamps(w))
	}
	return wrapError(err, "follow the log of %s", n)
}

// TriedBefore is [Cluster.TriedBefore].
func (c *thirdPartyCluster) TriedBefore(counts map[string]int) { c.cluster.TriedBefore(counts) }
