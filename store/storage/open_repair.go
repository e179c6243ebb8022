package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	iofs "io/fs"
	"path"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// wholeDatabaseMarker takes the place of a table's name in the damage notes if a database cannot be
// repaired.
const wholeDatabaseMarker = "*"

// discardMarker does the same if an operator has discarded the database.
const discardMarker = "discard"

// openRepairAttemptsMax limits how often the databases are opened to find and remove damage. Each
// time removes at least one table, or the database.
const openRepairAttemptsMax = 100

// openAndRepair opens the databases. It removes damaged tables until everything that the start
// needs can be read. If that is not enough, it sets a database aside and begins an empty one.
// Nothing else runs yet, so nobody sees a half-repaired state. It returns the stored fence.
func (r *Replica) openAndRepair() (fence, err error) {
	if err := acceptBackupInPlace(r.opts.FS, r.opts.Dir); err != nil {
		return nil, err
	}
	if r.damage, err = openDamageNotes(r.opts, r.log); err != nil {
		return nil, err
	}

	if err := r.loadKnownDisks(); err != nil {
		return nil, err
	}

	seen := map[string]bool{}
	for range openRepairAttemptsMax {
		if err = r.openAndLoad(); err == nil {
			fence, err = r.readFence()
		}
		found := r.damage.damagedTables("")
		if err == nil && len(found) == 0 {
			return fence, nil
		}
		if err != nil && !errors.Is(err, store.ErrCorrupt) {
			return nil, err
		}
		if len(found) == 0 || slices.ContainsFunc(found, func(t string) bool { return seen[t] }) {
			r.log.Error("could not repair the database", "err", err)
			r.damage.addTable(path.Join("data", wholeDatabaseMarker))
		}

		for _, t := range found {
			seen[t] = true
		}
		if err := r.closeEngines(); err != nil {
			return nil, fmt.Errorf("reopen the databases to repair them: %w", err)
		}
	}
	return nil, fmt.Errorf("the databases are still damaged after %d attempts to repair them: %w",
		openRepairAttemptsMax, cmp.Or(err, store.ErrCorrupt))
}

// A cachedEngine is an engine behind its cache of recent writes.
type cachedEngine struct {
	*writeCacheKV
	engine Flusher
}

func (c cachedEngine) Flush() error { return c.engine.Flush() }

// openAndLoad opens the databases, and loads the identity, the quarantine, the hash trees and the
// hint counts.
func (r *Replica) openAndLoad() error {
	r.engines, r.ledger.targets, r.ledger.total, r.ledger.bytes = map[string]*pebbleKV{}, nil, 0, 0
	r.quarantine.keys, r.forest.trees, r.forest.leafWriteCounts = nil, nil, nil
	for _, name := range []string{"data", "hints"} {
		kv, err := r.openEngine(name)
		if err != nil {
			return err
		}
		r.engines[name] = kv
		if name == "hints" {
			r.hints = r.wrapEngine(kv)
			continue
		}
		r.writeCache = newWriteCacheKV(kv, cmp.Or(r.opts.CacheSizeBytes, CacheSizeBytesDefault)/4)
		r.data = r.wrapEngine(cachedEngine{r.writeCache, kv})
	}

	_, clean, err := r.data.Get(cleanShutdownKey) // beginRun deletes it
	if err != nil {
		return fmt.Errorf("read the shutdown mark: %w", err)
	}

	if err := r.beginRun(); err != nil {
		return err
	}
	if err := r.loadQuarantine(); err != nil {
		return err
	}
	if err := r.loadTrees(clean); err != nil {
		return err
	}
	if err := r.reconcileHistory(); err != nil {
		return err
	}
	return r.countHints()
}

// wrapEngine returns a database as the replica uses it. Syncs are shared above Options.Wrap, so
// that writers also join while a simulated disk takes its time.
func (r *Replica) wrapEngine(kv KV) KV {
	if kv = r.opts.Wrap(kv); r.opts.ShareSyncs {
		return withGroupCommit(kv, r.opts.Yield)
	}
	return kv
}

