package reference

import (
	"cmp"
	"errors"
	"fmt"

	"cartwheel/harness"
	"cartwheel/store"
	storenode "cartwheel/store/node"
)

// LastWriteWins is the prefix of keys for which the store keeps only the last of concurrent
// writes. Workloads use it to show why siblings are needed, and that the checkers notice the lost
// writes.
const LastWriteWins = "lww/"

// OwnerKeys is the prefix of keys whose requests need answers from the owners, even in sloppy
// quorums. Workloads that use it leave all request options to the defaults of the bucket.
const OwnerKeys = "owners/"

// ownerKeysQuorum is how many owners those requests need.
const ownerKeysQuorum = 2

// bucketFlags returns the buckets of a cluster that the harness starts, in the syntax of the
// --bucket flag.
func bucketFlags(o harness.StoreOptions) []string {
	all := []string{
		"lww:last-write-wins",
		fmt.Sprintf("owners:r=%d,w=%[1]d,pr=%[1]d,pw=%[1]d,repair=blocking", ownerKeysQuorum),
	}
	if o.Durability != "" {
		all = []string{":durability=all", all[0] + ",durability=all", all[1] + ",durability=all"}
	}
	if o.Bucket != "" {
		all = append(all, "drawn:"+o.Bucket)
	}
	return all
}

// bucketsAndDurability returns the buckets of a cluster that the harness starts, and the default
// durability of its nodes.
func bucketsAndDurability(o harness.StoreOptions) (buckets store.Buckets, durability store.Durability) {
	durability, err := store.ParseDurability(cmp.Or(o.Durability, "all"))
	for _, text := range bucketFlags(o) {
		b, parseErr := store.ParseBucket(text)
		buckets, err = append(buckets, b), errors.Join(err, parseErr)
	}
	if err != nil {
		panic(err) // the harness generated these strings
	}
	return buckets, durability
}

// configureAlone configures a simulated node to start a one-node cluster, with one copy of each
// key.
func configureAlone(o harness.StoreOptions) func(*storenode.Config) {
	return func(c *storenode.Config) { c.N, c.Partitions = 1, o.Partitions }
}
