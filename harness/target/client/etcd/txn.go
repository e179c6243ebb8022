package etcd

import (
	"cmp"
	"context"
	"errors"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
)

var errConflict = errors.New("a key changed during the transaction")

// runTransaction runs an optimistic transaction: it reads a snapshot, buffers its writes, and
// commits them if no key that it read has changed.
func (c *client) runTransaction(ctx context.Context, op harness.Op) (r harness.Reading, err error) {
	t := &optimisticTxn{client: c, values: make(map[string]string), written: make(map[string]bool)}
	result, err := txn.Execute(ctx, t, op)
	if err != nil {
		return r, harness.NotDone(err)
	}

	if len(t.written) > 0 {
		commit := transaction{Compare: t.unchanged}
		for key := range t.written {
			put := &keyValue{Key: []byte(key), Value: []byte(t.values[key])}
			commit.Success = append(commit.Success, operation{put})
		}
		a, err := c.call(ctx, "kv/txn", commit)
		if err != nil {
			return r, err
		} else if !a.Succeeded {
			return r, harness.NotDone(errConflict)
		}
	}
	return harness.Reading{Result: result}, nil
}

// optimisticTxn implements [txn.KeyAccessor].
type optimisticTxn struct {
	client    *client
	values    map[string]string // of the keys that were read or written
	written   map[string]bool
	revision  string // of the snapshot, which the first read chooses
	unchanged []comparison
}

func (t *optimisticTxn) Get(ctx context.Context, key string) (string, error) {
	if value, known := t.values[key]; known {
		return value, nil
	}

	r, err := t.client.call(ctx, "kv/range", rangeRequest{
		Key: []byte(key), Revision: t.revision,
		Serializable: t.client.serializable || t.revision != "", // the member has that revision
	})
	if err != nil {
		return "", err
	}

	t.revision = cmp.Or(t.revision, r.Header.Revision)
	v := append(r.Pairs, keyValue{Revision: "0"})[0]
	t.values[key] = string(v.Value)
	t.unchanged = append(t.unchanged,
		comparison{Key: []byte(key), Target: "MOD", Result: "EQUAL", Revision: v.Revision})
	return t.values[key], nil
}

func (t *optimisticTxn) Put(_ context.Context, key, value string) error {
	t.values[key], t.written[key] = value, true
	return nil
}

func (t *optimisticTxn) Append(ctx context.Context, key, text string) error {
	old, err := t.Get(ctx, key)
	if err != nil {
		return err
	}
	return t.Put(ctx, key, old+text)
}
