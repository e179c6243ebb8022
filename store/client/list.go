package client

import (
	"context"
	"iter"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

// List returns one page of the keys that begin with a prefix and have a value, in byte order. The
// page starts after the key after and has up to limit keys, at most store.PageKeysMax.
// [Client.Keys] iterates over all pages.
//
// It queries all owners of all partitions, and fails if any partition lacks a read quorum. It
// therefore returns every key that a strict read would find.
func (c *Client) List(ctx context.Context, prefix, after store.Key, limit int) (page store.KeyPage, err error) {
	ctx = c.withRequestID(ctx)
	r := &storepb.ListRequest{Prefix: []byte(prefix), After: []byte(after), Limit: uint32(limit)}
	err = c.callAnyNode(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) error {
		reply, err := storepb.NewKeysClient(conn).List(ctx, r)
		if err != nil {
			return err
		}
		page = store.KeyPage{Next: store.Key(reply.GetNext())}
		for _, key := range reply.GetKeys() {
			page.Keys = append(page.Keys, store.Key(key))
		}
		return nil
	})
	if err != nil {
		return store.KeyPage{}, &Error{Op: "list", Err: err, Request: store.RequestOf(ctx), definite: true}
	}
	return page, nil
}

// Keys iterates over all keys that begin with a prefix and have a value, fetching a page at a
// time. A key that is written or deleted concurrently may or may not appear. An error ends the
// iteration.
func (c *Client) Keys(ctx context.Context, prefix store.Key) iter.Seq2[store.Key, error] {
	return func(yield func(store.Key, error) bool) {
		var page store.KeyPage
		for more := true; more; more = page.Next != "" {
			var err error
			page, err = c.List(ctx, prefix, page.Next, store.PageKeysMax)
			if err != nil {
				yield("", err)
				return
			}
			for _, key := range page.Keys {
				if !yield(key, nil) {
					return
				}
			}
		}
	}
}
