package model

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/client"
)

// addresses is an episode of a client that has several and does not route. Its calls end before
// gRPC would connect, in a front.
func (e *episode) addresses(ctx context.Context) error {
	f := &front{quiet: map[store.NodeID]bool{}, ids: map[string]bool{}, refusal: store.ErrDraining}
	o := client.Options{InOrder: e.oneIn(3), Rand: e.chance()}
	for _, n := range []store.NodeID{"a", "b", "c", "d"}[:2+e.IntN(3)] {
		f.list, o.Addresses = append(f.list, n), append(o.Addresses, string(n))
	}
	o.DialOptions = []grpc.DialOption{grpc.WithUnaryInterceptor(f.intercept)}
	kv, err := client.Dial(o)
	if err := e.did(ctx, err, nil, "Dial(%s), in order: %t", o.Addresses, o.InOrder); err != nil {
		return err
	}
	e.kv, e.clients = kv, append(e.clients, kv)
	var first store.NodeID // of the next request; empty: any
	for range 12 {
		if o.InOrder {
			first = f.list[0]
		}
		if err := e.amongAddresses(ctx, f, first); err != nil {
			return err
		}
		first = f.list[(slices.Index(f.list, f.asked[0])+1)%len(f.list)]
	}
	return nil
}

func (f *front) intercept(ctx context.Context, method string, asks, answer any, c *grpc.ClientConn,
	_ grpc.UnaryInvoker, _ ...grpc.CallOption,
) error {
	address := c.Target()[strings.LastIndex(c.Target(), "/")+1:]
	return post{front: f, id: store.NodeID(address)}.Invoke(ctx, method, asks, answer)
}

// amongAddresses makes a request while some do not serve. It must pass over nodes that are down or
// drained, and one that has no quorum.
func (e *episode) amongAddresses(ctx context.Context, f *front, first store.NodeID) (err error) {
	f.moods, f.asked = map[store.NodeID]mood{}, nil
	for _, n := range f.list {
		f.moods[n] = pick(e.dice, serves, serves, down, down, refuses, silent, alone, rejected)
	}
	call, read := "Put", e.oneIn(2)
	if read {
		call = "Get"
		_, err = e.kv.Get(ctx, "k", store.ReadOptions{})
	} else {
		_, err = e.kv.Put(ctx, "k", nil, nil, store.WriteOptions{})
	}
	e.note(err, "%s, among %q", call, f.moods)
	if err := cmp.Or(ctx.Err(), e.expect(len(f.asked) > 0, "It asked nobody.")); err != nil {
		return err
	}
	at := slices.Index(f.list, cmp.Or(first, f.asked[0]))
	var want []store.NodeID
	var last mood
	lonely := false
	for _, n := range slices.Concat(f.list[at:], f.list[:at]) {
		want, last = append(want, n), f.moods[n]
		if last != down && last != refuses && (last != alone || lonely) {
			break
		}
		lonely = lonely || last == alone
	}
	return cmp.Or(
		e.expect(slices.Equal(f.asked, want), "It asked %s, and had to ask %s.", f.asked, want),
		e.expect((last == serves) == (err == nil), "Its error is %v.", err),
		e.expect(err == nil || client.Definite(err) == (read || last != silent),
			"Its outcome is not %v.", client.Outcome(err)))
}
