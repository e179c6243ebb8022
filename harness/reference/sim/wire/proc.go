package wire

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
)

// A Proc is one incarnation of a process: a server, and the origin of its own calls.
// It is a grpc.ServiceRegistrar until it listens. It is safe for concurrent use.
type Proc struct {
	net     *Net
	id      harness.NodeID
	methods map[string]methodImpl // by full name; fixed after Listen

	ctx  context.Context // parent of every handler's context
	stop context.CancelFunc
	work sync.WaitGroup // running handlers

	mu      sync.Mutex // never held while waiting
	stopped bool       // closed or killed
	calling map[*rpcCall]struct{}
	serving map[*rpcCall]int     // number of running handlers per call
	sockets map[*Socket]struct{} // its open sockets
	// Connections that wait for Accept; nil unless the process listens for sockets.
	backlog chan *Socket
}

type methodImpl struct {
	impl    any
	handler grpc.MethodHandler
}

// Start creates a new incarnation of a process. It can make calls at once, and receives calls
// after Listen. The previous incarnation must have ended.
func (n *Net) Start(id harness.NodeID) *Proc {
	p := &Proc{
		net: n, id: id, methods: map[string]methodImpl{},
		calling: map[*rpcCall]struct{}{}, serving: map[*rpcCall]int{}, sockets: map[*Socket]struct{}{},
	}
	p.ctx, p.stop = context.WithCancel(context.Background())
	return p
}

// RegisterService adds a service; call it before Listen. As in gRPC, an implementation of the
// wrong type or a duplicate method causes a panic. Streaming methods are ignored.
func (p *Proc) RegisterService(d *grpc.ServiceDesc, impl any) {
	for _, m := range d.Methods {
		name := "/" + d.ServiceName + "/" + m.MethodName
		if _, ok := p.methods[name]; ok {
			panic(fmt.Sprintf("wire: %s is registered twice", name))
		}
		p.methods[name] = methodImpl{impl: impl, handler: m.Handler}
	}
}

// Listen starts serving calls. It fails if another incarnation is still listening.
func (p *Proc) Listen() error {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	if other := p.net.procs[p.id]; other != nil && other != p {
		return fmt.Errorf("listen at %s: the address is in use", p.id)
	}
	p.net.procs[p.id] = p
	return nil
}

// listeningProc returns the process that listens at the node, or nil.
func (n *Net) listeningProc(id harness.NodeID) *Proc {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.procs[id]
}

// Kill ends the process immediately, like a power loss or SIGKILL. The process sends and receives
// nothing more, and is no longer frozen. Its kernel resets its connections, which peers notice
// once the resets reach them. Kill cancels running handlers but does not wait for them; Close
// does.
func (p *Proc) Kill() {
	p.mu.Lock()
	if p.stopped {
		p.mu.Unlock()
		return
	}
	p.stopped = true
	serving, calling, sockets := mapKeys(p.serving), mapKeys(p.calling), mapKeys(p.sockets)
	p.mu.Unlock()

	p.net.mu.Lock()
	if p.net.procs[p.id] == p {
		delete(p.net.procs, p.id)
	}
	p.net.mu.Unlock()
	p.net.Thaw(p.id)
	p.stop()
	for _, call := range serving { // the order does not matter: each packet has its own hash
		p.net.sendReset(call, "connection reset: the process died", false)
	}
	for _, call := range calling {
		p.net.sendCancel(call, nil)
	}
	for _, s := range sockets {
		s.abort()
	}
}

// Close kills the process and returns when its handlers have returned. It is idempotent.
func (p *Proc) Close() {
	p.Kill()
	p.work.Wait()
}

func (p *Proc) isDead() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.stopped
}

// acceptRequest accepts an incoming request, and returns the function that serves it.
func (p *Proc) acceptRequest(call *rpcCall) (Outcome, func()) {
	m, known := p.methods[call.method]
	if limit := p.net.opts.MessageBytesMax; len(call.body) > limit {
		p.respond(call, rpcResponse{status: status.Newf(codes.ResourceExhausted,
			"received message larger than max (%d vs. %d)", len(call.body), limit)})
		return Delivered, nil
	}
	if !known {
		p.respond(call, rpcResponse{status: status.Newf(codes.Unimplemented, "unknown method %s", call.method)})
		return Delivered, nil
	}

	ctx, stop := call.handlerContext(p)
	call.mu.Lock()
	if call.cancelled || call.refused {
		call.mu.Unlock()
		stop()
		return Ignored, nil // the call was already canceled or refused
	}

	call.admitted = true
	call.cancelHandlers = append(call.cancelHandlers, stop)
	call.mu.Unlock()

	p.mu.Lock()
	if p.stopped {
		p.mu.Unlock()
		stop()
		p.net.sendReset(call, "connection reset: the process died", false)
		return Refused, nil
	}

	p.serving[call]++
	p.work.Add(1)
	p.mu.Unlock()
	return Delivered, func() {
		defer p.work.Done()
		defer stop()
		_ = growStack(len(call.body))
		p.serve(ctx, call, m)
	}
}

