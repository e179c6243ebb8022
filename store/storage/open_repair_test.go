package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
)

// readTestFile reads a file.
func readTestFile(t testing.TB, fs vfs.FS, file string) []byte {
	t.Helper()
	f, err := fs.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(f)
	if err = errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	return b
}

// overwrite replaces a file's bytes.
func overwrite(t testing.TB, fs vfs.FS, file string, b []byte) {
	t.Helper()
	f, err := fs.Create(file, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Write(bytes.Clone(b))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
}

// filesOf returns all files with content, sorted.
func filesOf(t testing.TB, fs vfs.FS) (files []string) {
	t.Helper()
	if err := eachFile(fs, "node", func(file string, size int64) error {
		if size > 0 {
			files = append(files, path.Join("node", file))
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	slices.Sort(files)
	return files
}

// After a bit flip in any file the node still starts. It returns each record unchanged, or reports
// that the partition is damaged. After merging another owner's records, its hash trees equal that
// owner's.
func TestBitFlipInAnyFileIsRepaired(t *testing.T) {
	keys := make([]store.Key, 200)
	for i := range keys {
		keys[i] = store.Key(fmt.Sprintf("%0*d", 4+i%4, i))
	}

	for _, end := range []string{"closed", "killed"} {
		t.Run(end, func(t *testing.T) {
			ctx := t.Context()
			d, peer := newDisk("a"), newDisk("b").open(t)
			defer closeReplica(t, peer)

			r := d.open(t)
			for i := range 3 * len(keys) {
				key := keys[i%len(keys)]
				s := mustPut(t, r, key, "", i, mustRecord(t, r, key).Vector)
				mustMerge(t, peer, key, "", s)
				if i == len(keys) || i == 2*len(keys) {
					if err := r.engines["data"].db.Flush(); err != nil {
						t.Fatal(err)
					}
				}
			}

			// damage at the very end of a log looks like a write that was cut off
			if err := r.KeepHistory(ctx, []byte("layouts")); err != nil {
				t.Fatal(err)
			}
			if end == "closed" {
				closeReplica(t, r)
			} else {
				d.crash(t, r)
			}

			want := peer.TreeRoots(anyPartition)
			files, hit := filesOf(t, d.fs), map[string]int{}
			rnd := rand.New(rand.NewPCG(7, 7))
			for n := range 3 * len(files) {
				file := files[n%len(files)]
				whole := readTestFile(t, d.fs, file)
				at := rnd.IntN(8 * len(whole))
				wrong := &disk{name: "a", fs: d.fs.CrashClone(vfs.CrashCloneCfg{}), life: 9}
				b := bytes.Clone(whole)
				b[at/8] ^= 1 << (at % 8)
				overwrite(t, wrong.fs, file, b)
				what := fmt.Sprintf("bit %d of %s", at, file)
				r, err := wrong.tryOpen()
				if err != nil {
					t.Fatalf("%s: %v", what, err)
				}
				kind := strings.TrimLeft(path.Base(file), "0123456789")

				// Restart the node whenever a check finds a damaged table.
				for n := 0; ; n++ {
					if _, err := r.CheckTrees(ctx); err != nil && !errors.Is(err, store.ErrCorrupt) {
						t.Fatalf("%s: CheckTrees = %v, want nil or ErrCorrupt", what, err)
					}
					lost := restoreFromPeer(t, what, r, peer, keys, hit, kind)
					if kind == ".log" && lost > 1 { // one flipped bit damages one write
						t.Fatalf("%s: %d records were lost; want at most 1", what, lost)
					}
					if len(r.damage.damagedTables("")) == 0 {
						break
					}
					if n > 3 {
						t.Fatalf("%s: still damaged after %d starts: %v", what, n, r.damage.damagedTables(""))
					}
					closeReplica(t, r)
					r = wrong.open(t)
				}

				if got := r.TreeRoots(anyPartition); !slices.Equal(got, want) {
					t.Fatalf("%s: trees differ after the repair", what)
				}

				for _, p := range r.Lost() {
					if err := r.Recovered(ctx, p); err != nil {
						t.Fatalf("%s: %v", what, err)
					}
				}

				if c := mustCheck(t, r); c.Drift()+c.Damaged > 0 {
					t.Fatalf("%s: check after the repair: %+v; want no drift or damage", what, c)
				}
				closeReplica(t, r)
			}

			t.Log("mended:", hit)
			if hit[".sst"] == 0 || end == "killed" && hit[".log"] == 0 {
				t.Error("no damage was met")
			}
		})
	}
}

// restoreFromPeer compares all records with the peer's, and merges the peer's copy of each one that
// is reported as damaged. It returns how many were missing.
func restoreFromPeer(
	t testing.TB, what string, r, peer *Replica, keys []store.Key, hit map[string]int, kind string,
) (lost int) {
	t.Helper()
	ctx := context.Background()
	for _, key := range keys {
		theirs := mustRecord(t, peer, key)
		got, err := r.Get(ctx, partitionOf(key), key)
		if err == nil && got.Equal(theirs) {
			continue
		}
		if !errors.Is(err, store.ErrCorrupt) {
			t.Fatalf("%s: %q is %v, %v, want %v", what, key, got, err, theirs)
		}
		hit[kind]++
		if mustMerge(t, r, key, "", theirs) {
			lost++
		}
		if _, err := r.Restore(ctx, partitionOf(key), key, "b", []store.NodeID{"b"}); err != nil {
			t.Fatalf("%s: restore %q: %v", what, key, err)
		}
	}
	return lost
}

// Each chunk has its log's number. A bit flip can turn that into the next log's number, which must
// not be mistaken for the end marker.
func TestDamagedLogNumberIsNoEndMarker(t *testing.T) {
	d := newDisk("a")
	r := d.open(t)
	for i := range 20 {
		mustPut(t, r, "a", "", i, mustRecord(t, r, "a").Vector)
	}

	closeReplica(t, r)
	const file = "node/data/000002.log"
	b := readTestFile(t, d.fs, file)
	l := logFile{number: 2}
	first, ok := l.chunkAt(b, 0)
	if !ok || b[first.end+7] != 2 {
		t.Fatalf("no second chunk at %d", first.end)
	}

	b[first.end+7] = 3
	if err := l.findValidEnd(bytes.NewReader(b)); err != nil || !l.corrupted || l.end != int64(first.end) ||
		len(l.laterRecords) < 20 {
		t.Errorf("ends at %d, rotten %v, %d later records, %v; want %d, true, at least 20",
			l.end, l.corrupted, len(l.laterRecords), err, first.end)
	}
}
