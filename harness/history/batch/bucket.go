package batch

import (
	"encoding/binary"
	"iter"
	"slices"
	"sync"
)

const (
	bucketCount = 512
	extentBytes = 32 << 10 // a bucket writes this much at a time
)

// A bucket has the records of all keys with the same hash, in their original order. It only
// appends to its slices, so a copy of a bucket is a snapshot.
type bucket struct {
	written  []extent
	buffered []byte
	lines    int
	bytes    int64 // of the records
}

// hashKey is FNV-1a with its halves folded. It has no seed, so that a history always has the same
// batches, and its findings the same examples.
func hashKey(key string) uint64 {
	hash := uint64(14695981039346656037)
	for i := range len(key) {
		hash = (hash ^ uint64(key[i])) * 1099511628211
	}
	return hash ^ hash>>32
}

func (b *bucket) add(file *tempFile, record []byte) {
	if len(b.buffered) > 0 && len(b.buffered)+binary.MaxVarintLen64+len(record) > extentBytes {
		b.written = append(b.written, file.write(b.buffered))
		b.buffered = make([]byte, 0, extentBytes)
	}
	if len(b.buffered) > extentBytes/16 && cap(b.buffered) < extentBytes { // append would copy it many times
		b.buffered = append(make([]byte, 0, extentBytes), b.buffered...)
	}
	b.buffered = appendText(b.buffered, record)
	b.lines++
	b.bytes += int64(len(record))
}

var extentBuffers = sync.Pool{New: func() any { return new([extentBytes]byte) }}

func (b *bucket) records(file *tempFile) iter.Seq[encodedLine] {
	return func(yield func(encodedLine) bool) {
		yieldAll := func(data []byte) bool {
			for in := (decoder{data: string(data)}); !in.atEnd(); {
				if !yield(encodedLine(in.text())) {
					return false
				}
			}
			return true
		}

		reused := extentBuffers.Get().(*[extentBytes]byte)
		defer extentBuffers.Put(reused)

		buffer := reused[:]
		for _, e := range b.written {
			if buffer = file.read(e, buffer); buffer == nil || !yieldAll(buffer) {
				return
			}
		}
		yieldAll(b.buffered)
	}
}

// splitByKey divides the records of buckets into at most n parts, without dividing a key.
func splitByKey(records []encodedLine, n int) [][]encodedLine {
	if n <= 1 {
		return [][]encodedLine{records}
	}

	parts := make([][]encodedLine, n)
	for _, l := range records {
		i := hashKey(l.key()) / bucketCount % uint64(n)
		parts[i] = append(parts[i], l)
	}
	return slices.DeleteFunc(parts, func(part []encodedLine) bool { return len(part) == 0 })
}
