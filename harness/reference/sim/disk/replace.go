package disk

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/harness"
	"cartwheel/store/storage"
)

// Replace injects a fault for which [harness.DiskFault.ReplacesData] is true, into the data
// directory dir. A fault that restores a copy only takes it now, for [Disk.RestoreCopy]. For the
// others, no process may be using the disk.
func (d *Disk) Replace(f harness.DiskFault, dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()

	data := path.Join(dir, "data")
	if _, err := d.fs.Stat(data); err != nil {
		return fmt.Errorf("%w: %w", harness.ErrNothingToLose, err)
	}

	d.fault, d.affectedOps = f, 1
	switch {
	case f.RestoresCopy():
		d.copied, d.writesSinceCopy = d.fs.CrashClone(vfs.CrashCloneCfg{}), 0
		return nil
	case f.Empty:
		d.recordHarm(RolledBack)
		return d.eraseAll(dir)
	case f.NoDatabase:
		d.recordHarm(Damaged)
		return errors.Join(d.fs.RemoveAll(data), d.fs.RemoveAll(path.Join(dir, "hints")), syncDir(d.fs, dir))
	default:
		d.recordHarm(Damaged)
		return corruptManifests(d.fs, data)
	}
}

// HasCopy reports whether the current fault has taken a copy.
func (d *Disk) HasCopy() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.fault.RestoresCopy()
}

// RestoreCopy puts the current fault's copy back. No process may be using the disk.
func (d *Disk) RestoreCopy(dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.fault.Old && d.writesSinceCopy == 0 {
		return fmt.Errorf("%w: nothing was written since it was copied", harness.ErrNothingToLose)
	}

	d.recordHarm(RolledBack)
	if d.fault.Old {
		d.fs = d.copied
		return nil
	}

	return d.restoreBackup(d.copied, dir, storage.RestoreBackup)
}

// A RestoreFunc is a procedure of the store that copies a backup to a data directory.
type RestoreFunc func(fs vfs.FS, from, to string) error

// RestoreBackup empties the disk, and restores the data directory of an image with the store's own
// procedure. No process may be using the disk.
func (d *Disk) RestoreBackup(image *vfs.MemFS, dir string, restore RestoreFunc) error {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.recordHarm(RolledBack)
	return d.restoreBackup(image, dir, restore)
}

// restoreBackup is RestoreBackup for a caller that holds d.mu.
func (d *Disk) restoreBackup(image *vfs.MemFS, dir string, restore RestoreFunc) error {
	const backup = "backups"
	if err := d.eraseAll(dir); err != nil {
		return err
	}
	if _, err := vfs.Clone(image, d.fs, dir, backup); err != nil {
		return err
	}
	return restore(d.fs, backup, dir)
}

// LeaveDamage ends the current fault, and restores nothing.
func (d *Disk) LeaveDamage() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault, d.affectedOps, d.corruption, d.copied = harness.DiskFault{}, 0, nil, nil
}

// eraseAll leaves only an empty data directory. The caller holds d.mu.
func (d *Disk) eraseAll(dir string) error {
	d.fs = vfs.NewCrashableMem()
	return errors.Join(d.fs.MkdirAll(dir, 0o755), syncDir(d.fs, path.Dir(dir)))
}

// corruptManifests overwrites a part of the first record in each manifest of a database.
func corruptManifests(fs vfs.FS, dir string) error {
	const inFirstRecord = 10

	names, err := fs.List(dir)
	for _, name := range names {
		if strings.HasPrefix(name, "MANIFEST") {
			err = errors.Join(err, writeByteDurably(fs, path.Join(dir, name), 0xff, inFirstRecord))
		}
	}
	return err
}

func syncDir(fs vfs.FS, name string) error {
	dir, err := fs.OpenDir(name)
	if err != nil {
		return fmt.Errorf("open the folder %q: %w", name, err)
	}
	return errors.Join(dir.Sync(), dir.Close())
}
