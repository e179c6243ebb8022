package storage

import (
	"context"
)

// recordSizeSampleCount is how many records MeanRecordBytes reads.
const recordSizeSampleCount = 1000

// MeanRecordBytes estimates the stored size of one of the node's records from the first thousand.
// It is 0 if there are none.
func (r *Replica) MeanRecordBytes(ctx context.Context) (uint64, error) {
	if err := r.gate.enter(ctx); err != nil {
		return 0, err
	}
	defer r.gate.leave()

	var records, size uint64
	err := r.data.Scan(dataPrefix, prefixEnd(dataPrefix), func(at, b []byte) bool {
		records++
		size += uint64(len(at) + len(b))
		return records < recordSizeSampleCount
	})
	if err != nil || records == 0 {
		return 0, err
	}
	return size / records, nil
}
