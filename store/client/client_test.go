package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"cartwheel/store"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// A fakeConn answers every call with f.
type fakeConn struct {
	calls atomic.Int64
	f     func(ctx context.Context, args, reply any) error
}

func (c *fakeConn) Invoke(ctx context.Context, _ string, args, reply any, _ ...grpc.CallOption) error {
	c.calls.Add(1)
	return c.f(ctx, args, reply)
}

func (c *fakeConn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, status.Error(codes.Unimplemented, "unary only")
}

// statusError returns a gRPC status with an ErrorInfo, as a server or the transport makes it.
func statusError(t *testing.T, code codes.Code, reason, definite string) error {
	t.Helper()
	st, err := status.New(code, "no").WithDetails(&errdetails.ErrorInfo{
		Reason: reason, Domain: "cartwheel", Metadata: map[string]string{"definite": definite},
	})
	if err != nil {
		t.Fatal(err)
	}
	return st.Err()
}

func connReturning(err error) *fakeConn {
	return &fakeConn{f: func(context.Context, any, any) error { return err }}
}

func TestAnotherAddressIsTriedOnlyIfNothingWasDone(t *testing.T) {
	refusal := func(err error) error { return rpc.Encode(err, "") }
	unsent := statusError(t, codes.Unavailable, "NOT_SENT", "true")
	for _, c := range []struct {
		name    string
		answers []error
		calls   []int
		outcome store.Outcome
	}{
		{"the first answers", []error{nil, nil}, []int{1, 0}, store.OutcomeOK},
		{"the first was not reached", []error{unsent, nil}, []int{1, 1}, store.OutcomeOK},
		{"the first is no member", []error{refusal(store.ErrNotMember), nil}, []int{1, 1}, store.OutcomeOK},
		{"the first is closing", []error{refusal(store.ErrClosed), nil}, []int{1, 1}, store.OutcomeOK},
		{"the first is overloaded", []error{refusal(store.ErrOverloaded), nil}, []int{1, 1}, store.OutcomeOK},
		{"the first has an old layout", []error{refusal(store.ErrWrongRing), nil}, []int{1, 1}, store.OutcomeOK},
		{"nobody was reached", []error{unsent, unsent}, []int{1, 1}, store.OutcomeNotWritten},
		{
			"the connection broke",
			[]error{status.Error(codes.Unavailable, "reset"), nil},
			[]int{1, 0},
			store.OutcomeUnknown,
		},
		{
			"no answer in time",
			[]error{status.Error(codes.DeadlineExceeded, "late"), nil},
			[]int{1, 0},
			store.OutcomeUnknown,
		},
		{
			"refused",
			[]error{refusal(store.ErrTooLarge), nil},
			[]int{1, 0},
			store.OutcomeNotWritten,
		},
		{
			"not reached, then unclear",
			[]error{unsent, status.Error(codes.Unavailable, "reset")},
			[]int{1, 1},
			store.OutcomeUnknown,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, b := connReturning(c.answers[0]), connReturning(c.answers[1])
			cl := New(a, Options{})
			cl.conns = append(cl.conns, b)
			_, err := cl.Put(context.Background(), "k", []byte("v"), nil, store.WriteOptions{})
			if got := Outcome(err); got != c.outcome || Definite(err) != (c.outcome == store.OutcomeNotWritten) {
				t.Errorf("%v is %v, want %v", err, got, c.outcome)
			}
			if int(a.calls.Load()) != c.calls[0] || int(b.calls.Load()) != c.calls[1] {
				t.Errorf("called %d and %d times, want %v", a.calls.Load(), b.calls.Load(), c.calls)
			}
		})
	}
}

// A connWithState reports a connectivity state, as a gRPC connection does.
type connWithState struct {
	*fakeConn
	state connectivity.State
}

func (s *connWithState) GetState() connectivity.State { return s.state }

func TestAddressesAreUsedRoundRobin(t *testing.T) {
	for _, c := range []struct {
		name    string
		inOrder bool
		down    int // index of the unreachable address, or -1
		want    []int64
	}{
		{"all are up", false, -1, []int64{3, 3, 3}},
		{"one is down", false, 1, []int64{3, 0, 6}},
		{"in order", true, -1, []int64{9, 0, 0}},
		{"in order, the first is down", true, 0, []int64{0, 9, 0}},
	} {
		t.Run(c.name, func(t *testing.T) {
			cl := New(nil, Options{InOrder: c.inOrder})
			cl.conns = nil
			var conns []*fakeConn
			for i := range 3 {
				at := &connWithState{fakeConn: connReturning(nil), state: connectivity.Ready}
				if i == c.down {
					at.state = connectivity.TransientFailure
				}
				conns, cl.conns = append(conns, at.fakeConn), append(cl.conns, at)
			}

			for range 9 {
				if _, err := cl.Get(t.Context(), "k", store.ReadOptions{}); err != nil {
					t.Fatal(err)
				}
			}

			var got []int64
			for _, at := range conns {
				got = append(got, at.calls.Load())
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("called %v times, want %v", got, c.want)
			}
		})
	}
}

