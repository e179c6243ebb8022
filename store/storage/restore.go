package storage

import (
	"errors"
	"fmt"
	"path"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
)

// RestoreBackup copies a backup to a directory that has no data yet. The node that opens it gets a
// new node number: the old number has been used for events that the backup does not know, and an
// event number that is used twice loses writes. The node is fenced until its disk is confirmed, and
// then lacks all writes since the backup until the other owners have refilled it.
func RestoreBackup(fs vfs.FS, from, to string) error {
	return restore(fs, from, to, func(_ KV, _ uint64, b *Batch) error {
		b.Set(restoredFromBackupKey, nil)
		return nil
	})
}

// RestoreIntoNewCluster is like RestoreBackup, but for a node of a cluster that is restored as a
// whole; see [transition.History.Restored]. The node needs no confirmation.
func RestoreIntoNewCluster(fs vfs.FS, from, to, name string, self store.NodeID, members []store.Member) error {
	return restore(fs, from, to, func(kv KV, backupID uint64, b *Batch) error {
		// No other node would have the partitions of this one.
		owner, found, err := kv.Get(dirOwnerKey)
		if err != nil {
			return err
		}
		if found && string(owner) != string(self) {
			return fmt.Errorf("it is a backup of %s, and not of %s: %w", owner, self, store.ErrInvalid)
		}

		stored, _, err := kv.Get(historyKey)
		if err != nil {
			return err
		}
		h, err := transition.Decode(stored)
		if err != nil {
			return err
		}
		if h, err = h.Restored(name, members, backupID); err != nil {
			return err
		}

		b.Set(historyKey, h.Encode())
		b.Set(restoredFromBackupKey, []byte(name))
		b.Set(clusterNameKey, []byte(name))
		b.Delete(fenceKey)
		return nil
	})
}

// RestoredClusterName returns the name with which RestoreIntoNewCluster has restored this data, or
// "".
func (r *Replica) RestoredClusterName() (string, error) {
	name, _, err := r.data.Get(clusterNameKey)
	return string(name), err
}

// A markFunc adds the changes that a restore makes to its copy of the data to a batch.
type markFunc func(data KV, backupID uint64, b *Batch) error

// restore verifies and copies a backup.
func restore(fs vfs.FS, from, to string, mark markFunc) (err error) {
	defer wrapError(&err, "restore %s to %s", from, to)

	if _, err := fs.Stat(path.Join(to, "data")); err == nil {
		return fmt.Errorf("the directory has data already: %w", store.ErrInvalid)
	}
	if _, err := fs.Stat(path.Join(from, "data")); err != nil {
		return fmt.Errorf("it holds no backup: %w", err)
	}
	backupID, err := verifyBackup(fs, from)
	if err != nil {
		return err
	}

	// The data is renamed into place last, so that an interrupted restore can be repeated.
	partial := path.Join(to, "restoring")
	if err := errors.Join(fs.RemoveAll(partial), copyDir(fs, path.Join(from, "data"), partial)); err != nil {
		return err
	}
	if err := markRestoredData(fs, partial, backupID, mark); err != nil {
		return errors.Join(err, fs.RemoveAll(partial))
	}

	// Notes of damage are about the former databases, and must not set the restored ones aside.
	// The same holds for the list of a backup that was refused in this place.
	err = errors.Join(fs.RemoveAll(path.Join(to, damageNotesFile)), fs.RemoveAll(path.Join(to, backupListFile)))

	// Hints that are left without their data may be the only copies of their writes.
	hints := path.Join(to, "hints")
	if _, statErr := fs.Stat(hints); err == nil && statErr == nil {
		err = fs.Rename(hints, newDamagedDirPath(fs, to, "hints"))
	}
	if err != nil {
		return err
	}

	if err := copyDir(fs, path.Join(from, "hints"), hints); err != nil {
		return err
	}
	if err := fs.Rename(partial, path.Join(to, "data")); err != nil {
		return err
	}
	return errors.Join(syncDir(fs, to), syncDir(fs, fs.PathDir(to)))
}

func markRestoredData(fs vfs.FS, dir string, backupID uint64, mark markFunc) error {
	kv, err := OpenPebble(PebbleOptions{FS: fs, Dir: dir})
	if err != nil {
		return err
	}

	var b Batch
	b.Delete(cleanShutdownKey)
	if err = mark(kv, backupID, &b); err == nil {
		err = kv.Apply(&b, true)
	}
	return errors.Join(err, kv.Close())
}
