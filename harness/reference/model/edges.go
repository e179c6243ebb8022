package model

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// putWithWrongContext sends a key's context with a put of a nearly identical key, which must be
// refused.
func (k *keysEpisode) putWithWrongContext(ctx context.Context) error {
	key := pick(k.randomSource, k.keys...)
	if len(key.views) == 0 {
		return nil
	}
	past, n := pick(k.randomSource, key.views...).context, len(key.name)
	other := pick(k.randomSource, key.name+"x", key.name[:n-1]+"x", key.name[:n-1])
	k.link.traceWrites(other)
	_, err := k.kv.Put(ctx, other, nil, past, k.write)
	return k.logAndCheckCall(ctx, err, store.ErrBadContext, "Put(%s, with a context of %s)",
		k.shortName(other), k.shortName(key.name))
}

// fillSiblingsThenMerge adds siblings until the key is full, and then merges them.
func (k *keysEpisode) fillSiblingsThenMerge(ctx context.Context) error {
	key := k.keys[0]
	put := func(past store.Context) (store.WriteResult, error) {
		return k.kv.Put(ctx, key.name, nil, past, k.write)
	}
	res, err := put(nil)
	if err := k.logAndCheckCall(ctx, err, nil, "Put(%s)", k.shortName(key.name)); err != nil {
		return err
	}

	past, n := pick(k.randomSource, nil, res.Context), 0
	if past == nil {
		n = 1
	}

	for ; err == nil && n <= store.SiblingsMax && len(res.Siblings) <= store.SiblingsMax; n++ {
		res, err = put(past)
	}

	k.logCall(err, "Put(%s, with a context of %d bytes), up to sibling %d", k.shortName(key.name), len(past), n)
	full := errors.Is(err, store.ErrSiblings)
	if err := cmp.Or(k.linkOrContextError(ctx),
		k.expect(len(res.Siblings) <= store.SiblingsMax, "The key was full but accepted the put."),
		k.expect(err == nil || full && n > store.SiblingsMax, "The key had room for it.")); err != nil {
		return err
	}

	all, err := k.kv.Get(ctx, key.name, k.read)
	if err == nil {
		_, err = put(all.Context)
	}
	return k.logAndCheckCall(ctx, err, nil, "Get, and Put with its context")
}

// putWithoutWriteID writes through raw gRPC, without write ids, as programs in other languages may.
func (k *keysEpisode) putWithoutWriteID(ctx context.Context) error {
	kv, name := storepb.NewKVClient(rpc.WithHeaders(k.link)), k.keys[0].name
	request := func() context.Context { return store.WithRequest(ctx, fmt.Sprint(k.Uint32())) }
	var trailer metadata.MD
	_, err := kv.Delete(request(), rpc.DeleteRequest(store.Write{Key: name}), grpc.Trailer(&trailer))
	err = k.logAndCheckCall(ctx, rpc.Decode(err), store.ErrInvalid, "KV/Delete(%s)", k.shortName(name))
	if outcome := strings.Join(trailer.Get(rpc.TrailerOutcome), ""); err == nil {
		err = k.expect(outcome == store.OutcomeNotWritten.String(), "Its trailer says %q.", outcome)
	}

	for i := 0; i < 2 && err == nil; i++ {
		_, err = kv.Put(request(), rpc.PutRequest(store.Write{Key: name, Value: []byte("v"), Options: k.write}))
		err = k.logAndCheckCall(ctx, rpc.Decode(err), nil, "KV/Put(%s)", k.shortName(name))
	}
	if err != nil {
		return err
	}

	res, err := k.kv.Get(ctx, name, k.read)
	return cmp.Or(k.logAndCheckCall(ctx, err, nil, "Get(%s)", k.shortName(name)),
		k.expect(len(res.Siblings) == 2, "It shows %d siblings.", len(res.Siblings)))
}

// readWithUnreachableFloor reads with a session floor that no replica can reach. The read must fail
// with a SessionError at its timeout.
func (k *keysEpisode) readWithUnreachableFloor(ctx context.Context) error {
	name, o := k.keys[0].name, k.read
	nobody := version.Dot{Actor: version.Actor{Node: k.Uint64(), Epoch: 1}, Counter: 1}
	o.Floor = version.Token{Vector: version.Vector{}.With(nobody)}.Encode(name)
	o.Timeout = pick(k.randomSource, 50*time.Millisecond, 300*time.Millisecond)
	_, err := k.kv.Get(ctx, name, o)
	k.logCall(err, "Get(%s, an unreachable floor, within %v)", k.shortName(name), o.Timeout)
	if late, ok := errors.AsType[*store.SessionError](err); ok {
		return k.expect(late.Meta.Total < o.Timeout+time.Second, "It went on for %v.", late.Meta.Total)
	}
	return cmp.Or(k.linkOrContextError(ctx), k.expectError(err, store.ErrSession))
}

// checkSessionKeyLimit reads the maximum number of keys in one session, answered by the link
// without a node. The session must then refuse another key.
func (k *keysEpisode) checkSessionKeyLimit(ctx context.Context) (err error) {
	k.link.fakeNotFound = true
	get := func(n int) error {
		_, err := k.session.Get(ctx, store.Key(strconv.Itoa(n)), store.ReadOptions{})
		return err
	}
	n := 0
	for ; n < client.SessionKeysMax && err == nil; n++ {
		err = get(n)
	}
	return cmp.Or(k.logAndCheckCall(ctx, err, nil, "Session.Get(%d keys)", n),
		k.logAndCheckCall(ctx, get(0), nil, "Session.Get(the first again)"),
		k.logAndCheckCall(ctx, get(n), store.ErrInvalid, "Session.Get(one more)"))
}
