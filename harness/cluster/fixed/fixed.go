package fixed

import (
	"context"
	"maps"
	"slices"

	"cartwheel/harness"
)

// A Cluster is a fixed set of nodes with known addresses.
type Cluster struct{ at map[harness.NodeID]string }

// New returns a cluster of nodes at HOST:PORT.
func New(at map[harness.NodeID]string) *Cluster { return &Cluster{maps.Clone(at)} }

// World returns "elsewhere".
func (*Cluster) World() string { return harness.FixedBackend }

// Nodes returns the nodes, sorted by name.
func (c *Cluster) Nodes() []harness.NodeID { return slices.Sorted(maps.Keys(c.at)) }

// Address returns the node's HOST:PORT.
func (c *Cluster) Address(n harness.NodeID) string { return c.at[n] }

// Start does nothing, because the nodes are already running.
func (*Cluster) Start(context.Context) error { return nil }

// Stop does nothing, and leaves the nodes running.
func (*Cluster) Stop(context.Context) error { return nil }