func (r *Replica) closeEngines() error {
	var errs []error
	for _, kv := range []*KV{&r.hints, &r.data} {
		if *kv != nil {
			errs = append(errs, (*kv).Close())
			*kv = nil
		}
	}
	return errors.Join(errs...)
}

// openEngine opens a database without its damaged tables.
func (r *Replica) openEngine(name string) (*pebbleKV, error) {
	tables := r.damage.damagedTables(name)
	// Damaged hints are set aside as a whole. Owners get the writes from the remaining copies.
	if len(tables) > 0 && name == "hints" || r.damage.hasMarker(name, wholeDatabaseMarker) ||
		r.damage.hasMarker(name, discardMarker) {
		if err := r.setDatabaseAside(name, nil); err != nil {
			return nil, err
		}
		tables = nil
	}

	taken, err := r.truncateLogs(name)
	if err != nil {
		return nil, err
	}

	kv, err := openPebble(r.engineOptions(name))
	if errors.Is(err, store.ErrCorrupt) {
		if err := r.setDatabaseAside(name, err); err != nil {
			return nil, err
		}
		kv, err = openPebble(r.engineOptions(name))
	}
	if err != nil {
		return nil, err
	}

	if len(taken) > 0 {
		err = replayTruncatedRecords(kv, taken)
	}
	if err == nil {
		err = r.removeUnreadableSpans(kv, tables)
	}
	if err != nil {
		return nil, errors.Join(err, kv.Close())
	}
	return kv, nil
}

func (r *Replica) engineOptions(name string) PebbleOptions {
	return PebbleOptions{
		FS:      r.opts.FS,
		Dir:     path.Join(r.opts.Dir, name),
		Logger:  r.opts.Logger,
		OnStall: r.opts.OnStall,
		OnHalt: func(err error) {
			_ = r.recordWriteError(err)
		},
		OnDamage:          func(table string) { r.reportDamagedTable(path.Join(name, table)) },
		MemtableSizeBytes: r.opts.MemtableSizeBytes,
		CacheSizeBytes:    r.opts.CacheSizeBytes,
		GroupCommit:       r.opts.GroupCommit,
		NoTableStats:      r.opts.NoTableStats,
		Pause:             r.opts.Pause,
	}
}

// reportDamagedTable notes a table that the engine could not read, or wholeDatabaseMarker. It is
// removed at the next start.
func (r *Replica) reportDamagedTable(table string) {
	if r.damage.addTable(table) {
		r.tables.Add(1)
		r.log.Error("data on disk cannot be used, other owners restore them after a restart", "table", table)
		if r.open.Load() {
			r.opts.OnDamage()
		}
	}
}

// markPartitionsLost marks partitions as lost, and saves the damage notes.
func (r *Replica) markPartitionsLost(partitions []ring.Partition) error {
	r.damage.markLost(partitions...)
	return r.damage.save(context.Background())
}

func allPartitions() []ring.Partition {
	all := make([]ring.Partition, ring.PartitionsMax)
	for p := range all {
		all[p] = ring.Partition(p)
	}
	return all
}

// setDatabaseAside renames the directory of a database that cannot be repaired, or was discarded.
// If that is the data, the hints are set aside too: nothing shows any more whether they are older
// than a collection of tombstones.
func (r *Replica) setDatabaseAside(name string, cause error) error {
	if name == "data" {
		r.damage.addTable(path.Join("hints", wholeDatabaseMarker))
		if err := r.markPartitionsLost(allPartitions()); err != nil {
			return err
		}
	}

	fs := r.opts.FS
	aside := newDamagedDirPath(fs, r.opts.Dir, name)
	if r.damage.hasMarker(name, discardMarker) {
		aside = unusedPath(fs, path.Join(r.opts.Dir, name+".discarded"))
	}

	err := fs.Rename(path.Join(r.opts.Dir, name), aside)
	if errors.Is(err, iofs.ErrNotExist) { // an interrupted start has renamed it, or an operator has deleted it
		err = nil
	}
	if err = errors.Join(err, syncDir(fs, r.opts.Dir)); err != nil {
		return fmt.Errorf("set aside the database %s, which is damaged: %w", name, errors.Join(err, cause))
	}

	r.damage.removeTables(r.damage.damagedTables(name))
	r.log.Error("set aside a database, other owners restore its records",
		"database", name, "to", aside, "err", cause)
	return r.damage.save(context.Background())
}

