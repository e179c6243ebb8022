package invariant

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/storage"
)

// checkBackup restores a backup to a scratch disk. The result must contain every record and hint
// that the node held throughout the backup, and must have a new identity.
func (ps *processState) checkBackup(v *servedCall, dir string) {
	restored, identity, err := ps.readBackupContents(dir)
	ps.runLockedIfAlive(func() {
		if !ps.isHealthy() {
			return
		}
		if err != nil {
			ps.recordViolation(backupsRestore, "its backup cannot be restored: %v", err)
			return
		}
		if identity.Node == ps.identity.Node {
			ps.recordViolation(backupsRestore, "a node from its backup would number its events again")
		}
		for c := range ps.copiesHeldBefore(v.began) {
			if !restored[c.Key][c.Target].versionVector(false).Includes(c.Set.Vector) {
				ps.recordViolation(backupsRestore, "its backup does not bring back %v", c)
			}
		}
	})
}

// readBackupContents returns the records, hints and identity of a node that starts from a backup.
func (ps *processState) readBackupContents(dir string) (all map[store.Key]keyCopies, id storage.Identity, err error) {
	disk := vfs.NewMem()
	if _, err := vfs.Clone(ps.FS, disk, dir, "backup"); err != nil {
		return nil, id, err
	}
	if err := storage.RestoreBackup(disk, "backup", ps.Dir); err != nil {
		return nil, id, err
	}

	all = map[store.Key]keyCopies{}
	var readErr error
	r, err := storage.Open(storage.Options{
		FS:                disk,
		Dir:               ps.Dir,
		Self:              ps.ID,
		MemtableSizeBytes: storage.MemtableSizeBytesMin,
		// A different random source.
		Rand: func(names ...uint64) uint64 { return ^ps.Rand(names...) },
		Wrap: func(kv storage.KV) storage.KV {
			readErr = errors.Join(readErr, (&monitoredEngine{KV: kv}).forEachCopy(func(c *storedCopy) {
				if all[c.Key] == nil {
					all[c.Key] = keyCopies{}
				}
				all[c.Key][c.Target] = c
			}))
			return kv
		},
	})
	if err != nil {
		return nil, id, err
	}

	id = r.Identity()
	return all, id, errors.Join(readErr, r.Close())
}
