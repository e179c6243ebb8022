package wire

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
)

// A Conn is a client connection without connection state: each call connects on demand. It is safe
// for concurrent use.
type Conn struct {
	net  *Net
	link harness.Link
	from *Proc // nil: the caller is a client outside the cluster
}

// Dial returns a connection from a client outside the cluster. The client's name identifies the
// link. Clients never die and are never frozen.
func (n *Net) Dial(client, to harness.NodeID) *Conn {
	return &Conn{net: n, link: harness.Link{From: client, To: to}}
}

// Dial returns a connection from this process. It works before Listen, and fails once the process
// is dead.
func (p *Proc) Dial(to harness.NodeID) *Conn {
	return &Conn{net: p.net, link: harness.Link{From: p.id, To: to}, from: p}
}

// NewStream always fails, because only unary calls are simulated.
func (c *Conn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, status.Error(codes.Unimplemented, "the simulated network carries unary calls only")
}

// localDelayMax is the longest delay that a call has inside its own process: before it is sent, and
// before it returns after a cancellation or the process's death.
const localDelayMax = 20 * time.Microsecond

// localDelay returns a short deterministic delay for a call inside its own process.
func (n *Net) localDelay(why uint64, call *rpcCall) time.Duration {
	return fate.Between(1, localDelayMax, fate.Hash(n.opts.Seed, why, call.hash))
}

// An rpcCall is the state of one RPC, shared by the caller and the server.
type rpcCall struct {
	conn    *Conn
	hash    uint64
	method  string
	meta    metadata.MD   // the request's metadata
	body    []byte        // the request
	timeout time.Duration // time remaining when the request was sent; 0 for none
	target  *Proc         // the process that was listening when it was sent, or nil

	response chan rpcResponse // capacity one: only the first answer counts

	mu             sync.Mutex
	cancelled      bool                 // the caller's cancellation arrived, or its process died
	admitted       bool                 // a process has received the request
	refused        bool                 // the caller was told that no process will receive it
	cancelHandlers []context.CancelFunc // cancel the running handlers
}

// An rpcResponse is the result of a call, as the caller receives it.
type rpcResponse struct {
	body            []byte
	status          *status.Status
	unsent          bool // no process has received the request, or ever will
	header, trailer metadata.MD
}

// Invoke makes one call. It returns when the answer arrives or shortly after ctx is done,
// whichever is first.
func (c *Conn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	req, ok := args.(proto.Message)
	if !ok {
		return status.Errorf(codes.Internal, "%s: request is a %T, not a protobuf message", method, args)
	}

	defer c.from.AwaitThaw()
	_ = growStack(len(method))
	body, err := marshal(req)
	if err != nil {
		return status.Errorf(codes.Internal, "%s: marshal request: %v", method, err)
	}

	call := &rpcCall{conn: c, method: method, body: body, response: make(chan rpcResponse, 1)}
	call.meta, _ = metadata.FromOutgoingContext(ctx) // a copy, keys in lower case
	call.target = c.net.listeningProc(c.link.To)
	call.hash = fate.Hash(hashLink(c.link), uint64(c.net.now()),
		fate.String(method), hashMetadata(call.meta), fate.Bytes(body))
	if err := c.registerCall(ctx, call); err != nil {
		// One kill or cancellation can fail many calls at the same instant. Make each return at a
		// different time.
		time.Sleep(c.net.localDelay('g', call))
		return err
	}
	defer c.unregisterCall(call)

	if deadline, ok := ctx.Deadline(); ok {
		// Subtract a small delay. Otherwise timeouts that both ends derive from the same constant
		// would expire at the same instant.
		call.timeout = max(time.Until(deadline)-c.net.localDelay('o', call), 1)
	}

	c.net.callMessageHook(call, c.link, Request, body, nil)
	c.net.sendRequest(call)
	select {
	case r := <-call.response:
		return call.decodeResponse(r, reply, opts)
	case <-ctx.Done():
		// A running handler has its own deadline, and needs no cancellation when that expires.
		if ctx.Err() != context.DeadlineExceeded || !call.isBeingServed() {
			c.net.sendCancel(call, c.from)
		}
		// One context can end many calls. Make each return at a different time, so that their
		// order does not depend on the scheduler.
		time.Sleep(c.net.localDelay('g', call))
		return status.FromContextError(ctx.Err()).Err()
	}
}

// decodeResponse converts an answer into the reply and error that the generated client returns.
func (call *rpcCall) decodeResponse(r rpcResponse, reply any, opts []grpc.CallOption) error {
	for _, o := range opts {
		switch o := o.(type) {
		case grpc.HeaderCallOption:
			*o.HeaderAddr = r.header
		case grpc.TrailerCallOption:
			*o.TrailerAddr = r.trailer
		case grpc.PeerCallOption:
			o.PeerAddr.Addr = nodeAddr(call.conn.link.To)
		}
	}

	if unsent := call.conn.net.opts.MarkNotSent; r.unsent && unsent != nil {
		return unsent(r.status.Err())
	}
	if r.status.Code() != codes.OK {
		return r.status.Err()
	}
	if limit := call.conn.net.opts.MessageBytesMax; len(r.body) > limit {
		return status.Errorf(codes.ResourceExhausted, "received message larger than max (%d vs. %d)",
			len(r.body), limit)
	}

	msg, ok := reply.(proto.Message)
	if !ok {
		return status.Errorf(codes.Internal, "%s: reply is a %T, not a protobuf message", call.method, reply)
	}
	if err := proto.Unmarshal(r.body, msg); err != nil {
		return status.Errorf(codes.Internal, "%s: unmarshal reply: %v", call.method, err)
	}
	return nil
}