// truncateLogs truncates each write-ahead log after its last valid record, because the engine
// tolerates trailing bytes only in the last log. If a log is damaged, truncateLogs also removes the
// records after the damage, in this log and in later ones, and returns these logs for
// replayTruncatedRecords. Damage in the manifest or in a log of the hints could bring deleted data
// back, so the database is then set aside.
func (r *Replica) truncateLogs(name string) (taken []logFile, err error) {
	dir := path.Join(r.opts.Dir, name)
	files, err := scanLogFiles(r.opts.FS, dir)
	if err != nil {
		return nil, err
	}

	damaged, aside := false, ""
	for i, l := range files {
		if l.corrupted || l.hasTrailingBytes && l.number != 0 && i < len(files)-1 {
			r.log.Error("a log of a database is damaged, other owners restore what it held",
				"database", name, "file", l.name, "at", l.end)
			if l.number == 0 || name == "hints" {
				return nil, r.setDatabaseAside(name, nil)
			}
			if err := r.markPartitionsLost(allPartitions()); err != nil {
				return nil, err
			}
			aside = cmp.Or(aside, newDamagedDirPath(r.opts.FS, r.opts.Dir, name))
		}

		if aside != "" { // the bytes that are cut off may be the only copy of a write
			if err := copyIntoDir(r.opts.FS, path.Join(dir, l.name), aside); err != nil {
				return nil, fmt.Errorf("keep a copy of the damaged log %s: %w", l.name, err)
			}
		}

		if damaged { // its records must be applied after those of the damaged log
			l = logFile{name: l.name, number: l.number, hasTrailingBytes: true}
			if err := l.openAndScan(r.opts.FS, dir); err != nil {
				return nil, err
			}
		}

		if damaged = damaged || l.corrupted; damaged {
			taken = append(taken, l)
		}
		if l.hasTrailingBytes && l.number != 0 {
			if err := l.truncate(r.opts.FS, dir); err != nil {
				return nil, err
			}
		}
	}
	return taken, nil
}

// copyIntoDir copies a file into a directory, which it creates if necessary. It returns when the
// copy is on disk.
func copyIntoDir(fs vfs.FS, file, dir string) error {
	if err := fs.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return errors.Join(copyFile(fs, file, path.Join(dir, path.Base(file))), syncDir(fs, dir),
		syncDir(fs, fs.PathDir(dir)))
}

// replayTruncatedRecords applies the records that truncateLogs has removed from logs. It skips logs
// that the engine did not read, because their changes are already in tables.
func replayTruncatedRecords(kv *pebbleKV, taken []logFile) error {
	var records [][]byte
	for _, l := range taken {
		if _, needed := kv.disk.logs.Load(l.name); needed {
			records = append(records, l.laterRecords...)
		}
	}

	for _, record := range records {
		var b Batch
		if err := eachBatchEntry(record, func(e engineEntry) bool {
			if e.deleted {
				b.Delete(e.key)
			} else {
				b.Set(e.key, e.value)
			}
			return true
		}); err != nil {
			return err
		}
		if err := kv.Apply(&b, false); err != nil {
			return err
		}
	}

	var end Batch
	end.Set(syncBarrierKey, nil)
	return kv.Apply(&end, true)
}
