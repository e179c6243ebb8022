package client

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"cartwheel/store"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

func encodeContext(key store.Key, counters ...uint64) []byte {
	var v version.Vector
	for node, n := range counters {
		if n > 0 {
			v = v.With(version.Dot{
				Node: uint64(node + 1), Epoch: 1,
				Counter: n,
			})
		}
	}
	return version.Token{Vector: v}.Encode(key)
}

func vectorOf(t *testing.T, key store.Key, c []byte) string {
	t.Helper()
	token, err := version.DecodeToken(key, c)
	if err != nil {
		t.Fatal(err)
	}
	return token.Vector.String()
}

// Every request of a session carries all that the session has seen of the key. That floor loses
// only the entries that a reply to it no longer has.
func TestSessionFloorLosesOnlyPrunedEntries(t *testing.T) {
	var asked []string
	var next []byte
	a := &fakeConn{f: func(_ context.Context, args, reply any) error {
		switch r := args.(type) {
		case *storepb.GetRequest:
			asked = append(asked, "get "+vectorOf(t, store.Key(r.GetKey()), r.GetOptions().GetFloor()))
			if r.GetOptions().GetTimeoutNanos() == 0 {
				t.Error("a session's read has no time of its own: its client would give up first")
			}
			reply.(*storepb.GetReply).Context = next
		case *storepb.PutRequest:
			asked = append(asked, "put "+vectorOf(t, store.Key(r.GetKey()), r.GetContext()))
			reply.(*storepb.PutReply).Context = next
		case *storepb.DeleteRequest:
			asked = append(asked, "delete "+vectorOf(t, store.Key(r.GetKey()), r.GetContext()))
			reply.(*storepb.PutReply).Context = next
		}
		return nil
	}}

	s, ctx := New(a, Options{}).Session(), context.Background()
	do := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	get := func(key store.Key, o store.ReadOptions) error {
		_, err := s.Get(ctx, key, o)
		return err
	}

	put := func(key store.Key) error {
		_, err := s.Put(ctx, key, nil, store.WriteOptions{})
		return err
	}

	next = encodeContext("k", 1)
	do(put("k"))
	next = encodeContext("k", 1, 2)
	do(get("k", store.ReadOptions{}))
	next = encodeContext("k", 3) // the store has pruned the entry of node 2
	do(put("k"))
	next = encodeContext("k", 3, 2, 1)
	do(get("k", store.ReadOptions{Floor: encodeContext("k", 0, 0, 1)}))
	next = encodeContext("other", 9)
	do(get("other", store.ReadOptions{}))
	next = encodeContext("k", 4, 2, 1)
	_, err := s.Delete(ctx, "k", store.WriteOptions{})
	do(err)

	want := []string{
		"put {}", "get {0001.1:1}", "put {0001.1:1 0002.1:2}", "get {0001.1:3 0003.1:1}",
		"get {}", "delete {0001.1:3 0002.1:2 0003.1:1}",
	}
	if fmt.Sprint(asked) != fmt.Sprint(want) {
		t.Errorf("asked %q\nwant  %q", asked, want)
	}
}

func TestSessionKeepsWhatOverlappingOperationsHaveSeen(t *testing.T) {
	var s *Session
	var floor string
	s = New(&fakeConn{f: func(ctx context.Context, args, reply any) error {
		if r, isGet := args.(*storepb.GetRequest); isGet {
			floor = vectorOf(t, "k", r.GetOptions().GetFloor())
			reply.(*storepb.GetReply).Context = encodeContext("k", 1)
			return nil
		}
		reply.(*storepb.PutReply).Context = encodeContext("k", 0, 2)
		_, err := s.Get(ctx, "k", store.ReadOptions{}) // ends while the put is under way
		return err
	}}, Options{}).Session()

	_, putErr := s.Put(t.Context(), "k", nil, store.WriteOptions{})
	_, getErr := s.Get(t.Context(), "k", store.ReadOptions{})
	if want := "{0001.1:1 0002.1:2}"; putErr != nil || getErr != nil || floor != want {
		t.Errorf("got the floor %s, %v, %v; want %s", floor, putErr, getErr, want)
	}
}

func TestSessionRefusesKeysBeyondItsLimit(t *testing.T) {
	a := &fakeConn{f: func(_ context.Context, args, reply any) error {
		r := args.(*storepb.GetRequest)
		reply.(*storepb.GetReply).Context = encodeContext(store.Key(r.GetKey()), 1)
		return nil
	}}

	s := New(a, Options{}).Session()
	for i := range SessionKeysMax {
		if _, err := s.Get(context.Background(), store.Key(fmt.Sprint(i)), store.ReadOptions{}); err != nil {
			t.Fatal(err)
		}
	}

	if _, err := s.Get(context.Background(), "one more", store.ReadOptions{}); !errors.Is(err, store.ErrInvalid) ||
		a.calls.Load() != SessionKeysMax {
		t.Errorf("got %v after %d calls, want ErrInvalid after %d", err, a.calls.Load(), SessionKeysMax)
	}
	if _, err := s.Get(context.Background(), "0", store.ReadOptions{}); err != nil {
		t.Errorf("a key that it remembers: %v", err)
	}
}

// A damaged context is not stored in the session, and leaves the outcome of a put unknown.
func TestSessionIgnoresDamagedContext(t *testing.T) {
	s := New(&fakeConn{f: func(_ context.Context, _, reply any) error {
		if r, ok := reply.(*storepb.PutReply); ok {
			r.Context = []byte("garbled")
		}
		return nil
	}}, Options{}).Session()
	if _, err := s.Put(context.Background(), "k", nil, store.WriteOptions{}); Outcome(err) != store.OutcomeUnknown {
		t.Errorf("%v is %v, want an unknown outcome", err, Outcome(err))
	}
	if _, err := s.Get(context.Background(), "k", store.ReadOptions{}); err != nil {
		t.Errorf("the session is no longer of use: %v", err)
	}
}

func TestUnmetFloorReturnsSessionError(t *testing.T) {
	st, err := status.New(codes.Unavailable, "behind").WithDetails(
		&storepb.SessionFailure{Meta: &storepb.Meta{Rounds: 7}})
	if err != nil {
		t.Fatal(err)
	}
	_, err = New(connReturning(st.Err()), Options{}).Session().Get(context.Background(), "k", store.ReadOptions{})
	behind, ok := errors.AsType[*store.SessionError](err)
	if !errors.Is(err, store.ErrSession) || !ok || behind.Meta.Rounds != 7 || !Definite(err) {
		t.Errorf("got %v, want a definite session error after 7 rounds", err)
	}
}
