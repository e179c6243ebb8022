package storage

import (
	"encoding/binary"
	"hash/crc32"
	"path"
	"slices"
	"strings"
	"testing"

	"cartwheel/store/ring"
)

// openRuined writes a record, damages the manifest, and starts the node, which sets its data aside.
func openRuined(t *testing.T, d *disk) *Replica {
	t.Helper()
	r := d.open(t)
	mustPut(t, r, "a", "", 1, nil)
	closeReplica(t, r)
	names, err := d.fs.List("node/data")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if at := path.Join("node/data", name); strings.HasPrefix(name, "MANIFEST") {
			b := contentOf(t, d.fs, at)
			b[len(b)/2] ^= 1
			overwrite(t, d.fs, at, b)
		}
	}
	return d.open(t)
}

// refill recovers the lost partitions before end. No other node owns those before sole.
func refill(t *testing.T, r *Replica, sole, end ring.Partition) {
	t.Helper()
	for _, p := range r.Lost() {
		if p < end {
			if err := r.Recovered(t.Context(), p, p < sole); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func wantAside(t *testing.T, d *disk, want ...string) {
	t.Helper()
	names, err := d.fs.List("node")
	names = slices.DeleteFunc(names, func(n string) bool { return !strings.HasPrefix(n, "data.") })
	if slices.Sort(names); err != nil || !slices.Equal(names, want) {
		t.Errorf("set aside: %q, %v, want %q", names, err, want)
	}
}

func TestOnlyARestoredDatabaseIsDeletedAfterARestart(t *testing.T) {
	for sole, want := range map[ring.Partition][]string{0: nil, 64: {"data.damaged"}} {
		d := newDisk("a")
		r := openRuined(t, d)
		refill(t, r, sole, 100)
		d.crash(t, r)
		r = d.open(t)
		wantAside(t, d, "data.damaged")
		refill(t, r, sole, ring.PartitionsMax)
		wantAside(t, d, want...)
		closeReplica(t, r)
	}
}

func TestNotesThatDoNotSayWhatMayBeDeletedDeleteNothing(t *testing.T) {
	first := make([]byte, 1+ring.PartitionsMax/8)
	first[0], first[1+200/8] = 1, 1
	first = binary.BigEndian.AppendUint32(first, crc32.Checksum(first, castagnoli))
	for lost, notes := range map[int][]byte{1: first, ring.PartitionsMax: []byte("damaged")} {
		d := newDisk("a")
		closeReplica(t, openRuined(t, d))
		overwrite(t, d.fs, "node/damage", notes)
		r := d.open(t)
		if got := r.Lost(); len(got) != lost || !slices.Contains(got, 200) {
			t.Errorf("%d partitions are lost, want %d with partition 200", len(got), lost)
		}
		refill(t, r, 0, ring.PartitionsMax)
		wantAside(t, d, "data.damaged")
		closeReplica(t, r)
	}
}
