package wire

import (
	"context"
	"fmt"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/fate"
)

// A Proc is one incarnation of a process: a server, and the origin of its own calls.
// It is a grpc.ServiceRegistrar until it listens. It is safe for concurrent use.
type Proc struct {
	net     *Net
	id      harness.NodeID
	methods map[string]method // by full name; fixed after Listen

	ctx  context.Context // parent of every handler's context
	stop context.CancelFunc
	work sync.WaitGroup // running handlers

	mu      sync.Mutex // never held while waiting
	over    bool       // closed or killed
	calling map[*call]struct{}
	serving map[*call]int        // number of running handlers per call
	sockets map[*Socket]struct{} // its open sockets
	// Connections that wait for Accept; nil unless the process listens for sockets.
	backlog chan *Socket
}

type method struct {
	impl    any
	handler grpc.MethodHandler
}

// Start creates a new incarnation of a process. It can make calls at once, and receives calls
// after Listen. The previous incarnation must have ended.
func (n *Net) Start(id harness.NodeID) *Proc {
	p := &Proc{
		net: n, id: id, methods: map[string]method{},
		calling: map[*call]struct{}{}, serving: map[*call]int{}, sockets: map[*Socket]struct{}{},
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
		p.methods[name] = method{impl: impl, handler: m.Handler}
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

// listener returns the process that listens at the node, or nil.
func (n *Net) listener(id harness.NodeID) *Proc {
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
	if p.over {
		p.mu.Unlock()
		return
	}
	p.over = true
	serving, calling, sockets := keys(p.serving), keys(p.calling), keys(p.sockets)
	p.mu.Unlock()

	p.net.mu.Lock()
	if p.net.procs[p.id] == p {
		delete(p.net.procs, p.id)
	}
	p.net.mu.Unlock()
	p.net.Thaw(p.id)
	p.stop()
	for _, k := range serving { // the order does not matter: each packet has its own hash
		p.net.sendReset(k, "connection reset: the process died", false)
	}
	for _, k := range calling {
		p.net.sendCancel(k, nil)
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

func (p *Proc) dead() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.over
}

// admit accepts an incoming request, and returns the function that serves it.
func (p *Proc) admit(k *call) (Fate, func()) {
	m, known := p.methods[k.method]
	if limit := p.net.opts.MessageBytesMax; len(k.body) > limit {
		p.respond(k, answer{status: status.Newf(codes.ResourceExhausted,
			"received message larger than max (%d vs. %d)", len(k.body), limit)})
		return Delivered, nil
	}
	if !known {
		p.respond(k, answer{status: status.Newf(codes.Unimplemented, "unknown method %s",
			k.method)})
		return Delivered, nil
	}
	ctx, stop := k.context(p)
	k.mu.Lock()
	if k.cancelled || k.refused {
		k.mu.Unlock()
		stop()
		return Ignored, nil // the call was already canceled or refused
	}
	k.admitted = true
	k.stops = append(k.stops, stop)
	k.mu.Unlock()
	p.mu.Lock()
	if p.over {
		p.mu.Unlock()
		stop()
		p.net.sendReset(k, "connection reset: the process died", false)
		return Refused, nil
	}
	p.serving[k]++
	p.work.Add(1)
	p.mu.Unlock()
	return Delivered, func() {
		defer p.work.Done()
		defer stop()
		_ = deepen(len(k.body))
		p.serve(ctx, k, m)
	}
}

// deepen grows the caller's stack early, while there is little to copy. Handlers call deep into
// the engine, and growing the stack step by step cost a tenth of a run's time.
//
//go:noinline
func deepen(i int) byte {
	var room [10 << 10]byte
	return room[i%len(room)]
}

// context returns a handler's context. It inherits only the caller's deadline and metadata.
func (k *call) context(p *Proc) (context.Context, context.CancelFunc) {
	ctx := peer.NewContext(p.ctx, &peer.Peer{
		Addr:      address(k.conn.link.From),
		LocalAddr: address(p.id),
	})
	ctx = metadata.NewIncomingContext(ctx, k.meta.Copy())
	ctx = grpc.NewContextWithServerTransportStream(ctx, &stream{method: k.method})
	if k.timeout > 0 {
		return context.WithTimeout(ctx, k.timeout)
	}
	return context.WithCancel(ctx)
}

// serve runs the handler and answers, unless the process died meanwhile.
func (p *Proc) serve(ctx context.Context, k *call, m method) {
	out, err := m.handler(m.impl, ctx, func(v any) error {
		msg, ok := v.(proto.Message)
		if !ok {
			return status.Errorf(codes.Internal, "%s: request is a %T, not a protobuf message",
				k.method, v)
		}
		if err := proto.Unmarshal(k.body, msg); err != nil {
			return status.Errorf(codes.Internal, "%s: unmarshal request: %v", k.method, err)
		}
		return nil
	}, nil)
	a := outcome(k.method, out, err)
	s := grpc.ServerTransportStreamFromContext(ctx).(*stream)
	a.header, a.trailer = s.metadata()

	p.mu.Lock()
	over := p.over
	if p.serving[k]--; p.serving[k] == 0 {
		delete(p.serving, k)
	}
	p.mu.Unlock()
	if !over {
		p.respond(k, a)
	}
}

// outcome converts a handler's results to their wire format.
func outcome(name string, out any, err error) answer {
	if err != nil {
		s, ok := status.FromError(err)
		if !ok {
			s = status.FromContextError(err)
		}
		return answer{status: s}
	}
	msg, ok := out.(proto.Message)
	if !ok {
		return answer{status: status.Newf(codes.Internal,
			"%s: reply is a %T, not a protobuf message", name, out)}
	}
	body, err := marshal(msg)
	if err != nil {
		return answer{status: status.Newf(codes.Internal, "%s: marshal reply: %v", name, err)}
	}
	return answer{body: body}
}

func (p *Proc) respond(k *call, a answer) {
	name := fate.Bytes(a.body)
	if a.status != nil {
		var wire []byte
		a.status, wire = canonical(a.status)
		name = fate.Hash(name, fate.Bytes(wire))
	}
	if k.method == p.net.opts.Unsteady {
		name = 0
	}
	name += metaName(a.header) + metaName(a.trailer)
	p.net.sendAnswer(k, Reply, p, a, name)
}

// canonical returns a deep copy of a status and its deterministic encoding. The copy shares no
// memory with the server. The details are marshaled again, because their maps were encoded in
// random order, which must not affect the packet's hash.
func canonical(s *status.Status) (*status.Status, []byte) {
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

func keys[K comparable, V any](m map[K]V) []K {
	out := make([]K, 0, len(m))
	for k := range m {
		out = append(out, k)
	}
	return out
}
