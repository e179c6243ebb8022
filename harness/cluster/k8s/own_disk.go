package k8s

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
)

var errInUse = errors.New("its files are in use: stop it first")

// DiskFaults lists the supported disk faults. It is valid after Start.
func (c *Own) DiskFaults() []string { return slices.Clone(c.diskFaults) }

// Disturb damages a file, or makes system calls slow or fail. The fault persists across restarts
// of the store.
func (c *Own) Disturb(ctx context.Context, id harness.NodeID, f harness.DiskFault) error {
	return c.on(ctx, "disturb the disk of", id, func(n *node) error {
		err := f.Valid()
		for _, what := range f.Does() {
			if !slices.Contains(c.diskFaults, what) {
				err = fmt.Errorf("no %s here, only %v", what, c.diskFaults)
			}
		}
		if err == nil && f.AtRest() {
			err = n.refuseIf(ctx, errInUse, running, paused)
		}
		if err == nil {
			err = n.undisturb(ctx)
		}
		if err == nil && f.HarmsFile() {
			err = n.shell().Damage(ctx, dataDir, f)
		}
		if err != nil {
			return err
		}
		n.disk = f
		return n.trace(ctx)
	})
}

// trace applies the active disk fault to the store's current process.
func (n *node) trace(ctx context.Context) error {
	if n.disk == (harness.DiskFault{}) || n.disk.HarmsFile() {
		return nil
	}
	if state, err := n.state(ctx); state == dead || err != nil {
		return err
	}
	return n.shell().Trace(ctx, n.id, n.process.pid, n.disk)
}

// Undisturb heals a node's disk fault.
func (c *Own) Undisturb(ctx context.Context, id harness.NodeID) error {
	return c.on(ctx, "heal the disk of", id, func(n *node) error { return n.undisturb(ctx) })
}

func (n *node) undisturb(ctx context.Context) error {
	if n.disk.HarmsFile() {
		if err := n.refuseIf(ctx, errInUse, running, paused); err != nil {
			return err
		}
		if err := n.shell().Mend(ctx, dataDir); err != nil {
			return err
		}
	}
	n.disk = harness.DiskFault{}
	return n.shell().Untrace(ctx)
}

// Disturbed counts the system calls or files that the active fault has affected.
func (c *Own) Disturbed(ctx context.Context, id harness.NodeID) (hit uint64, err error) {
	err = c.on(ctx, "check the disk of", id, func(n *node) (err error) {
		if hit = 1; !n.disk.HarmsFile() {
			hit, err = n.shell().Traced(ctx)
		}
		return err
	})
	return hit, err
}
