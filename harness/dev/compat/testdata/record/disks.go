//go:build ignore

// Disks makes the disks on which a simulated cluster of a later release can begin. record.sh runs
// it among the source of the release that writes them.
//
//	go run disks.go FILE.zip
//
// Of five nodes, n1 and n2 are killed, and n3 and n4 end in good order. The disk of n5 is left out.
// The others hold hints for some of its keys, and anti-entropy has to bring it the rest.
// The owners of partition 0 have its archive from another cluster, as the backup "whole", and two
// damaged copies. values.json has the values of each key, those of the archive included.
package main

import (
	"archive/zip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"path"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/reference/sim/bubble"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/merkle"
	"cartwheel/store/node"
	"cartwheel/store/ring"
)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: disks FILE.zip")
	}
	file := must(os.Create(os.Args[1]))
	out := zip.NewWriter(file)
	check(bubble.Run(func() { record(context.Background(), out) }))
	check(out.Close())
	check(file.Close())
}

func start(ctx context.Context, seed uint64) (*sim.Cluster, map[store.NodeID]sim.NodeEnv) {
	envs := map[store.NodeID]sim.NodeEnv{}
	open := sim.Store(func(c *node.Config) { c.Partitions, c.MemtableSizeBytes = 16, 8<<10 })
	c := must(sim.New(sim.Options{Seed: seed, Open: func(s sim.NodeEnv) (sim.Process, error) {
		envs[s.ID] = s
		s.FS = struct{ vfs.FS }{s.FS} // it stands for a disk: nodes write no archives into memory
		return open(s)
	}}))
	check(c.Start(ctx))
	return c, envs
}

// archive has another cluster write some keys of partition 0, and gives its owners the archive.
func archive(ctx context.Context, out *zip.Writer) map[store.Key][]string {
	c, envs := start(ctx, 1)
	kv := client.New(must(c.Conn(0, "n1")), client.Options{})
	values, l := map[store.Key][]string{}, must(kv.Layout(ctx))
	for n := 0; len(values) < 5; n++ {
		if key := store.Key(fmt.Sprint("archived-", n)); ring.PartitionOf(key, 16) == 0 {
			must(kv.Put(ctx, key, []byte(key), nil, store.WriteOptions{W: 3}))
			values[key] = []string{string(key)}
		}
	}
	for _, id := range l.Partitions[0][:l.Replicas] {
		must(client.NewAdmin(must(c.Conn(0, harness.NodeID(id)))).Archive(ctx, "whole", 0))
		const name = "partition-0000"
		f := must(envs[id].FS.Open(path.Join(envs[id].Dir, "backups", "whole", name)))
		whole := must(io.ReadAll(f))
		check(f.Close())
		flipped := slices.Clone(whole)
		flipped[len(whole)/2] ^= 1
		for i, text := range [][]byte{whole, whole[:len(whole)-9], flipped} {
			to := path.Join(string(id), "backups", []string{"whole", "cut", "flipped"}[i], name)
			if id != "n5" {
				must(must(out.Create(to)).Write(text))
			}
		}
	}
	check(kv.Close())
	check(c.Stop(ctx))
	return values
}

func record(ctx context.Context, out *zip.Writer) {
	values := archive(ctx, out)
	c, envs := start(ctx, 0)
	kv := client.New(must(c.Conn(0, "n1")), client.Options{})
	keys := neighbours(must(kv.Layout(ctx)))
	early := len(keys)
	for i := range 18 {
		keys = append(keys, store.Key(fmt.Sprint("released-", i)))
	}
	for i, key := range keys {
		if i == early {
			check(c.Kill(ctx, "n5"))
			time.Sleep(10 * time.Second) // of virtual time, in which the others notice
		}
		o := store.WriteOptions{W: 3}
		var last store.WriteResult
		for n := range 1 + i%2 { // without a context, so they are concurrent
			values[key] = append(values[key], fmt.Sprintf("value %d of %s", n, key))
			last = must(kv.Put(ctx, key, []byte(values[key][n]), nil, o))
		}
		if i%6 == 0 {
			must(kv.Delete(ctx, key, last.Context, o))
			values[key] = nil
		}
	}
	check(kv.Close())
	for i, end := range []func(context.Context, harness.NodeID) error{
		c.Kill, c.Kill, c.Terminate, c.Terminate,
	} {
		id := fmt.Sprint("n", i+1)
		check(end(ctx, harness.NodeID(id)))
		s := envs[store.NodeID(id)]
		pack(out, id, s.FS, s.Dir)
	}
	check(json.NewEncoder(must(out.Create("values.json"))).Encode(values))
	check(c.Stop(ctx))
}

// neighbours returns keys of n5 that share a segment of a hash tree, as only those of a large store
// would.
func neighbours(l client.Layout) (keys []store.Key) {
	p := slices.IndexFunc(l.Partitions, func(list []store.NodeID) bool { return list[1] == "n5" })
	for n := 0; len(keys) < 10; n++ {
		key := store.Key(fmt.Sprint("released.", n))
		if merkle.SegmentOf(key) == 1 && int(ring.PartitionOf(key, len(l.Partitions))) == p {
			keys = append(keys, key)
		}
	}
	return keys
}

func pack(out *zip.Writer, to string, fs vfs.FS, from string) {
	if !must(fs.Stat(from)).IsDir() {
		f := must(fs.Open(from))
		must(io.Copy(must(out.Create(to)), f))
		check(f.Close())
		return
	}
	for _, name := range slices.Sorted(slices.Values(must(fs.List(from)))) {
		pack(out, path.Join(to, name), fs, path.Join(from, name))
	}
}
