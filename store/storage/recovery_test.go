package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strings"
	"testing"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// dataFile returns the path of the last file of the data whose name begins or ends with text.
func dataFile(t *testing.T, d *disk, text string) string {
	t.Helper()
	names, err := d.fs.List("node/data")
	names = slices.DeleteFunc(names, func(n string) bool {
		return !strings.HasPrefix(n, text) && !strings.HasSuffix(n, text)
	})
	if err != nil || len(names) == 0 {
		t.Fatalf("no file with %q: %v", text, err)
	}
	return path.Join("node/data", slices.Max(names))
}

func flipMiddleBit(t *testing.T, d *disk, file string) {
	t.Helper()
	b := readTestFile(t, d.fs, file)
	b[len(b)/2] ^= 1
	overwrite(t, d.fs, file, b)
}

// loseDatabase closes r, damages its manifest, and opens it again with an empty database.
func loseDatabase(t *testing.T, d *disk, r *Replica) *Replica {
	t.Helper()
	closeReplica(t, r)
	flipMiddleBit(t, d, dataFile(t, d, "MANIFEST-"))
	return d.open(t)
}

func flushData(t *testing.T, r *Replica) {
	t.Helper()
	if err := r.engines["data"].db.Flush(); err != nil {
		t.Fatal(err)
	}
}

