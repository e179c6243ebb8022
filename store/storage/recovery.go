package storage

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// damagedDirPattern matches the directories with damaged files, such as data.damaged and
// hints.damaged.2.
var damagedDirPattern = regexp.MustCompile(`^(data|hints)\.damaged(\.\d+)?$`)

// newDamagedDirPath returns an unused path in dir for damaged files of the database db.
func newDamagedDirPath(fs vfs.FS, dir, db string) string {
	return unusedPath(fs, path.Join(dir, db+".damaged"))
}

// unusedPath returns base, with a number added if it exists.
func unusedPath(fs vfs.FS, base string) string {
	for unused, n := base, 2; ; unused, n = fmt.Sprint(base, ".", n), n+1 {
		if _, err := fs.Stat(unused); err != nil {
			return unused
		}
	}
}

// DamagedDirs returns the sorted names of the directories in Options.Dir that hold damaged files.
// They may have the only copies of some writes, see [Replica.Salvage].
func (r *Replica) DamagedDirs() []string {
	names, _ := r.opts.FS.List(r.opts.Dir) // after an error, none is reported or deleted
	names = slices.DeleteFunc(names, func(n string) bool { return !damagedDirPattern.MatchString(n) })
	slices.Sort(names)
	return names
}

// Recovered records that all data that the other owners have for a partition was merged here, so
// that the partition can be read again. After the last lost partition, it deletes the damaged
// directories that are redundant.
func (r *Replica) Recovered(ctx context.Context, p ring.Partition) error {
	if err := r.gate.enter(ctx); err != nil {
		return err
	}
	defer r.gate.leave()

	if !r.damage.isLost(p) {
		return nil
	}

	// Delete before saving. After a crash the last partition is still lost, and this is repeated.
	if last := r.damage.markRecovered(p); last {
		r.log.Info("copied all lost partitions from their other owners")
		r.deleteRedundantDamagedDirs(ctx)
	}
	if err := r.damage.save(ctx); err != nil {
		r.damage.markLost(p)
		return fmt.Errorf("record the recovery of partition %d: %w", p, err)
	}
	return nil
}

// markRecovered marks a partition as no longer lost. It reports whether it was the last one.
func (d *damageNotes) markRecovered(p ring.Partition) (last bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lost[p] {
		d.lost[p] = false
		d.lostCount.Add(-1)
	}
	return d.lostCount.Load() == 0
}

// deleteRedundantDamagedDirs deletes each damaged directory that can be read completely, and whose
// writes are all in the node's records again.
//
// That the other owners were asked proves nothing: they may have lost their data too, or never
// have received a write. So the proof is a comparison with the directory's own contents.
func (r *Replica) deleteRedundantDamagedDirs(ctx context.Context) {
	for _, name := range r.DamagedDirs() {
		dir := path.Join(r.opts.Dir, name)
		unreadable, err := r.scanDamagedDatabase(ctx, dir, func(h Hint) error {
			if !r.coversHint(h) {
				return fmt.Errorf("it has a write of %q that this node lacks", h.Key)
			}
			return nil
		})
		if err == nil && len(unreadable) > 0 {
			err = fmt.Errorf("it has data that cannot be read: %s", strings.Join(unreadable, ", "))
		}
		if err == nil {
			err = r.opts.FS.RemoveAll(dir)
		}

		switch {
		case err == nil:
			r.log.Info("deleted a damaged directory whose writes were all restored", "dir", dir)
		case ctx.Err() == nil:
			r.log.Error("kept a damaged directory that may have the only copy of some writes: "+
				"see 'cartwheelctl salvage --help'", "dir", dir, "reason", err)
		}
	}
}

// coversHint reports whether the node's own record has, or supersedes, every version of h. It reads
// the engine directly, so that it neither waits for the key nor quarantines the record.
func (r *Replica) coversHint(h Hint) bool {
	at := dataKey(h.Partition, h.Key)
	stored, found, err := r.engines["data"].Get(at)
	if err != nil || !found {
		return false
	}
	rec, err := decodeRecord(at, stored)
	seen := rec.setWithPruned().Vector
	return err == nil && !slices.ContainsFunc(h.Set.Versions, func(v version.Version) bool {
		return !seen.Covers(v.Dot)
	})
}

// Salvage merges all readable records and hints of one of the DamagedDirs into the node's own
// records. Newer data stays, but a deleted value comes back if its tombstone was collected. It
// returns how many stored copies it read, and how many of them changed a record. It deletes the
// directory if all of it could be read.
func (r *Replica) Salvage(ctx context.Context, name string) (read, changed int, err error) {
	if err := r.gate.enter(ctx); err != nil {
		return 0, 0, err
	}
	defer r.gate.leave()

	if dirs := r.DamagedDirs(); !slices.Contains(dirs, name) {
		return 0, 0, fmt.Errorf("%q is none of the node's damaged directories, %q: %w", name, dirs, store.ErrInvalid)
	}

	dir := path.Join(r.opts.Dir, name)
	unreadable, err := r.scanDamagedDatabase(ctx, dir, func(h Hint) error {
		merged, err := r.Buffer(ctx, h.Partition, h.Key, "", h.Set)
		if read++; merged {
			changed++
		}
		return err
	})

	if err = errors.Join(err, r.flushAll()); err == nil && len(unreadable) == 0 {
		err = r.opts.FS.RemoveAll(dir)
	}
	if err != nil {
		return read, changed, fmt.Errorf("merge %s: %w", name, err)
	}
	r.log.Info("salvaged a damaged directory", "dir", dir, "read", read, "changed", changed, "unreadable", unreadable)
	return read, changed, nil
}
