package storage

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// engineMetadataFilePattern matches the engine's files that hold no keys or values.
var engineMetadataFilePattern = regexp.MustCompile(`^(LOCK|(MANIFEST|OPTIONS)-\d+|marker\..*|.*\.dbtmp)$`)

// An engineEntry is one change of a database key in a table or log. Of two entries for a key, the
// one with the higher sequence number is newer.
type engineEntry struct {
	key, value []byte // valid only during the call that receives the entry
	seq        pebble.SeqNum
	deleted    bool
}

// scanDamagedDatabase calls fn for the records and hints in a database that the engine cannot open,
// until fn fails. It reads the tables and logs directly, so it may also pass older states of a key.
// It leaves out what was deleted afterwards, such as delivered hints. It returns the names of the
// files that it could not read completely.
func (r *Replica) scanDamagedDatabase(
	ctx context.Context, dir string, fn func(Hint) error,
) (unreadable []string, err error) {
	deletedAt := map[string]pebble.SeqNum{}
	if _, err := r.eachTableAndLogEntry(ctx, dir, func(_ string, e engineEntry) error {
		if e.deleted && (IsRecord(e.key) || IsHint(e.key)) {
			deletedAt[string(e.key)] = max(deletedAt[string(e.key)], e.seq)
		}
		return nil
	}); err != nil {
		return nil, err
	}

	corrupted := map[string]bool{} // files with a record whose checksum is wrong
	unreadable, err = r.eachTableAndLogEntry(ctx, dir, func(file string, e engineEntry) error {
		if e.deleted || !IsRecord(e.key) && !IsHint(e.key) || e.seq < deletedAt[string(e.key)] {
			return nil
		}
		h, err := Inspect(e.key, bytes.Clone(e.value))
		if err != nil {
			corrupted[file] = true
			return nil
		}
		return fn(h)
	})

	unreadable = slices.AppendSeq(unreadable, maps.Keys(corrupted))
	slices.Sort(unreadable)
	return slices.Compact(unreadable), err
}

// eachTableAndLogEntry calls fn for all readable entries in the tables and logs of a directory,
// until fn fails. It returns the names of the files that are damaged, or are not the engine's.
func (r *Replica) eachTableAndLogEntry(
	ctx context.Context, dir string, fn func(file string, e engineEntry) error,
) (unreadable []string, err error) {
	names, err := r.opts.FS.List(dir)
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}

	slices.Sort(names)
	for _, name := range names {
		visit := func(e engineEntry) bool {
			if err = cmp.Or(err, ctx.Err()); err == nil {
				err = fn(name, e)
			}
			return err == nil
		}

		complete := engineMetadataFilePattern.MatchString(name)
		if number := logNumber(name); number != 0 {
			complete = eachLogEntry(r.opts.FS, dir, logFile{name: name, number: number}, visit)
		} else if strings.HasSuffix(name, tableSuffix) {
			complete = r.engines["data"].eachTableEntry(ctx, path.Join(dir, name), visit)
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		if !complete {
			unreadable = append(unreadable, name)
		}
	}
	return unreadable, nil
}

// eachLogEntry visits the entries of a log. It reports whether it could read all of
// them. A write that a crash cut off was never acknowledged, and does not count.
func eachLogEntry(fs vfs.FS, dir string, l logFile, visit func(engineEntry) bool) (complete bool) {
	all := l
	all.hasTrailingBytes = true // collects every valid record in later
	if l.openAndScan(fs, dir) != nil || all.openAndScan(fs, dir) != nil {
		return false
	}
	complete = !l.corrupted
	for _, record := range all.laterRecords {
		complete = eachBatchEntry(record, visit) == nil && complete
	}
	return complete
}

// eachBatchEntry visits the entries of one record of a log until visit returns false.
func eachBatchEntry(record []byte, visit func(engineEntry) bool) error {
	var batch pebble.Batch
	if err := batch.SetRepr(record); err != nil {
		return wrapCorruption(err)
	}

	for changes, seq := batch.Reader(), batch.SeqNum(); ; seq++ {
		kind, key, value, ok, err := changes.Next()
		if err != nil || !ok {
			return wrapCorruption(err)
		}
		e := engineEntry{key, value, seq, kind == pebble.InternalKeyKindDelete}
		if (e.deleted || kind == pebble.InternalKeyKindSet) && !visit(e) {
			return nil
		}
	}
}
