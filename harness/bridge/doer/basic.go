package doer

import (
	"context"
	"errors"

	"cartwheel/harness"
)

var errFloor = errors.New("this client does not support reads with a floor")

// Basic is a client's method Do. A client that embeds it has Get, Put and Delete. They ignore the
// options of reads and writes, but refuse a floor, which would change what a read may return.
type Basic func(context.Context, harness.Op) (harness.Reading, error)

// Get reads a key.
func (do Basic) Get(ctx context.Context, key string, o harness.ReadOptions) (harness.Reading, error) {
	if o.Floor != "" {
		return harness.Reading{}, harness.NotDone(errFloor)
	}
	return do(ctx, harness.Op{F: harness.Get, Key: key})
}

// Put writes a value.
func (do Basic) Put(
	ctx context.Context, key, value string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return do(ctx, harness.Op{F: harness.Put, Key: key, Value: value, Context: token})
}

// Delete removes a key.
func (do Basic) Delete(ctx context.Context, key string, token []byte, _ harness.WriteOptions) (harness.Reading, error) {
	return do(ctx, harness.Op{F: harness.Delete, Key: key, Context: token})
}