// registerCall registers the call with the calling process. It fails if the process is dead or ctx
// is done. Death is checked first, because a closing node cancels its contexts at the same instant,
// which would be a race.
func (c *Conn) registerCall(ctx context.Context, call *rpcCall) error {
	if c.from != nil {
		c.from.mu.Lock()
		defer c.from.mu.Unlock()
		if c.from.stopped {
			return status.Error(codes.Unavailable, "this process is dead")
		}
	}

	if err := ctx.Err(); err != nil {
		return status.FromContextError(err).Err()
	}
	if c.from != nil {
		c.from.calling[call] = struct{}{}
	}
	return nil
}

func (c *Conn) unregisterCall(call *rpcCall) {
	if c.from != nil {
		c.from.mu.Lock()
		delete(c.from.calling, call)
		c.from.mu.Unlock()
	}
}

func (call *rpcCall) isBeingServed() bool {
	call.mu.Lock()
	defer call.mu.Unlock()
	return len(call.cancelHandlers) > 0
}

// replyLink returns the link in the direction of the reply.
func (call *rpcCall) replyLink() harness.Link {
	return harness.Link{From: call.conn.link.To, To: call.conn.link.From}
}

func marshal(m proto.Message) ([]byte, error) {
	return proto.MarshalOptions{Deterministic: true}.Marshal(m)
}

// hashMetadata hashes metadata. Empty metadata hashes to 0.
func hashMetadata(md metadata.MD) uint64 {
	var sum uint64
	for key, values := range md {
		for i, v := range values {
			// Addition makes the hash independent of map order.
			sum += fate.Hash(fate.String(key), uint64(i), fate.String(v))
		}
	}
	return sum
}

// A nodeAddr is a process's ID as a net.Addr.
type nodeAddr harness.NodeID

func (a nodeAddr) Network() string { return "sim" }
func (a nodeAddr) String() string  { return fmt.Sprintf("sim://%s", string(a)) }

var _ grpc.ClientConnInterface = (*Conn)(nil)

// sendRequest sends a call's request to the process that listens at the other end.
func (n *Net) sendRequest(call *rpcCall) {
	f := call.newPacket(Request, call.conn.link, call.conn.from, fate.Bytes(call.body), len(call.body))
	f.deliver = func() (Outcome, func()) {
		p := n.listeningProc(call.conn.link.To)
		if p == nil || call.target != nil && p != call.target {
			n.sendReset(call, "connection refused: nobody listens", call.refuseIfUndelivered())
			return Refused, nil
		}
		return p.acceptRequest(call)
	}
	n.send(f)
}

// sendCancel notifies the server that the caller has given up.
func (n *Net) sendCancel(call *rpcCall, owner *Proc) {
	p := call.newPacket(Cancel, call.conn.link, owner, 0, 0)
	p.deliver = func() (Outcome, func()) {
		call.mu.Lock()
		call.cancelled = true
		stops := slices.Clone(call.cancelHandlers)
		call.mu.Unlock()
		for _, stop := range stops {
			stop()
		}
		if len(stops) == 0 {
			return Ignored, nil
		}
		return Delivered, nil
	}
	n.send(p)
}

// refuseIfUndelivered reports whether the request definitely never reached a process. If so, it
// also ensures that no duplicate will be served later.
func (call *rpcCall) refuseIfUndelivered() bool {
	call.mu.Lock()
	defer call.mu.Unlock()
	call.refused = call.refused || call.target == nil && !call.admitted
	return call.refused
}

// sendReset fails the call with Unavailable. The reset comes from the kernel, so it is sent even
// if the process is dead.
func (n *Net) sendReset(call *rpcCall, why string, unsent bool) {
	n.sendResponse(call, Reset, nil, rpcResponse{status: status.New(codes.Unavailable, why), unsent: unsent}, 0)
}

// sendResponse sends an answer to the caller. Only the first to arrive counts.
func (n *Net) sendResponse(call *rpcCall, kind Kind, owner *Proc, r rpcResponse, name uint64) {
	n.callMessageHook(call, call.replyLink(), kind, r.body, r.status)
	p := call.newPacket(kind, call.replyLink(), owner, name, len(r.body))
	p.deliver = func() (Outcome, func()) {
		if from := call.conn.from; from != nil && from.isDead() {
			return Refused, nil
		}
		select {
		case call.response <- r:
			return Delivered, nil
		default:
			return Ignored, nil
		}
	}
	n.send(p)
}

func (call *rpcCall) newPacket(kind Kind, l harness.Link, owner *Proc, bytes uint64, size int) *packet {
	return &packet{
		link: l, kind: kind, method: call.method, callHash: call.hash, size: size, owner: owner,
		hash: fate.Hash(uint64(kind), call.hash, bytes),
	}
}
