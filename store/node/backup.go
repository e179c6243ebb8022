package node

import (
	"context"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/transport"
)

var _ transport.Backuper = nodeInspector{}

// Backup copies all data of the node while it serves.
func (i nodeInspector) Backup(ctx context.Context, name string, id uint64) (admin.Backup, error) {
	if err := i.requireDiskStorage(); err != nil {
		return admin.Backup{}, err
	}
	b, err := i.n.disk.Backup(ctx, name, id)
	if err == nil {
		i.n.log.Info("made a backup", "dir", b.Dir, "bytes", b.SizeBytes)
	}
	return b, err
}

// Archive copies the node's records of a partition that it owns.
func (i nodeInspector) Archive(ctx context.Context, name string, p ring.Partition) (admin.Archive, error) {
	if err := i.requireDiskStorage(); err != nil {
		return admin.Archive{}, err
	}
	if _, err := i.historyIfOwner(p); err != nil {
		return admin.Archive{}, err
	}
	a, err := i.n.disk.Archive(ctx, name, p)
	if err == nil {
		i.n.log.Info("archived a partition", "file", a.File, "partition", p, "keys", a.Keys, "left_out", a.LeftOut)
	}
	return a, err
}

// Restore merges an archive into the node's records of a partition that it owns.
func (i nodeInspector) Restore(ctx context.Context, name string, p ring.Partition) (keys, changed int, err error) {
	h, err := i.historyIfOwner(p)
	if err != nil {
		return 0, 0, err
	}
	keys, changed, err = i.n.disk.RestoreArchive(ctx, name, p, h.Newest().Layout.Partitions())
	i.n.log.Info("restored a partition", "name", name, "partition", p, "keys", keys, "changed", changed, "err", err)
	return keys, changed, err
}

// historyIfOwner returns the history of layouts if the node owns the partition in a live version.
// Records of other partitions are about to move to their owners.
func (i nodeInspector) historyIfOwner(p ring.Partition) (transition.History, error) {
	h := i.n.placement.Now()
	switch {
	case !h.Joined():
		return h, fmt.Errorf("%s has not joined a cluster: %w", i.n.config.ID, store.ErrNotMember)
	case int(p) >= h.Newest().Layout.Partitions():
		return h, fmt.Errorf("partition %d: there are %d, from 0: %w",
			p, h.Newest().Layout.Partitions(), store.ErrInvalid)
	case !h.Owns(i.n.config.ID, p):
		return h, fmt.Errorf("partition %d: %w", p, store.ErrNotOwner)
	}
	return h, nil
}

// requireDiskStorage refuses backups of a node that stores its data in memory, because the backup
// would be in memory too.
func (i nodeInspector) requireDiskStorage() error {
	if _, memory := i.n.config.FS.(*vfs.MemFS); memory {
		return fmt.Errorf("%s stores its data in memory, so it cannot make backups: %w",
			i.n.config.ID, store.ErrInvalid)
	}
	return nil
}