// growStack grows the caller's stack early, while there is little to copy. Handlers call deep into
// the engine, and growing the stack step by step cost a tenth of a run's time.
//
//go:noinline
func growStack(i int) byte {
	var room [10 << 10]byte
	return room[i%len(room)]
}

// handlerContext returns a handler's context. It inherits only the caller's deadline and metadata.
func (call *rpcCall) handlerContext(p *Proc) (context.Context, context.CancelFunc) {
	ctx := peer.NewContext(p.ctx, &peer.Peer{
		Addr:      nodeAddr(call.conn.link.From),
		LocalAddr: nodeAddr(p.id),
	})
	ctx = metadata.NewIncomingContext(ctx, call.meta.Copy())
	ctx = grpc.NewContextWithServerTransportStream(ctx, &handlerMetadataStream{method: call.method})
	if call.timeout > 0 {
		return context.WithTimeout(ctx, call.timeout)
	}
	return context.WithCancel(ctx)
}

// serve runs the handler and answers, unless the process died meanwhile.
func (p *Proc) serve(ctx context.Context, call *rpcCall, m methodImpl) {
	out, err := m.handler(m.impl, ctx, func(v any) error {
		msg, ok := v.(proto.Message)
		if !ok {
			return status.Errorf(codes.Internal, "%s: request is a %T, not a protobuf message", call.method, v)
		}
		if err := proto.Unmarshal(call.body, msg); err != nil {
			return status.Errorf(codes.Internal, "%s: unmarshal request: %v", call.method, err)
		}
		return nil
	}, nil)
	r := encodeResponse(call.method, out, err)
	s := grpc.ServerTransportStreamFromContext(ctx).(*handlerMetadataStream)
	r.header, r.trailer = s.metadata()

	p.mu.Lock()
	over := p.stopped
	if p.serving[call]--; p.serving[call] == 0 {
		delete(p.serving, call)
	}
	p.mu.Unlock()
	if !over {
		p.respond(call, r)
	}
}

// encodeResponse converts a handler's results to their wire format.
func encodeResponse(name string, out any, err error) rpcResponse {
	if err != nil {
		s, ok := status.FromError(err)
		if !ok {
			s = status.FromContextError(err)
		}
		return rpcResponse{status: s}
	}

	msg, ok := out.(proto.Message)
	if !ok {
		return rpcResponse{status: status.Newf(codes.Internal, "%s: reply is a %T, not a protobuf message", name, out)}
	}

	body, err := marshal(msg)
	if err != nil {
		return rpcResponse{status: status.Newf(codes.Internal, "%s: marshal reply: %v", name, err)}
	}
	return rpcResponse{body: body}
}

func (p *Proc) respond(call *rpcCall, r rpcResponse) {
	name := fate.Bytes(r.body)
	if r.status != nil {
		var wire []byte
		r.status, wire = canonicalStatus(r.status)
		name = fate.Hash(name, fate.Bytes(wire))
	}
	if slices.Contains(p.net.opts.UnhashedMethods, call.method) {
		name = 0
	}
	name += hashMetadata(r.header) + hashMetadata(r.trailer)
	p.net.sendResponse(call, Reply, p, r, name)
}

// canonicalStatus returns a deep copy of a status and its deterministic encoding. The copy shares
// no memory with the server. The details are marshaled again, because their maps were encoded in
// random order, which must not affect the packet's hash.
func canonicalStatus(s *status.Status) (*status.Status, []byte) {
	p := s.Proto() // a copy
	for _, detail := range p.GetDetails() {
		if m, err := detail.UnmarshalNew(); err == nil { // unknown types stay as they are
			if b, err := marshal(m); err == nil {
				detail.Value = b
			}
		}
	}
	wire, err := marshal(p)
	if err != nil {
		wire = []byte(err.Error()) // invalid UTF-8; the caller still gets the status
	}
	return status.FromProto(p), wire
}

func mapKeys[K comparable, V any](m map[K]V) []K {
	out := make([]K, 0, len(m))
	for call := range m {
		out = append(out, call)
	}
	return out
}
