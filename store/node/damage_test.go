package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/node"
)

// flipBits flips a bit in each matching file of a stopped node, and returns the number of files.
func flipBits(t *testing.T, fs vfs.FS, dir string, match func(name string) bool) (flipped int) {
	t.Helper()
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range names {
		at := path.Join(dir, name)
		info, err := fs.Stat(at)
		if err != nil {
			t.Fatal(err)
		}
		if info.IsDir() {
			flipped += flipBits(t, fs, at, match)
			continue
		}
		if !match(name) || info.Size() == 0 {
			continue
		}

		f, err := fs.Open(at)
		if err != nil {
			t.Fatal(err)
		}

		b, err := io.ReadAll(f)
		if err = errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}

		b = bytes.Clone(b)
		b[len(b)/2] ^= 4
		if f, err = fs.Create(at, vfs.WriteCategoryUnspecified); err == nil {
			_, err = f.Write(b)
			err = errors.Join(err, f.Sync(), f.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		flipped++
	}
	return flipped
}

// A node with damaged files has lost acknowledged writes. It starts, but must not answer "not
// found" until it has copied them from the other owners.
func TestNodeWithDamagedFilesDoesNotHideWrites(t *testing.T) {
	for _, files := range []string{"MANIFEST", ".log", ".sst"} {
		t.Run(files, func(t *testing.T) {
			change := func(c *node.Config) { c.MemtableSizeBytes = 64 << 10 } // so that there are tables
			withConfiguredCluster(t, change, func(t *testing.T, c *cluster) {
				ctx := context.Background()
				key, owners := c.keyLedBy("n1")
				second, third := owners[1], owners[2]
				c.stop(third)
				if _, err := c.client("n1").Put(ctx, key, []byte("milk"), nil,
					store.WriteOptions{W: 2, Mode: store.Strict}); err != nil {
					t.Fatal(err)
				}

				for i := range 300 { // so that the write is not the last one of the log
					other := store.Key(fmt.Sprintf("%s/%d", key, i))
					if _, err := c.client("n1").Put(ctx, other, bytes.Repeat([]byte("x"), 200), nil,
						store.WriteOptions{}); err != nil {
						t.Fatal(err)
					}
				}

				c.stop(second)
				c.stop("n1")
				if flipBits(t, c.disks["n1"], "data", func(name string) bool {
					return strings.Contains(name, files)
				}) == 0 {
					t.Fatal("no such file")
				}

				c.start("n1")
				c.start(third)
				time.Sleep(time.Minute)
				res, err := c.client(third).Get(ctx, key, store.ReadOptions{R: 2, Mode: store.Strict})
				if err == nil && fmt.Sprint(values(res.Siblings)) != "[milk]" {
					t.Errorf("a read without the last owner that has the write shows %v", values(res.Siblings))
				}

				c.start(second)
				c.waitUntilSettled()
				if got := c.agreedState(key); fmt.Sprint(values(got.Siblings)) != "[milk]" {
					t.Errorf("all hold %v, want milk", values(got.Siblings))
				}
				if st, err := c.admin("n1").Status(ctx); err != nil || st.Damage != "" {
					t.Errorf("still damaged: %q, %v", st.Damage, err)
				}
			})
		})
	}
}

// A node with a new disk and its old id copies the missing data in batches, and refuses reads
// until it has finished.
func TestNewDiskIsFilledSoon(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		const keys = 2000
		for i := range keys {
			if _, err := c.client("n2").Put(ctx, store.Key(fmt.Sprint(i)), []byte("milk"), nil,
				store.WriteOptions{W: 3}); err != nil {
				t.Fatal(err)
			}
		}

		c.stop("n1")
		c.disks["n1"] = nil
		c.start("n1")
		began, refused := time.Now(), false
		for {
			st, err := c.admin("n1").Status(ctx)
			if err != nil {
				t.Fatal(err)
			}
			if refused = refused || st.Damage != ""; st.Settled {
				break
			}
			if time.Since(began) > time.Minute {
				t.Fatalf("still not settled: %q", st.Damage)
			}
			time.Sleep(50 * time.Millisecond)
		}

		st, err := c.admin("n1").Status(ctx)
		if err != nil || !refused || st.Counters["transfer_copied"] < keys/10 {
			t.Errorf("copied %d, refused reads: %v, %v; want at least %d, and refused reads",
				st.Counters["transfer_copied"], refused, err, keys/10)
		}
	})
}

// A node that has missed a bulk load has empty partitions, like a node with a new disk. But it has
// acknowledged none of these writes, so it must not wait for the owner that is cut off next.
func TestMajorityServesThroughTwoOutages(t *testing.T) {
	for _, healthyFor := range []time.Duration{0, time.Minute} {
		withClusterOfNodes(t, five[:3], nil, func(t *testing.T, c *cluster) {
			time.Sleep(healthyFor)
			c.net.partition([]store.NodeID{"n1", "n2"}, []store.NodeID{"n3"})
			keys := c.bulkLoad("n1")

			c.net.partition([]store.NodeID{"n2", "n3"}, []store.NodeID{"n1"})
			time.Sleep(time.Minute)
			c.wantBulkLoad("n2", keys)
		})
	}
}

// Only n1 and the old disk of n2 have the last write. A quorum of n2 and n3 would miss it.
func TestNewDiskRefusesReadsUntilAllOwnersHaveRefilledIt(t *testing.T) {
	withClusterOfNodes(t, five[:3], nil, func(t *testing.T, c *cluster) {
		keys := c.bulkLoad("n1")
		c.waitUntilSettled()

		c.stop("n3") // it must remember the old disk of n2 across a restart
		if _, err := c.client("n1").Put(t.Context(), "last", []byte("milk"), nil, store.WriteOptions{}); err != nil {
			t.Fatal(err)
		}

		c.stop("n1")
		c.stop("n2")
		c.disks["n2"] = nil
		c.start("n2")
		c.start("n3")
		time.Sleep(time.Minute)
		c.wantNoQuorum("n3", "last", strictRead)

		c.start("n1")
		c.waitUntilSettled()
		c.stop("n1")
		c.wantBulkLoad("n2", append(keys, "last"))
	})
}

// bulkLoad writes so many keys that anti-entropy copies each partition in bulk.
func (c *cluster) bulkLoad(through store.NodeID) (keys []store.Key) {
	c.t.Helper()
	for i := range 1000 {
		key := store.Key(fmt.Sprint(i))
		if _, err := c.client(through).Put(c.t.Context(), key, []byte("milk"), nil, store.WriteOptions{}); err != nil {
			c.t.Fatal(err)
		}
		keys = append(keys, key)
	}
	return keys
}

func (c *cluster) wantBulkLoad(through store.NodeID, keys []store.Key) {
	c.t.Helper()
	for _, key := range keys {
		got, err := c.client(through).Get(c.t.Context(), key, store.ReadOptions{})
		if err != nil || !slices.Equal(values(got.Siblings), []string{"milk"}) {
			c.t.Fatalf("get %s: %q, %v; want milk", key, values(got.Siblings), err)
		}
	}
}
