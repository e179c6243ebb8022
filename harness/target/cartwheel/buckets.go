package cartwheel

import (
	"cartwheel/harness"
	"cartwheel/store"
	storenode "cartwheel/store/node"
)

// LastWriteWins is the prefix of keys for which the store keeps only the last of concurrent
// writes. Workloads use it to show why siblings are needed, and that the checkers notice the lost
// writes.
const LastWriteWins = "lww/"

// Owners is the prefix of keys whose requests need answers from the owners, even in sloppy
// quorums. Workloads that use it leave all request options to the defaults of the bucket.
const Owners = "owners/"

// buckets has the buckets of every cluster that the harness starts, in the syntax of the --bucket
// flag.
var buckets = []string{"lww:last-write-wins", "owners:r=2,w=2,pr=2,pw=2,repair=blocking"}

// Configure sets up simulated nodes as [Command] does for those in containers.
func Configure(o harness.StoreOptions) func(*storenode.Config) {
	return func(c *storenode.Config) {
		for _, text := range buckets {
			b, err := store.ParseBucket(text)
			if err != nil {
				panic(err) // the texts are constants
			}
			c.Buckets = append(c.Buckets, b)
		}
		c.HintSizeBytesMax, c.HintRateBytes = o.HintBytes, o.HintRate
		c.CacheSizeBytes, c.MemtableSizeBytes = o.CacheBytes, o.MemtableBytes
		c.CheckInterval, c.TombstoneInterval = o.CheckInterval, o.TombstoneInterval
		c.Partitions, c.BatchKeys = o.Partitions, o.BatchKeys
		c.TombstoneGrace, c.AdmissionTarget = o.TombstoneGrace, o.Admission
		if o.NoAntiEntropy {
			c.RepairInterval = -1
		}
		if o.FlushAfter > 0 {
			c.ObjectBuffer, c.FlushAfter = true, o.FlushAfter
		}
	}
}
