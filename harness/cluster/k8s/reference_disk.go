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
func (c *ReferenceCluster) DiskFaults() []string { return slices.Clone(c.diskFaults) }

// InjectDiskFault damages a file, or makes system calls slow or fail. The fault persists across
// restarts of the store.
func (c *ReferenceCluster) InjectDiskFault(ctx context.Context, id harness.NodeID, f harness.DiskFault) error {
	return c.withNodeLock(ctx, "inject a disk fault on", id, func(n *node) error {
		err := f.Valid()
		for _, what := range f.Does() {
			if !slices.Contains(c.diskFaults, what) {
				err = fmt.Errorf("no %s here, only %v", what, c.diskFaults)
			}
		}

		if err == nil && f.AtRest() {
			err = n.failIfInState(ctx, errInUse, stateRunning, statePaused)
		}
		if err == nil {
			err = n.healDiskFault(ctx)
		}
		if err == nil && f.HarmsFile() {
			err = n.shell().Damage(ctx, dataDir, f)
		}
		if err != nil {
			return err
		}

		n.disk = f
		return n.applyDiskFault(ctx)
	})
}

// applyDiskFault applies the active disk fault to the store's current process.
func (n *node) applyDiskFault(ctx context.Context) error {
	if n.disk == (harness.DiskFault{}) || n.disk.HarmsFile() {
		return nil
	}
	if state, err := n.processState(ctx); state == stateDead || err != nil {
		return err
	}
	return n.shell().Trace(ctx, n.id, n.process.pid, n.disk)
}

// HealDiskFault heals a node's disk fault.
func (c *ReferenceCluster) HealDiskFault(ctx context.Context, id harness.NodeID) error {
	return c.withNodeLock(ctx, "heal the disk of", id, func(n *node) error { return n.healDiskFault(ctx) })
}

func (n *node) healDiskFault(ctx context.Context) error {
	if n.disk.HarmsFile() {
		if err := n.failIfInState(ctx, errInUse, stateRunning, statePaused); err != nil {
			return err
		}
		if err := n.shell().RepairFile(ctx, dataDir); err != nil {
			return err
		}
	}
	n.disk = harness.DiskFault{}
	return n.shell().Untrace(ctx)
}

// DiskFaultHits counts the system calls or files that the active fault has affected.
func (c *ReferenceCluster) DiskFaultHits(ctx context.Context, id harness.NodeID) (hit uint64, err error) {
	err = c.withNodeLock(ctx, "check the disk of", id, func(n *node) (err error) {
		if hit = 1; !n.disk.HarmsFile() {
			hit, err = n.shell().Traced(ctx)
		}
		return err
	})
	return hit, err
}
