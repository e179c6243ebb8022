package bench

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"cartwheel/store"
	"cartwheel/store/client"
)

// bulkClients is the number of clients that go through all keys.
const bulkClients = 128

// numberedKeys writes keys whose values have a number that grows with each update, and remembers
// which numbers each key may hold. Only one client at a time may use a key.
type numberedKeys struct {
	conn               *client.Client
	acknowledged, sent []int // the latest number, by key
}

func newNumberedKeys(conn *client.Client, count int) *numberedKeys {
	return &numberedKeys{conn: conn, acknowledged: make([]int, count), sent: make([]int, count)}
}

func numberedKey(i int) store.Key { return store.Key(fmt.Sprintf("key-%d", i)) }

// numberedValue returns a value of 100 bytes.
func numberedValue(i, number int) []byte { return fmt.Appendf(nil, "%50d%50d", i, number) }

// forEach calls visit for all keys, and stops at the first error.
func (k *numberedKeys) forEach(ctx context.Context, visit func(ctx context.Context, i int) error) error {
	g, ctx := errgroup.WithContext(ctx)
	for first := range bulkClients {
		g.Go(func() (err error) {
			for i := first; i < len(k.sent) && err == nil; i += bulkClients {
				err = visit(ctx, i)
			}
			return err
		})
	}
	return g.Wait()
}

func (k *numberedKeys) create(ctx context.Context, i int) error {
	const attempts = 5
	_, _, err := k.conn.PutAgain(ctx, numberedKey(i), numberedValue(i, 0), nil, attempts, store.WriteOptions{})
	return err
}

// update is an [Op] for updatingClients clients. It finishes its requests even if the load ends.
func (k *numberedKeys) update(ctx context.Context, c, n int) error {
	i := n%(len(k.sent)/updatingClients)*updatingClients + c
	k.sent[i]++
	_, err := k.conn.Update(context.WithoutCancel(ctx), numberedKey(i), func([]store.Sibling) ([]byte, error) {
		return numberedValue(i, k.sent[i]), nil
	})
	if err == nil {
		k.acknowledged[i] = k.sent[i]
	}
	return err
}

// check fails unless the owners of a key have its last acknowledged value, or a later one.
func (k *numberedKeys) check(ctx context.Context, i int) error {
	res, err := k.conn.Get(ctx, numberedKey(i), store.ReadOptions{R: scaleOwners, PR: scaleOwners})
	if err != nil {
		return err
	}

	for number := k.acknowledged[i]; number <= k.sent[i]; number++ {
		want := numberedValue(i, number)
		if slices.ContainsFunc(res.Siblings, func(s store.Sibling) bool { return bytes.Equal(s.Value, want) }) {
			return nil
		}
	}
	return fmt.Errorf("%s: got %v, want the number %d or a later one", numberedKey(i), res.Siblings, k.acknowledged[i])
}
