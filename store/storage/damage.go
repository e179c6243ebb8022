package storage

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"log/slog"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/semaphore"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// damageNotesFile stores the [damageNotes]. It is outside of the databases, so that it survives
// their loss.
const damageNotesFile = "damage"

// Formats of the notes, their first byte.
const (
	damageFormatFirst = 1
	// Format 2 adds a flag and a list of damaged directories that release 7997d1e may delete. Both
	// are now written empty, and skipped when read.
	damageFormat = 2
	// Format 3 is read as format 2. So is format 4, in which the damaged directories are fenced;
	// see [Replica.migrateFencedDirs].
	damageFormatFenced = 4
)

// damageNotes list the damaged tables and the lost partitions.
//
// The engine finds damaged tables while it reads. They are removed at the next start
// ([Replica.openAndRepair]), and whatever they held is lost here. The node does not know which
// records these were. So reads of a lost partition are limited (see package trust), until this node
// has copied the partition from all other owners: it then has every write that reached a quorum
// with it. Writes are accepted.
type damageNotes struct {
	fs       vfs.FS
	dir      string
	log      *slog.Logger
	saveLock *semaphore.Weighted // held while the file is written

	lostCount     atomic.Int32 // number of lost partitions; read without the lock
	hasFencedDirs atomic.Bool  // the notes have format 4

	mu     sync.Mutex // guards the fields below; never held during a wait
	tables map[string]bool
	lost   [ring.PartitionsMax]bool
}

// openDamageNotes reads the notes. If they are damaged themselves, everything counts as lost.
func openDamageNotes(o Options, log *slog.Logger) (*damageNotes, error) {
	d := &damageNotes{fs: o.FS, dir: o.Dir, log: log, saveLock: semaphore.NewWeighted(1), tables: map[string]bool{}}
	b, err := readSmallFile(o.FS, o.Dir, damageNotesFile)
	if err != nil || b == nil {
		return d, err
	}
	if err := d.decode(b); err != nil {
		log.Error("could not read which data is damaged, so everything counts as damaged", "err", err)
		d.markLost(allPartitions()...)
	}
	return d, nil
}

// addTable adds a damaged table, such as data/000012.sst. It reports whether the table is new.
func (d *damageNotes) addTable(table string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	known := d.tables[table]
	d.tables[table] = true
	return !known
}

// damagedTables returns the damaged tables of one database, or of both if db is empty. They are
// sorted.
func (d *damageNotes) damagedTables(db string) (tables []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for t := range d.tables {
		if db == "" || path.Dir(t) == db {
			tables = append(tables, t)
		}
	}
	slices.Sort(tables)
	return tables
}

// hasMarker reports whether the notes have a marker in place of a table of the database.
func (d *damageNotes) hasMarker(db, marker string) bool {
	return slices.Contains(d.damagedTables(db), path.Join(db, marker))
}

// removeTables removes repaired tables from the notes.
func (d *damageNotes) removeTables(tables []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.tables, func(t string, _ bool) bool { return slices.Contains(tables, t) })
}

// markLost marks partitions of which records may be missing.
func (d *damageNotes) markLost(partitions ...ring.Partition) {
	d.mu.Lock()
	defer d.mu.Unlock()

	for _, p := range partitions {
		if !d.lost[p] {
			d.lost[p] = true
			d.lostCount.Add(1)
		}
	}
}

func (d *damageNotes) isLost(p ring.Partition) bool {
	if d.lostCount.Load() == 0 {
		return false
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	return int(p) < len(d.lost) && d.lost[p]
}

func (d *damageNotes) lostPartitions() (lost []ring.Partition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lostCount.Load() > 0 {
		for p, isLost := range d.lost {
			if isLost {
				lost = append(lost, ring.Partition(p))
			}
		}
	}
	return lost
}

// save writes the notes. It returns when they are on disk.
func (d *damageNotes) save(ctx context.Context) error {
	if err := d.saveLock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer d.saveLock.Release(1)
	return replaceFile(d.fs, d.dir, damageNotesFile, d.encode())
}

// encode returns the format, a bit for each partition, a flag, a zero byte (see damageFormat), the
// names of the tables and a checksum.
func (d *damageNotes) encode() []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	b := make([]byte, 1+len(d.lost)/8)
	b[0] = damageFormat

	for p, isLost := range d.lost {
		if isLost {
			b[1+p/8] |= 1 << (p % 8)
		}
	}

	if d.hasFencedDirs.Load() {
		b[0] = damageFormatFenced
	}
	b = append(b, 0, 0)
	b = append(b, strings.Join(slices.Sorted(maps.Keys(d.tables)), "\n")...)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func (d *damageNotes) decode(b []byte) error {
	head := 1 + len(d.lost)/8
	if len(b) < head+4 || b[0] < damageFormatFirst || b[0] > damageFormatFenced ||
		crc32.Checksum(b[:len(b)-4], castagnoli) != binary.BigEndian.Uint32(b[len(b)-4:]) {
		return fmt.Errorf("damage notes of %d bytes: %w", len(b), store.ErrCorrupt)
	}

	tables := string(b[head : len(b)-4])
	if b[0] != damageFormatFirst {
		_, rest, ok := strings.Cut(tables[min(1, len(tables)):], "\x00")
		if !ok {
			return fmt.Errorf("damage notes without their lists: %w", store.ErrCorrupt)
		}
		tables = rest
	}

	d.hasFencedDirs.Store(b[0] == damageFormatFenced)
	for p := range d.lost {
		if b[1+p/8]&(1<<(p%8)) != 0 {
			d.markLost(ring.Partition(p))
		}
	}

	for t := range strings.FieldsSeq(tables) {
		d.addTable(t)
	}
	return nil
}

// Damage describes the damaged tables and the lost partitions. It is empty if there are none.
func (r *Replica) Damage() string {
	text, _ := r.DamageAmong(ring.PartitionsMax)
	return text
}

// DamageAmong is [Replica.Damage] for a cluster with so many partitions, and also counts the lost
// ones. A replica does not know that number, so it may mark partitions that do not exist.
func (r *Replica) DamageAmong(partitions int) (text string, lost int) {
	var parts []string
	if tables := r.damage.damagedTables(""); len(tables) > 0 {
		parts = append(parts, "damaged until the next start: "+strings.Join(tables, ", "))
	}

	marked := r.Lost()
	lost, _ = slices.BinarySearch(marked, ring.Partition(partitions))
	switch {
	case lost == partitions:
		parts = append(parts, "other owners restore all partitions")
	case lost > 0:
		parts = append(parts, fmt.Sprintf("other owners restore %d of %d partitions", lost, partitions))
	case len(marked) > 0:
		parts = append(parts, "finishing the recovery")
	}
	return strings.Join(parts, "; "), lost
}

// Lost returns the partitions of which records may be missing because files were damaged or
// replaced. Reads of their keys fail with a *RefillError until Recovered is called.
func (r *Replica) Lost() []ring.Partition {
	return r.damage.lostPartitions()
}
