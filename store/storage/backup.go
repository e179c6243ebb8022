package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"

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
// it, and then reads all files for their checksums. The name may have letters, digits, dots, dashes
// and underscores. id identifies the backup of the whole cluster, and may be 0.
//
// The hints are copied first. A hint that is delivered during the copy is delivered again after a
// restore, which changes nothing. This is safe only if no tombstones were collected in between. So
// if the history of layouts has changed during the copy, both are copied again. After several
// attempts Backup gives up with store.ErrWrongRing.
func (r *Replica) Backup(ctx context.Context, name string, id uint64) (b admin.Backup, err error) {
	if !backupName.MatchString(name) {
		return b, fmt.Errorf("backup %q: want a name of letters, digits, dots, dashes and underscores: %w",
			name, store.ErrInvalid)
	}
	if err := r.CheckNotFenced(); err != nil {
		return b, fmt.Errorf("backup %q: %w", name, err)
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

	list := backupList{Format: backupListFormat, ID: id}
	if err = list.save(fs, b.Dir); err == nil { // without files, in case the node is killed
		err = r.copyDataAndHints(ctx, b.Dir)
	}
	if err == nil {
		err = finishBackup(ctx, fs, b.Dir, list)
	}
	if err != nil {
		return b, fmt.Errorf("backup %q: %w", name, errors.Join(err, fs.RemoveAll(b.Dir)))
	}

	err = eachFile(fs, b.Dir, func(file string, size int64) error {
		b.SizeBytes += size
		return nil
	})
	return b, err
}

// Backups returns the names of the backups that Backup has made, sorted.
func (r *Replica) Backups() []string {
	fs, dir := r.opts.FS, path.Join(r.opts.Dir, backupsDir)
	names, _ := fs.List(dir) // it does not exist before the first backup
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool {
		_, err := fs.Stat(path.Join(dir, name, "data"))
		return err != nil
	})
}

// copyDataAndHints copies hints and data to a directory. It starts again if the history of layouts
// changes during the copy.
func (r *Replica) copyDataAndHints(ctx context.Context, dir string) error {
	for range backupTries {
		before, err := r.History(ctx)
		if err != nil {
			return err
		}

		for _, db := range backupDatabases {
			if err := r.engines[db].checkpoint(path.Join(dir, db)); err != nil {
				return fmt.Errorf("%s: %w", db, err)
			}
		}

		after, err := r.History(ctx)
		if err != nil || bytes.Equal(before, after) {
			return err
		}

		for _, db := range backupDatabases {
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
