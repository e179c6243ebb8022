package monitor

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"cartwheel/store"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// requestsKept is how long requests are remembered. It exceeds the duration of any request.
const requestsKept = time.Minute

// A request is a get, put or delete at its coordinator, with its bucket's defaults applied.
type request struct {
	key           store.Key
	write         *store.Write // nil for a get
	strict        bool
	owners, nodes int // how many owners, and how many distinct nodes, must answer
	repair        store.RepairMode
	floor         bool // a session read, which waits for what the session has seen
	began, ended  time.Duration
	calls         []*call
	beside        int  // number of other requests in progress when it began
	twice         bool // another request has the same ID, so their calls are mixed up
}

func (r *request) String() string {
	if r.write == nil {
		return fmt.Sprintf("a read of key %q", r.key)
	}
	return fmt.Sprintf("a write of key %q", r.key)
}

// coordinates records the start of a client request. It returns nil for other calls.
func (l *life) coordinates(ctx context.Context, req any) *request {
	r := requestOf(req, l.config.Buckets)
	if r == nil {
		return nil
	}
	id := idOf(ctx)
	if other := l.requests[id]; other != nil {
		r.twice, other.twice = true, true
	}
	if l.config.InFlight > 0 {
		for _, other := range l.requests {
			if other.ended == 0 && len(other.calls) > 0 && !other.twice {
				r.beside++
			}
		}
	}
	l.requests[id], r.began = r, l.now
	return r
}

// idOf returns the ID of the client request that a call belongs to, or "".
func idOf(ctx context.Context) string {
	return cmp.Or(store.RequestOf(ctx),
		strings.Join(metadata.ValueFromIncomingContext(ctx, rpc.HeaderRequest), ""))
}

func requestOf(req any, buckets store.Buckets) *request {
	var w store.Write
	switch q := req.(type) { // ignore decoding errors: the node rejects such requests
	case *storepb.GetRequest:
		key, o := store.Key(q.GetKey()), rpc.ReadOptionsOf(q.GetOptions())
		b := buckets.Of(key)
		floor, _ := version.DecodeToken(key, o.Floor)
		return &request{
			key: key, strict: cmp.Or(o.Mode, b.Mode) == store.Strict,
			owners: cmp.Or(o.PR, b.PR), nodes: cmp.Or(o.NodeConfirms, b.NodeConfirms),
			repair: cmp.Or(o.Repair, b.Repair), floor: len(floor.Vector) > 0,
		}
	case *storepb.ForwardRequest:
		if q.GetPut() != nil {
			return requestOf(q.GetPut(), buckets)
		}
		return requestOf(q.GetDelete(), buckets)
	case *storepb.PutRequest:
		w, _ = rpc.PutOf(q)
	case *storepb.DeleteRequest:
		w, _ = rpc.DeleteOf(q)
	default:
		return nil
	}
	o, b := w.Options, buckets.Of(w.Key)
	return &request{
		key: w.Key, write: &w, strict: cmp.Or(o.Mode, b.Mode) == store.Strict,
		owners: cmp.Or(o.PW, b.PW), nodes: cmp.Or(o.NodeConfirms, b.NodeConfirms),
	}
}

// sent returns a request's first call to a node with the given message type, or nil.
func sent[Message any](r *request, to store.NodeID) *call {
	for _, c := range r.calls {
		if _, is := c.req.(*Message); is && c.to == to {
			return c
		}
	}
	return nil
}
