package invariant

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

// requestRetention is how long requests are remembered. It exceeds the duration of any request.
const requestRetention = time.Minute

// A clientRequest is a get, put or delete at its coordinator, with its bucket's defaults applied.
type clientRequest struct {
	key                           store.Key
	write                         *store.Write // nil for a get
	strict                        bool
	requiredOwners, requiredNodes int // how many owners, and how many distinct nodes, must answer
	repair                        store.RepairMode
	isSessionRead                 bool // a session read, which waits for what the session has seen
	began, ended                  time.Duration
	calls                         []*peerCall
	concurrent                    int  // number of other requests in progress when it began
	duplicateID                   bool // another request has the same ID, so their calls are mixed up
}

func (r *clientRequest) String() string {
	if r.write == nil {
		return fmt.Sprintf("a read of key %q", r.key)
	}
	return fmt.Sprintf("a write of key %q", r.key)
}

// beginRequest records the start of a client request. It returns nil for other calls.
func (ps *processState) beginRequest(ctx context.Context, req any) *clientRequest {
	r := requestOf(req, ps.config.Buckets)
	if r == nil {
		return nil
	}

	id := requestID(ctx)
	if other := ps.requests[id]; other != nil {
		r.duplicateID, other.duplicateID = true, true
	}

	if ps.config.InFlight > 0 {
		for _, other := range ps.requests {
			if other.ended == 0 && len(other.calls) > 0 && !other.duplicateID {
				r.concurrent++
			}
		}
	}

	ps.requests[id], r.began = r, ps.now
	return r
}

// requestID returns the ID of the client request that a call belongs to, or "".
func requestID(ctx context.Context) string {
	return cmp.Or(store.RequestOf(ctx), strings.Join(metadata.ValueFromIncomingContext(ctx, rpc.HeaderRequest), ""))
}

func requestOf(req any, buckets store.Buckets) *clientRequest {
	var w store.Write
	switch q := req.(type) { // ignore decoding errors: the node rejects such requests
	case *storepb.GetRequest:
		key, o := store.Key(q.GetKey()), rpc.ReadOptionsOf(q.GetOptions())
		b := buckets.Of(key)
		floor, _ := version.DecodeToken(key, o.Floor)
		return &clientRequest{
			key:            key,
			strict:         cmp.Or(o.Mode, b.Mode) == store.Strict,
			requiredOwners: cmp.Or(o.PR, b.PR),
			requiredNodes:  cmp.Or(o.NodeConfirms, b.NodeConfirms),
			repair:         cmp.Or(o.Repair, b.Repair),
			isSessionRead:  len(floor.Vector) > 0,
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
	return &clientRequest{
		key: w.Key, write: &w, strict: cmp.Or(o.Mode, b.Mode) == store.Strict,
		requiredOwners: cmp.Or(o.PW, b.PW), requiredNodes: cmp.Or(o.NodeConfirms, b.NodeConfirms),
	}
}

// firstCallTo returns a request's first call to a node with the given message type, or nil.
func firstCallTo[Message any](r *clientRequest, to store.NodeID) *peerCall {
	for _, c := range r.calls {
		if _, ok := c.req.(*Message); ok && c.to == to {
			return c
		}
	}
	return nil
}
