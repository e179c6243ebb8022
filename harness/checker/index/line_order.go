package index

import (
	"hash/maphash"

	"cartwheel/harness"
)

// A lineBuckets groups a shard's lines by a hash of their key, for cache locality. The lines of one
// key stay in order.
type lineBuckets struct {
	bucket []uint16 // bucket of each line; 0 if the line belongs to another shard
	next   []int32  // for each bucket, the next free position in order
	order  []int32
}

// There is one bucket for every bucketLines lines, up to bucketsMax.
const (
	bucketsMax  = 1 << 13
	bucketLines = 8
)

var shardSeed = maphash.MakeSeed() // random: the sharding does not affect results

// linesOfShard returns the positions in h of one shard's lines, grouped by bucket.
func (d *lineBuckets) linesOfShard(h []harness.Op, shard, shards uint64) []int32 {
	buckets := uint64(min(len(h)/bucketLines+1, bucketsMax))
	d.bucket = append(d.bucket[:0], make([]uint16, len(h))...)
	d.next = append(d.next[:0], make([]int32, buckets+1)...)
	mine := 0
	for i := range h {
		hash := maphash.String(shardSeed, h[i].Key)
		if hash%shards != shard {
			continue
		}
		b := hash/shards%buckets + 1
		d.bucket[i] = uint16(b)
		d.next[b]++
		mine++
	}

	at := int32(0)
	for b := range d.next {
		at, d.next[b] = at+d.next[b], at
	}

	d.order = append(d.order[:0], make([]int32, mine)...)
	for i, b := range d.bucket {
		if b > 0 {
			d.order[d.next[b]] = int32(i)
			d.next[b]++
		}
	}
	return d.order
}
