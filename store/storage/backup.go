package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/admin"
)

// backupTries is how often the copy starts again because the history of layouts has changed
// meanwhile. A change of the layout takes longer than a copy, which mostly creates links.
const backupTries = 5

// backupsDir is the directory of all backups, in Options.Dir.
const backupsDir = "backups"

var backupName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,99}$`)

// Backup copies both databases to a new directory, Options.Dir/backups/name, while the node serves
// requests. It links files that will not change instead of copying them, if the file system allows
// it. The name may have letters, digits, dots, dashes and underscores.
//
// The hints are copied first. A hint that is delivered during the copy is delivered again after a
// restore, which changes nothing. This is safe only if no tombstones were collected in between. So
// if the history of layouts has changed during the copy, both are copied again. After several
// attempts Backup gives up with store.ErrWrongRing.
func (r *Replica) Backup(ctx context.Context, name string) (b admin.Backup, err error) {
	if !backupName.MatchString(name) {
		return b, fmt.Errorf("backup %q: want a name of letters, digits, dots, dashes and underscores: %w",
			name, store.ErrInvalid)
	}
	if err := r.CheckSource(); err != nil {
		return b, fmt.Errorf("backup %q would be incomplete: %w", name, err)
	}
	if err := r.gate.enter(ctx); err != nil {
		return b, err
	}
	defer r.gate.leave()

	fs := r.opts.FS
	b.Dir = path.Join(r.opts.Dir, backupsDir, name)
	if _, err := fs.Stat(b.Dir); err == nil {
		return b, fmt.Errorf("backup %q is there already: %w", name, store.ErrInvalid)
	}
	if err := fs.MkdirAll(b.Dir, 0o755); err != nil {
		return b, fmt.Errorf("backup %q: %w", name, err)
	}
	if err := r.copyDataAndHints(ctx, b.Dir); err != nil {
		return b, fmt.Errorf("backup %q: %w", name, errors.Join(err, fs.RemoveAll(b.Dir)))
	}

	err = eachFile(fs, b.Dir, func(file string, size int64) error {
		b.SizeBytes += size
		return nil
	})
	return b, err
}

// copyDataAndHints copies hints and data to a directory. It starts again if the history of layouts
// changes during the copy.
func (r *Replica) copyDataAndHints(ctx context.Context, dir string) error {
	dbs := []string{"hints", "data"}
	for range backupTries {
		before, err := r.History(ctx)
		if err != nil {
			return err
		}

		for _, db := range dbs {
			if err := r.engines[db].checkpoint(path.Join(dir, db)); err != nil {
				return fmt.Errorf("%s: %w", db, err)
			}
		}

		after, err := r.History(ctx)
		if err != nil || bytes.Equal(before, after) {
			return err
		}

		for _, db := range dbs {
			if err := r.opts.FS.RemoveAll(path.Join(dir, db)); err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("the layout changed during each of %d attempts, try again: %w", backupTries, store.ErrWrongRing)
}

func (k *pebbleKV) checkpoint(dir string, opts ...pebble.CheckpointOption) (err error) {
	if err := k.fatalError(); err != nil {
		return err
	}
	defer func() { // Pebble panics if it cannot sync the directory of the copy
		if p := recover(); p != nil {
			cause, ok := p.(error)
			if !ok {
				panic(p)
			}
			err = fmt.Errorf("checkpoint: %w", cause)
		}
	}()

	// After a write error the disk lacks newer files, so the copy is not a backup.
	return errors.Join(k.db.Checkpoint(dir, append(opts, pebble.WithFlushedWAL())...), k.fatalError())
}

// RestoreBackup copies a backup to a directory that has no data yet. The node that opens it gets a
// new node number: the old number has been used for events that the backup does not know, and an
// event number that is used twice loses writes. The node lacks all writes since the backup until
// the other owners have refilled it.
func RestoreBackup(fs vfs.FS, from, to string) error {
	if _, err := fs.Stat(path.Join(to, "data")); err == nil {
		return fmt.Errorf("restore %s to %s: the directory has data already: %w", from, to, store.ErrInvalid)
	}
	if _, err := fs.Stat(path.Join(from, "data")); err != nil {
		return fmt.Errorf("restore %s: it holds no backup: %w", from, err)
	}

	// The data is renamed into place last, so that an interrupted restore can be repeated.
	partial := path.Join(to, "restoring")

	// Notes of damage are about the former databases, and must not set the restored ones aside.
	err := errors.Join(fs.RemoveAll(partial), fs.RemoveAll(path.Join(to, damageNotesFile)))

	// Hints that are left without their data may be the only copies of their writes.
	if _, statErr := fs.Stat(path.Join(to, "hints")); err == nil && statErr == nil {
		err = fs.Rename(path.Join(to, "hints"), newDamagedDirPath(fs, to, "hints"))
	}
	if err != nil {
		return fmt.Errorf("restore %s: %w", from, err)
	}

	for _, db := range []struct{ from, to string }{
		{"hints", path.Join(to, "hints")},
		{"data", partial},
	} {
		if err := copyDir(fs, path.Join(from, db.from), db.to); err != nil {
			return fmt.Errorf("restore %s: %w", from, err)
		}
	}

	kv, err := OpenPebble(PebbleOptions{FS: fs, Dir: partial})
	if err != nil {
		return fmt.Errorf("restore %s: %w", from, err)
	}

	var b Batch
	b.Set(restoredFromBackupKey, nil)
	b.Delete(cleanShutdownKey)
	if err := errors.Join(kv.Apply(&b, true), kv.Close()); err != nil {
		return fmt.Errorf("restore %s: %w", from, err)
	}
	if err := fs.Rename(partial, path.Join(to, "data")); err != nil {
		return fmt.Errorf("restore %s: %w", from, err)
	}
	return errors.Join(syncDir(fs, to), syncDir(fs, fs.PathDir(to)))
}

func copyDir(fs vfs.FS, from, to string) error {
	if err := fs.MkdirAll(to, 0o755); err != nil {
		return err
	}
	if err := eachFile(fs, from, func(file string, _ int64) error {
		return copyFile(fs, path.Join(from, file), path.Join(to, file))
	}); err != nil {
		return err
	}
	return syncDir(fs, to)
}

func copyFile(fs vfs.FS, from, to string) (err error) {
	in, err := fs.Open(from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	out, err := fs.Create(to, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Sync(), out.Close())
}

func syncDir(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// eachFile calls fn for every file below a directory.
func eachFile(fs vfs.FS, dir string, fn func(file string, size int64) error) error {
	names, err := fs.List(dir)
	if err != nil {
		return err
	}

	for _, name := range names {
		info, err := fs.Stat(path.Join(dir, name))
		switch {
		case err != nil:
			return err
		case info.IsDir():
			err = eachFile(fs, path.Join(dir, name), func(file string, size int64) error {
				return fn(path.Join(name, file), size)
			})
		default:
			err = fn(name, info.Size())
		}
		if err != nil {
			return err
		}
	}
	return nil
}
