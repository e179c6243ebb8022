package reference

import (
	"context"

	"cartwheel/store"
	"cartwheel/store/client"
)

// A decoyBatchingClient sends each request in a batch (GetMany or WriteMany), between two decoys.
// If the library mixed up their outcomes, the history would show it. The decoys change nothing:
// they read the previous key, or are writes that every node refuses.
type decoyBatchingClient struct {
	kv          *client.Client
	lastReadKey store.Key // the key of the previous read
}

func (b *decoyBatchingClient) Get(ctx context.Context, key store.Key, o store.ReadOptions) (store.ReadResult, error) {
	keys := []store.Key{key, key, key}
	if b.lastReadKey != "" && len(o.Floor) == 0 { // a floor is valid for only one key
		keys[0], keys[2] = b.lastReadKey, b.lastReadKey
	}
	b.lastReadKey = key
	got := b.kv.GetMany(ctx, keys, o)[1]
	return got.ReadResult, got.Err
}

func (b *decoyBatchingClient) Put(
	ctx context.Context, key store.Key, value []byte, c store.Context, o store.WriteOptions,
) (store.WriteResult, error) {
	return b.write(ctx, store.Write{Key: key, Value: value, Context: c, Options: o})
}

func (b *decoyBatchingClient) Delete(
	ctx context.Context, key store.Key, c store.Context, o store.WriteOptions,
) (store.WriteResult, error) {
	return b.write(ctx, store.Write{Key: key, Tombstone: true, Context: c, Options: o})
}

func (b *decoyBatchingClient) write(ctx context.Context, w store.Write) (store.WriteResult, error) {
	refused := store.Write{Key: w.Key, Tombstone: true} // a delete needs a context
	got := b.kv.WriteMany(ctx, []store.Write{refused, w, refused})[1]
	return got.WriteResult, got.Err
}
