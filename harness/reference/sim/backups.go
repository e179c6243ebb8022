package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/harness"
	"cartwheel/harness/history/trace"
	"cartwheel/harness/optional"
	"cartwheel/harness/reference/sim/disk"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/store"
	"cartwheel/store/storage"
)

var _ optional.BackupKeeper = (*Cluster)(nil)

// BackUpDisks takes a backup of each initial node, for [Cluster.RestoreBackup]. Start takes the
// first ones.
func (c *Cluster) BackUpDisks(ctx context.Context) error {
	defer c.lockLifecycle()()
	return c.backUpDisks(ctx)
}

func (c *Cluster) backUpDisks(ctx context.Context) error {
	for _, n := range c.ids {
		if err := c.withMachine(ctx, "back up", n, func(_ *wire.Net, v *machine) error {
			v.backups = append(v.backups, v.disk.Image())
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// RestoreBackup empties the disk of a dead node, and restores a backup with the store's own
// procedure.
func (c *Cluster) RestoreBackup(ctx context.Context, r harness.Restore) error {
	defer c.lockLifecycle()()

	_, source, err := c.findMachine(r.From)
	if err != nil {
		return fmt.Errorf("restore %s: %w", r.Node, err)
	}

	return c.withMachine(ctx, "restore", r.Node, func(_ *wire.Net, v *machine) error {
		switch {
		case v.currentProcess() != nil:
			return errors.New("it is running: kill it first")
		case len(source.backups) == 0:
			return fmt.Errorf("there is no backup of %s", r.From)
		}
		defer c.recordDiskChange(v)()

		c.name = cmp.Or(r.NewCluster, c.name)
		number := max(len(source.backups)-1-r.Age, 0)
		c.recordEvent(trace.FaultChange, r.Node, fmt.Sprintf("its disk: backup %d of %s", number+1, r.From))
		return v.disk.RestoreBackup(source.backups[number], dataDir, c.restoreProcedure(r))
	})
}

// restoreProcedure returns the store's procedure for one node, or for a node of a new cluster.
func (c *Cluster) restoreProcedure(r harness.Restore) disk.RestoreFunc {
	if r.NewCluster == "" {
		return storage.RestoreBackup
	}

	var members []store.Member
	for _, id := range c.ids {
		members = append(members, store.Member{ID: store.NodeID(id), Address: c.Address(id)})
	}
	return func(fs vfs.FS, from, to string) error {
		return storage.RestoreIntoNewCluster(fs, from, to, r.NewCluster, store.NodeID(r.Node), members)
	}
}
