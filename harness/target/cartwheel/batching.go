package cartwheel

import (
	"context"

	"cartwheel/store"
	"cartwheel/store/client"
)

// A batchingClient sends each request in a batch (GetMany or WriteMany), between two decoys. If the
// library mixed up their outcomes, the history would show it. The decoys change nothing: they read
// the previous key, or are writes that every node refuses.
type batchingClient struct {
	kv   *client.Client
	last store.Key // the key of the previous read
}

func (b *batchingClient) Get(ctx context.Context, key store.Key, o store.ReadOptions) (store.ReadResult, error) {
	keys := []store.Key{key, key, key}
	if b.last != "" && len(o.Floor) == 0 { // a floor is valid for only one key
		keys[0], keys[2] = b.last, b.last
	}
	b.last = key
	got := b.kv.GetMany(ctx, keys, o)[1]
	return got.ReadResult, got.Err
}

func (b *batchingClient) Put(
	ctx context.Context, key store.Key, value []byte, c store.Context, o store.WriteOptions,
) (store.WriteResult, error) {
	return b.write(ctx, store.Write{Key: key, Value: value, Context: c, Options: o})
}

func (b *batchingClient) Delete(
	ctx context.Context, key store.Key, c store.Context, o store.WriteOptions,
) (store.WriteResult, error) {
	return b.write(ctx, store.Write{Key: key, Tombstone: true, Context: c, Options: o})
}

func (b *batchingClient) write(ctx context.Context, w store.Write) (store.WriteResult, error) {
	refused := store.Write{Key: w.Key, Tombstone: true} // a delete needs a context
	got := b.kv.WriteMany(ctx, []store.Write{refused, w, refused})[1]
	return got.WriteResult, got.Err
}
