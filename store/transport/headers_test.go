package transport

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"cartwheel/store"
	"cartwheel/store/rpc"
)

func TestOverlappingProtocolVersionsAreAccepted(t *testing.T) {
	release := func(n int) Protocol { return Protocol{Min: n - 1, Max: n} }
	for _, test := range []struct {
		name         string
		ours, theirs Protocol
		upgrade      string // who the error tells to upgrade; empty: they are compatible
	}{
		{name: "the same release", ours: release(3), theirs: release(3)},
		{name: "the next", ours: release(3), theirs: release(4)},
		{name: "the one before", ours: release(3), theirs: release(2)},
		{name: "the one after the next", ours: release(3), theirs: release(5), upgrade: "upgrade n1"},
		{name: "the one before the last", ours: release(4), theirs: release(2), upgrade: "upgrade the caller"},
	} {
		t.Run(test.name, func(t *testing.T) {
			ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs(headerProtocol, test.theirs.String()))
			err := test.ours.checkCompatible(ctx, "n1")
			if test.upgrade == "" {
				if err != nil {
					t.Errorf("got %v, want no error", err)
				}
				return
			}
			if !errors.Is(err, store.ErrProtocol) || !store.Definite(err) {
				t.Fatalf("got %v, want ErrProtocol, and definite", err)
			}

			for _, want := range []string{test.ours.String(), test.theirs.String(), test.upgrade} {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%q does not say %q", err, want)
				}
			}

			if back := rpc.Decode(rpc.Encode(err, "")); !errors.Is(back, store.ErrProtocol) ||
				!isUnusableReplicaError(rpc.Encode(err, "")) {
				t.Errorf("over the wire it is %v", back)
			}
		})
	}
}

func TestMissingProtocolHeaderMeansVersionOne(t *testing.T) {
	if err := CurrentProtocol.checkCompatible(t.Context(), "n1"); err != nil {
		t.Errorf("got %v", err)
	}
	if err := (Protocol{2, 3}).checkCompatible(t.Context(), "n1"); !errors.Is(err, store.ErrProtocol) {
		t.Errorf("got %v, want ErrProtocol", err)
	}
	for _, damaged := range []string{"", "1", "2-1", "0-1", "1-2-3", " 1-2", "one-two"} {
		ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs(headerProtocol, damaged))
		if err := CurrentProtocol.checkCompatible(ctx, "n1"); !errors.Is(err, store.ErrProtocol) {
			t.Errorf("%q: got %v, want ErrProtocol", damaged, err)
		}
	}
}

// Without a request id, a client's write would be throttled as background work.
func TestGeneratedRequestIDsAreValid(t *testing.T) {
	for _, self := range []store.NodeID{
		"n1", "node 1", "bücher",
		store.NodeID(strings.Repeat("n", store.RequestIDSizeMax)),
	} {
		a, b := generateRequestID(self, 1), generateRequestID(self, math.MaxUint64)
		if a == b || !store.IsRequestID(a) || !store.IsRequestID(b) {
			t.Errorf("%s calls requests %q and %q, want two distinct, valid IDs", self, a, b)
		}
	}
}

// A headerConn records the headers of its last call.
type headerConn struct {
	grpc.ClientConnInterface
	headers metadata.MD
}

func (c *headerConn) Invoke(ctx context.Context, _ string, _, _ any, _ ...grpc.CallOption) error {
	c.headers, _ = metadata.FromOutgoingContext(ctx)
	return nil
}

func TestOnlyValidRequestIDsAreAdopted(t *testing.T) {
	for id, want := range map[string]string{
		"0123abcd": "0123abcd", "": "", "two words": "", "line\nbreak": "", strings.Repeat("x",
			store.RequestIDSizeMax+1): "",
	} {
		ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs(rpc.HeaderRequest, id))
		if got := incomingRequestID(ctx); got != want {
			t.Errorf("%q: got %q, want %q", id, got, want)
		}
	}

	var conn headerConn
	if err := rpc.WithHeaders(&conn).Invoke(store.WithRequest(t.Context(), "r7"),
		"/service/method", nil, nil); err != nil {
		t.Fatal(err)
	}
	if got := incomingRequestID(metadata.NewIncomingContext(t.Context(), conn.headers)); got != "r7" {
		t.Errorf("sent r7, got %q", got)
	}
	if err := rpc.Encode(store.ErrOverloaded, "r7"); rpc.Request(err) != "r7" || rpc.Request(store.ErrClosed) != "" {
		t.Errorf("an error names %q, want r7, and none for a plain error", rpc.Request(err))
	}
}
