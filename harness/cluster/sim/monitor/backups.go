package monitor

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/storage"
)

// checkBackup restores a backup to a scratch disk. The result must contain every record and hint
// that the node held throughout the backup, and must have a new identity.
func (l *life) checkBackup(v *servedCall, dir string) {
	restored, identity, err := l.restore(dir)
	l.see(func() {
		if !l.well() {
			return
		}
		if err != nil {
			l.violates(backupsRestore, "its backup cannot be restored: %v", err)
			return
		}
		if identity.Node == l.identity.Node {
			l.violates(backupsRestore, "a node from its backup would number its events again")
		}
		for c := range l.all(v.began) {
			if !restored[c.Key][c.Target].events(false).Includes(c.Set.Vector) {
				l.violates(backupsRestore, "its backup does not bring back %v", c)
			}
		}
	})
}

// restore returns the records, hints and identity of a node that starts from a backup.
func (l *life) restore(dir string) (all map[store.Key]copies, id storage.Identity, err error) {
	disk := vfs.NewMem()
	if _, err := vfs.Clone(l.FS, disk, dir, "backup"); err != nil {
		return nil, id, err
	}
	if err := storage.RestoreBackup(disk, "backup", l.Dir); err != nil {
		return nil, id, err
	}
	all = map[store.Key]copies{}
	var unread error
	r, err := storage.Open(storage.Options{
		FS: disk, Dir: l.Dir, Self: l.ID, MemtableSizeBytes: storage.MemtableSizeBytesMin,
		// A different random source.
		Rand: func(names ...uint64) uint64 { return ^l.Rand(names...) },
		Wrap: func(kv storage.KV) storage.KV {
			unread = errors.Join(unread, (&engine{KV: kv}).each(func(c *held) {
				if all[c.Key] == nil {
					all[c.Key] = copies{}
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
	return all, id, errors.Join(unread, r.Close())
}
