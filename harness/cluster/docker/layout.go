package docker

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/optional"
)

var (
	_ harness.LayoutDescriber    = (*Cluster)(nil)
	_ optional.ConcurrentStarter = (*Cluster)(nil)
	_ optional.ConcurrentStarter = (*thirdPartyCluster)(nil)
	_ optional.PortChecker       = (*Cluster)(nil)
)

// Layout returns the roles of the nodes, if they differ.
func (c *Cluster) Layout() harness.Layout { return c.layout }

// StartsInAnyOrder reports whether the nodes may be restarted concurrently. That is not so if they
// have roles, or if one may depend on another.
func (c *Cluster) StartsInAnyOrder() bool {
	return len(c.layout.Roles) == 0 && !c.opts.Project.mayOrderNodes()
}

// StartsInAnyOrder is [Cluster.StartsInAnyOrder].
func (c *thirdPartyCluster) StartsInAnyOrder() bool { return c.cluster.StartsInAnyOrder() }

// CheckListening returns nil if a node has opened its port. That is how a node that serves no
// clients shows that it has started.
func (c *Cluster) CheckListening(ctx context.Context, n harness.NodeID) error {
	r, p, err := c.pod(n)
	if err != nil {
		return err
	}
	if err := checkStillRunning(ctx, r.cli, p.storeContainer()); err != nil {
		return err
	}

	open, err := listOpenPorts(ctx, p.Inspector)
	if err == nil && !slices.Contains(open, p.port()) {
		err = fmt.Errorf("it does not listen on port %d", p.port())
	}
	return err
}

// largestDataRoleSize returns the size of the largest role that holds data, or of a cluster without
// roles.
func (c *Cluster) largestDataRoleSize() (count int) {
	if len(c.layout.Roles) == 0 {
		return len(c.nodes)
	}

	for _, role := range c.layout.DataRoles() {
		count = max(count, len(role.Nodes))
	}
	return count
}
