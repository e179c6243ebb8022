package client

import (
	"context"

	"golang.org/x/sync/errgroup"

	"cartwheel/store"
)

// batchConcurrencyMax limits the requests in flight for one GetMany or WriteMany, because an
// overloaded node rejects requests.
const batchConcurrencyMax = 64

// A ReadOutcome is the result of one read of a GetMany.
type ReadOutcome struct {
	store.ReadResult
	Err error
}

// A WriteOutcome is the result of one write of a WriteMany.
type WriteOutcome struct {
	store.WriteResult
	Err error // [Outcome] tells whether the write may still appear
}

// GetMany reads several keys concurrently, with the same options. It returns one outcome per key,
// in the order of the keys. The reads are independent, like separate Gets: they are not a
// snapshot.
func (c *Client) GetMany(ctx context.Context, keys []store.Key, o store.ReadOptions) []ReadOutcome {
	out := make([]ReadOutcome, len(keys))
	c.forEachConcurrently(ctx, len(keys), func(ctx context.Context, i int) {
		out[i].ReadResult, out[i].Err = c.Get(ctx, keys[i], o)
	})
	return out
}

// WriteMany performs several puts and deletes concurrently. It returns one outcome per write, in
// the order of the writes. The writes are independent, like separate Puts and Deletes: some may
// take effect and others not, and two writes of one key become siblings.
//
// A write without an id gets a new one. To retry a write whose outcome is unknown, pass it again
// with the WriteID of its outcome: readers then see it once. An error of the retry implies nothing
// about the first attempt.
func (c *Client) WriteMany(ctx context.Context, writes []store.Write) []WriteOutcome {
	out := make([]WriteOutcome, len(writes))
	named := make([]writeRequest, len(writes))
	for i, w := range writes {
		named[i], out[i].Err = c.prepareWrite(w)
		out[i].WriteID = named[i].WriteID
	}
	c.forEachConcurrently(ctx, len(writes), func(ctx context.Context, i int) {
		if out[i].Err == nil {
			out[i].WriteResult, out[i].Err = c.sendWrite(ctx, named[i])
			out[i].WriteID = named[i].WriteID
		}
	})
	return out
}

// forEachConcurrently calls f for 0 to n-1 with limited concurrency, and waits for all calls.
// Request ids are assigned in index order, which keeps simulation deterministic.
func (c *Client) forEachConcurrently(ctx context.Context, n int, f func(ctx context.Context, i int)) {
	var calls errgroup.Group
	calls.SetLimit(batchConcurrencyMax)
	for i := range n {
		ctx := c.withRequestID(ctx)
		calls.Go(func() error {
			f(ctx, i)
			return nil
		})
	}
	_ = calls.Wait() // f stores its errors in the outcomes
}
