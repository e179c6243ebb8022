package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/trace"
	"cartwheel/harness/reference/sim/wire"
)

// Add creates a machine and starts its node, which gets seed nodes instead of a member list.
func (c *Cluster) Add(ctx context.Context, n harness.NodeID) error {
	defer c.lockLifecycle()()

	c.mu.Lock()
	err := ctx.Err()
	switch {
	case err != nil:
	case n == "":
		err = errors.New("want a name")
	case c.net == nil:
		err = ErrStopped
	case c.hasMachine(n):
		err = errors.New("a node with that name exists")
	}
	if err != nil {
		c.mu.Unlock()
		return fmt.Errorf("add machine %q: %w", n, err)
	}

	v := newMachine(c, n)
	v.spare = true
	c.nodes[n] = v
	c.added = append(c.added, n)
	c.mu.Unlock()

	if err := v.start(ctx); err != nil {
		c.removeMachine(n)
		return fmt.Errorf("add %s: %w", n, err)
	}

	// The node calls its seeds at this instant, so a kill must come at a later one.
	time.Sleep(time.Nanosecond)
	return nil
}

// Remove kills an added machine and discards it.
func (c *Cluster) Remove(ctx context.Context, n harness.NodeID) error {
	defer c.lockLifecycle()()

	if slices.Contains(c.ids, n) {
		return fmt.Errorf("remove %s: it is one of the initial nodes", n)
	}
	if !slices.Contains(c.Spares(), n) {
		return ctx.Err()
	}

	err := c.withMachine(ctx, "remove", n, func(_ *wire.Net, v *machine) error {
		v.killByPowerLoss()
		return nil
	})
	if err == nil {
		c.removeMachine(n)
	}
	return err
}

func (c *Cluster) removeMachine(n harness.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.nodes, n)
	c.added = slices.DeleteFunc(c.added, func(m harness.NodeID) bool { return m == n })
}

// Spares lists the added machines.
func (c *Cluster) Spares() []harness.NodeID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.added)
}

// Wipe gives a dead node an empty disk.
func (c *Cluster) Wipe(ctx context.Context, n harness.NodeID) error {
	defer c.lockLifecycle()()
	return c.withMachine(ctx, "wipe", n, func(_ *wire.Net, v *machine) error {
		if v.currentProcess() != nil {
			return errors.New("it is running: kill it first")
		}
		defer c.recordDiskChange(v)()

		v.released.Store(false)
		v.wipes++
		v.disk = c.emptyDisk(fmt.Sprintf("%s, wiped %d times", n, v.wipes))
		c.recordEvent(trace.FaultChange, n, "disk: emptied")
		return nil
	})
}

// Keep takes a snapshot of a node's disk, for [Cluster.Rewind].
func (c *Cluster) Keep(ctx context.Context, n harness.NodeID) error {
	defer c.lockLifecycle()()
	return c.withMachine(ctx, "keep an image of", n, func(_ *wire.Net, v *machine) error {
		v.snapshot = v.disk.Image()
		c.recordEvent(trace.FaultChange, n, "disk: an image was kept")
		return nil
	})
}

// Rewind replaces a dead node's disk with its snapshot.
func (c *Cluster) Rewind(ctx context.Context, n harness.NodeID) error {
	defer c.lockLifecycle()()
	return c.withMachine(ctx, "rewind", n, func(_ *wire.Net, v *machine) error {
		switch {
		case v.currentProcess() != nil:
			return errors.New("it is running: kill it first")
		case v.snapshot == nil:
			return errors.New("no image of its disk was kept")
		}
		defer c.recordDiskChange(v)()

		v.disk.Rewind(v.snapshot)
		c.recordEvent(trace.FaultChange, n, "disk: as it was when an image was kept")
		return nil
	})
}