// Reads change nothing, so every failed read is definite.
func TestFailedReadsAreDefinite(t *testing.T) {
	cl := New(connReturning(status.Error(codes.Unavailable, "reset")), Options{})
	_, err := cl.Get(context.Background(), "k", store.ReadOptions{})
	var e interface{ Definite() bool }
	if !Definite(err) || !errors.As(err, &e) || !e.Definite() {
		t.Errorf("got %v, definite %v; want a definite failure", err, Definite(err))
	}
}

func TestCallHasADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := New(&fakeConn{f: func(ctx context.Context, _, _ any) error {
			<-ctx.Done()
			return status.FromContextError(ctx.Err()).Err()
		}}, Options{})
		began := time.Now()
		_, err := cl.Put(context.Background(), "k", nil, nil, store.WriteOptions{})
		if !errors.Is(err, context.DeadlineExceeded) || Outcome(err) != store.OutcomeUnknown ||
			time.Since(began) != 5*time.Second {
			t.Errorf("got %v after %v, want DeadlineExceeded with an unknown outcome after 5s", err, time.Since(began))
		}
	})
}

// Every write gets a unique id from Options.Rand, and the client fills in the value that the reply
// omits.
func TestWritesGetIDsAndElidedValuesAreFilledIn(t *testing.T) {
	seen := map[string]bool{}
	echo := &fakeConn{f: func(_ context.Context, args, reply any) error {
		id := args.(*storepb.PutRequest).GetWriteId()
		seen[string(id)] = true
		reply.(*storepb.PutReply).Versions = []*storepb.Version{{WriteId: id, ValueElided: true}}
		return nil
	}}

	seeded := Options{Rand: func(names ...uint64) uint64 { return names[0]*10 + names[1] }}
	for _, o := range []Options{{}, {}, seeded} {
		cl := New(echo, o)
		for range 3 {
			res, err := cl.Put(context.Background(), "k", []byte("milk"), nil, store.WriteOptions{})
			if err != nil || len(res.Siblings) != 1 || string(res.Siblings[0].Value) != "milk" ||
				res.Siblings[0].WriteID.IsZero() || res.WriteID != res.Siblings[0].WriteID {
				t.Fatalf("got %+v, %v; want milk with the write's id", res, err)
			}
		}
	}

	if len(seen) != 9 {
		t.Errorf("%d names for 9 writes, want 9", len(seen))
	}
	if !seen["\x00\x00\x00\x00\x00\x00\x00\x0a\x00\x00\x00\x00\x00\x00\x00\x0b"] {
		t.Errorf("the options' draws were not used: %v", seen)
	}
}

func TestClosedClientSendsNothing(t *testing.T) {
	a := connReturning(nil)
	cl := New(a, Options{})
	if err := errors.Join(cl.Close(), cl.Close()); err != nil {
		t.Error(err)
	}
	if _, err := cl.Put(context.Background(), "k", nil, nil, store.WriteOptions{}); !errors.Is(err, store.ErrClosed) ||
		!Definite(err) || a.calls.Load() != 0 {
		t.Errorf("got %v after %d calls, want a definite ErrClosed after 0", err, a.calls.Load())
	}
}

// After a malformed reply, the outcome of the write is unknown.
func TestMalformedReplyHasUnknownOutcome(t *testing.T) {
	cl := New(&fakeConn{f: func(_ context.Context, _, reply any) error {
		reply.(*storepb.PutReply).Versions = []*storepb.Version{{WriteId: []byte("short")}}
		return nil
	}}, Options{})
	if _, err := cl.Put(context.Background(),
		"k", nil, nil, store.WriteOptions{}); Outcome(err) != store.OutcomeUnknown {
		t.Errorf("%v is %v, want an unknown outcome", err, Outcome(err))
	}
}

func TestErrorsNameTheCallAndTheKey(t *testing.T) {
	for want, e := range map[string]*Error{
		`put "cart:1": no`: {Op: "put", Key: "cart:1", Err: errors.New("no")},
		`status: no`:       {Op: "status", Err: errors.New("no")},
	} {
		if got := e.Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	if Outcome(fmt.Errorf("wrapped: %w", &Error{
		Err:      errors.New("no"),
		definite: true,
	})) != store.OutcomeNotWritten {
		t.Error("a wrapped error is no longer definite")
	}
	if _, err := Dial(Options{}); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("dial without addresses: %v", err)
	}
}

func TestValueThatIsTooLargeIsNotSent(t *testing.T) {
	there := connReturning(status.Error(codes.Unavailable, "reset"))
	c := New(there, Options{})
	defer c.Close()

	value := make([]byte, store.ValueSizeBytesMax+1)
	for name, put := range map[string]func() error{
		"put": func() error {
			_, err := c.Put(t.Context(), "k", value, nil, store.WriteOptions{})
			return err
		},
		"put again": func() error {
			_, _, err := c.PutAgain(t.Context(), "k", value, nil, 3, store.WriteOptions{})
			return err
		},
	} {
		if err := put(); Outcome(err) != store.OutcomeNotWritten ||
			!errors.Is(err, store.ErrTooLarge) || there.calls.Load() > 0 {
			t.Errorf("%s: %v, %v after %d calls; want ErrTooLarge, not written, and no call",
				name, err, Outcome(err), there.calls.Load())
		}
	}
}
