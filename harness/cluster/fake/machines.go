package fake

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
)

// Add implements [harness.Resizer].
func (c *Cluster) Add(_ context.Context, n harness.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !c.running:
		return ErrStopped
	case slices.Contains(c.nodes, n), slices.Contains(c.spares, n):
		return fmt.Errorf("fake: add %s: the name is taken", n)
	}
	c.spares = append(c.spares, n)
	return nil
}

// Remove implements [harness.Resizer].
func (c *Cluster) Remove(_ context.Context, n harness.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.Contains(c.nodes, n) {
		return fmt.Errorf("fake: remove %s: it is one of the initial nodes", n)
	}
	c.spares = slices.DeleteFunc(c.spares, func(s harness.NodeID) bool { return s == n })
	delete(c.dead, n)
	return nil
}

// Spares implements [harness.Resizer].
func (c *Cluster) Spares() []harness.NodeID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.spares)
}

// Wipe implements [harness.Resizer].
func (c *Cluster) Wipe(_ context.Context, n harness.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.hasNode(n) {
		return fmt.Errorf("fake: wipe %s: there is no such node", n)
	}
	if !c.dead[n] {
		return fmt.Errorf("fake: wipe %s: it lives", n)
	}
	c.wiped[n] = true
	return nil
}

// takeWipedFlag reports whether a node's disk was wiped since the last call.
func (c *Cluster) takeWipedFlag(n harness.NodeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.wiped[n]
	delete(c.wiped, n)
	return was
}

// Keep implements [harness.Rewinder].
func (c *Cluster) Keep(_ context.Context, n harness.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.snapshots[n] = true
	return nil
}

// Rewind implements [harness.Rewinder].
func (c *Cluster) Rewind(_ context.Context, n harness.NodeID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.dead[n] || !c.snapshots[n] {
		return fmt.Errorf("fake: rewind %s: it lives, or no image was kept", n)
	}
	c.rewound = append(c.rewound, n)
	return nil
}

// Rewound lists the nodes whose disk snapshot was restored.
func (c *Cluster) Rewound() []harness.NodeID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.rewound)
}