// finishRecovery marks all lost partitions as recovered, and checks which directories are left.
func finishRecovery(t *testing.T, r *Replica, want ...string) {
	t.Helper()
	for _, p := range r.Lost() {
		if err := r.Recovered(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	if got := r.DamagedDirs(); !slices.Equal(got, want) {
		t.Errorf("damaged directories: %q, want %q", got, want)
	}
}

func mustSalvage(t *testing.T, r *Replica, dir string) {
	t.Helper()
	if _, _, err := r.Salvage(t.Context(), dir); err != nil {
		t.Fatal(err)
	}
}

// The node has two versions of "a" in turn, the first in a table and the second in its log, and a
// record of "b".
func TestDamagedDirectoryIsDeletedOnlyIfItsWritesAreRestored(t *testing.T) {
	for name, c := range map[string]struct {
		restored string // which states other owners have
		kept     bool
	}{
		"nothing":          {"", true},
		"only a new write": {"new", true},
		"one key of two":   {"a2", true},
		"an older version": {"a1 b", true},
		"everything":       {"a2 b", false},
		"a newer version":  {"a3 b", false},
	} {
		t.Run(name, func(t *testing.T) {
			d, peer := newDisk("a"), openReplica(t, newDisk("b"))
			r, states := d.open(t), map[string]version.Set{}
			states["a1"], states["b"] = mustPut(t, r, "a", "", 1, nil), mustPut(t, r, "b", "", 2, nil)
			flushData(t, r)
			states["a2"] = mustPut(t, r, "a", "", 3, states["a1"].Vector)
			states["a3"] = mustPut(t, peer, "a", "", 4, states["a2"].Vector)
			states["new"] = mustPut(t, peer, "n", "", 5, nil)
			r = loseDatabase(t, d, r)
			for state := range strings.FieldsSeq(c.restored) {
				mustMerge(t, r, store.Key(state[:1]), "", states[state])
			}

			d.crash(t, r)
			r = openReplica(t, d)
			if !c.kept {
				finishRecovery(t, r)
				return
			}

			finishRecovery(t, r, "data.damaged")
			mustSalvage(t, r, "data.damaged")
			if !mustGet(t, r, "a").Equal(states["a2"]) || !mustGet(t, r, "b").Equal(states["b"]) {
				t.Errorf("salvaged %v and %v, want %v and %v",
					mustGet(t, r, "a"), mustGet(t, r, "b"), states["a2"], states["b"])
			}
			finishRecovery(t, r)
		})
	}
}

func TestLaterRecoveryKeepsEarlierDirectory(t *testing.T) {
	d := newDisk("a")
	r := d.open(t)
	mustPut(t, r, "old", "", 1, nil)
	r = loseDatabase(t, d, r)
	finishRecovery(t, r, "data.damaged")
	written := mustPut(t, r, "new", "", 2, nil)
	r = loseDatabase(t, d, r)
	defer closeReplica(t, r)
	mustMerge(t, r, "new", "", written)
	finishRecovery(t, r, "data.damaged")
}

// A sloppy quorum may leave a write only in hints. A hint that was delivered no longer counts.
func TestUndeliveredHintsAreKept(t *testing.T) {
	for delivered, want := range map[bool][]string{false: {"hints.damaged"}, true: nil} {
		d := newDisk("a")
		r := d.open(t)
		mustPut(t, r, "a", "b", 1, nil)
		if err := r.engines["hints"].db.Flush(); err != nil {
			t.Fatal(err)
		}
		if delivered {
			if _, err := r.DropHint(t.Context(), allHints(t, r, "b")[0]); err != nil {
				t.Fatal(err)
			}
		}
		r = loseDatabase(t, d, r)
		finishRecovery(t, r, want...)
		closeReplica(t, r)
	}
}

func TestDirectoryWithUnknownFileIsKept(t *testing.T) {
	d := newDisk("a")
	r := loseDatabase(t, d, d.open(t))
	defer closeReplica(t, r)
	overwrite(t, d.fs, "node/data.damaged/notes.txt", []byte("an operator's"))
	finishRecovery(t, r, "data.damaged")
	for _, dir := range []string{"data", "../node/data.damaged", "hints.damaged"} {
		if _, _, err := r.Salvage(t.Context(), dir); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("salvage %q: %v, want ErrInvalid", dir, err)
		}
	}
}

// The node is the only owner. Whatever it removes in order to start must still be on its disk.
func TestRepairKeepsTheDamagedBytes(t *testing.T) {
	for _, c := range []struct {
		file     string
		readable int // of 300 records at least, after a salvage
	}{{".sst", 250}, {".log", 299}, {"marker.manifest", 300}} {
		t.Run(c.file, func(t *testing.T) {
			d := newDisk("a")
			r := d.open(t)
			key := func(i int) store.Key { return store.Key(fmt.Sprintf("%04d", i)) }
			for i := range 300 {
				mustPut(t, r, key(i), "", i, nil)
			}
			if c.file != ".log" {
				flushData(t, r)
			}

			closeReplica(t, r)
			file := dataFile(t, d, c.file)
			if c.file == "marker.manifest" {
				if err := d.fs.Remove(file); err != nil {
					t.Fatal(err)
				}
				file = dataFile(t, d, ".sst")
			} else {
				flipMiddleBit(t, d, file)
			}

			before := readTestFile(t, d.fs, file)
			r = d.open(t)
			_, _ = r.CheckTrees(t.Context()) // finds the damaged table
			closeReplica(t, r)
			d.crash(t, d.open(t))
			r = openReplica(t, d)
			finishRecovery(t, r, "data.damaged")
			if !bytes.Equal(readTestFile(t, d.fs, "node/data.damaged/"+path.Base(file)), before) {
				t.Error("the copy differs from the damaged file")
			}

			mustSalvage(t, r, "data.damaged")
			readable := 0
			for i := range 300 {
				if mustGet(t, r, key(i)).HasWrite(writeID(i)) {
					readable++
				}
			}
			if kept := len(r.DamagedDirs()) > 0; readable < c.readable || kept != (c.readable < 300) {
				t.Errorf("%d records are back, want %d; directory kept: %v", readable, c.readable, kept)
			}
		})
	}
}

func TestRestoreOfBackupKeepsLeftoverHints(t *testing.T) {
	d := newDisk("a")
	r := d.open(t)
	backup, err := r.Backup(t.Context(), "monday", 0)
	if err != nil {
		t.Fatal(err)
	}

	hinted := mustPut(t, r, "a", "b", 1, nil)
	closeReplica(t, r)
	if err := errors.Join(d.fs.RemoveAll("node/data"), RestoreBackup(d.fs, backup.Dir, "node")); err != nil {
		t.Fatal(err)
	}

	r = openReplica(t, d)
	if mustSalvage(t, r, "hints.damaged"); !mustGet(t, r, "a").Equal(hinted) {
		t.Errorf("salvaged %v, want %v", mustGet(t, r, "a"), hinted)
	}
}

// Release 7997d1e lists the directories that it may delete. That list is no proof.
func TestOldOrCorruptedDamageNotesDeleteNothing(t *testing.T) {
	notes := func(format byte, rest string) []byte {
		b := make([]byte, 1+ring.PartitionsMax/8)
		b[0], b[1+200/8] = format, 1
		b = append(b, rest...)
		return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	}
	for _, c := range []struct {
		notes []byte
		lost  int
	}{
		{notes(1, ""), 1},
		{notes(2, "\x00data.damaged\nhints.damaged\x00"), 1},
		{[]byte("damaged"), ring.PartitionsMax},
	} {
		d := newDisk("a")
		r := d.open(t)
		mustPut(t, r, "a", "", 1, nil)
		closeReplica(t, loseDatabase(t, d, r))
		overwrite(t, d.fs, "node/damage", c.notes)
		r = d.open(t)
		if got := r.Lost(); len(got) != c.lost || !slices.Contains(got, 200) {
			t.Errorf("%d partitions are lost, want %d with partition 200", len(got), c.lost)
		}
		finishRecovery(t, r, "data.damaged")
		closeReplica(t, r)
	}
}

func TestDamageCountsOnlyPartitionsThatExist(t *testing.T) {
	d := newDisk("a")
	r := loseDatabase(t, d, d.open(t))
	defer closeReplica(t, r)
	for p, want := range []string{"all partitions", "1 of 2 partitions", "finishing the recovery"} {
		if text, lost := r.DamageAmong(2); !strings.HasSuffix(text, want) || lost != 2-p {
			t.Errorf("got %q and %d, want %q and %d", text, lost, want, 2-p)
		}
		if err := r.Recovered(t.Context(), ring.Partition(p)); err != nil {
			t.Fatal(err)
		}
	}
}

// The notes of a node that has discarded its data say that its database must be set aside. By the
// next start, an operator has deleted it, and perhaps restored a backup in its place.
func TestDiscardedDatabaseIsReplacedByHand(t *testing.T) {
	for _, restore := range []bool{false, true} {
		d := newDisk("a")
		r := d.open(t)
		mustPut(t, r, "k", "", 1, nil)
		backup, err := r.Backup(t.Context(), "monday", 0)
		if err != nil {
			t.Fatal(err)
		}
		if err := r.Discard(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		closeReplica(t, r)

		err = d.fs.RemoveAll("node/data")
		if err == nil && restore {
			err = RestoreBackup(d.fs, backup.Dir, "node")
		}
		if err != nil {
			t.Fatal(err)
		}

		got, err := openReplica(t, d).Get(t.Context(), partitionOf("k"), "k")
		if _, refills := errors.AsType[*RefillError](err); refills == restore || got.HasWrite(writeID(1)) != restore {
			t.Errorf("restore is %t: got %v, %v; want the backup's write, or else a refill", restore, got, err)
		}
	}
}
