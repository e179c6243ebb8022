package callstream

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/store"
	"cartwheel/store/storepb"
	"cartwheel/store/worker"
)

const (
	// serverCallsPerStreamMax limits the calls of one stream that are running or have an unsent
	// answer. Further calls stay unread. It is larger than callsPerStreamMax, so that calls which
	// wait for a call to the other node cannot use up all slots and deadlock.
	serverCallsPerStreamMax = 4 * callsPerStreamMax
	// idleWorkersMax is how many idle goroutines a stream keeps.
	idleWorkersMax = 64
)

// ServerOptions are the options of a [Server].
type ServerOptions struct {
	Server grpc.ServiceRegistrar // for ordinary calls and for the streams; required
	// run for each call on a stream, the first one outermost; use those of the gRPC server
	Intercept []grpc.UnaryServerInterceptor
}

// A Server is the server side of streams. Register services with it to serve them on streams and
// by ordinary calls.
type Server struct {
	storepb.UnimplementedTrunkServer
	unaryRegistrar grpc.ServiceRegistrar // for ordinary calls
	intercept      grpc.UnaryServerInterceptor
	methods        map[string]methodImpl // by "/service/method"; does not change once the server serves

	drainStarted chan struct{} // closed by Drain
	drain        sync.Once
}

// A methodImpl is the implementation of a method.
type methodImpl struct {
	impl   any
	handle grpc.MethodHandler
}

// NewServer returns a server and registers the service that carries the streams.
func NewServer(o ServerOptions) *Server {
	srv := &Server{
		unaryRegistrar: o.Server, intercept: chainInterceptors(o.Intercept), methods: map[string]methodImpl{},
		drainStarted: make(chan struct{}),
	}
	storepb.RegisterTrunkServer(o.Server, srv)
	return srv
}

// chainInterceptors combines interceptors into one, or returns nil if there are none.
func chainInterceptors(all []grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	if len(all) == 0 {
		return nil
	}
	outer, rest := all[0], chainInterceptors(all[1:])
	if rest == nil {
		return outer
	}
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		return outer(ctx, req, info, func(ctx context.Context, req any) (any, error) {
			return rest(ctx, req, info, handler)
		})
	}
}

// RegisterService registers a service for ordinary calls and for calls on streams. Call it before
// the server serves.
func (srv *Server) RegisterService(desc *grpc.ServiceDesc, impl any) {
	srv.unaryRegistrar.RegisterService(desc, impl)
	for _, m := range desc.Methods {
		srv.methods["/"+desc.ServiceName+"/"+m.MethodName] = methodImpl{impl, m.Handler}
	}
}

// Drain tells callers to send no more calls on their streams, and ends each stream when its calls
// are answered. Call it before a graceful stop, which would otherwise wait for the streams for
// ever.
func (srv *Server) Drain() { srv.drain.Do(func() { close(srv.drainStarted) }) }

// Carry serves one stream.
func (srv *Server) Carry(conn storepb.Trunk_CarryServer) error {
	select {
	case <-srv.drainStarted:
		return status.Error(codes.Unavailable, "the node is about to end")
	default:
	}

	ctx, cancel := context.WithCancel(conn.Context())
	defer cancel()

	s := &serverStream{
		server:         srv,
		ctx:            ctx,
		box:            newOutbox(),
		slots:          make(chan struct{}, serverCallsPerStreamMax),
		pool:           worker.NewPool(idleWorkersMax),
		ctxWithHeaders: metadata.NewIncomingContext(ctx, metadata.MD{}),
		cancels:        map[uint64]context.CancelFunc{},
	}

	if err := conn.Send(&storepb.Batch{TakesShort: true}); err != nil {
		return err
	}

	over := make(chan struct{}) // closed when all answers are in the outbox
	var sending sync.WaitGroup
	sending.Go(func() {
		defer cancel() // if the client accepts no answers, stop reading its calls
		_ = s.box.sendLoop(over, func(b *storepb.Batch) error { return s.sendBatch(conn, b) })
	})

	sending.Go(func() {
		select {
		case <-srv.drainStarted:
			s.box.add(outboxEntry{closing: true})
		case <-over:
		}
	})

	err := s.receiveLoop(conn)
	if err != nil {
		cancel()
	}

	s.pool.Close()
	close(over)
	sending.Wait()
	return err
}

// A serverCall is a call with its context, which is cancelled when the answer is ready.
type serverCall struct {
	*storepb.Call
	ctx    context.Context
	cancel context.CancelFunc
}

// A serverStream is the server-side state of one stream.
type serverStream struct {
	server *Server
	ctx    context.Context // for all its calls
	box    *outbox
	// semaphore with one entry per call that was read and not yet answered
	slots chan struct{}
	pool  *worker.Pool

	// The previous call's method and headers. Only receiveLoop uses them.
	method         string
	ctxWithHeaders context.Context // carries the headers

	mu      sync.Mutex
	cancels map[uint64]context.CancelFunc // by number of the call
}

func (s *serverStream) sendBatch(conn storepb.Trunk_CarryServer, b *storepb.Batch) error {
	err := conn.Send(b)
	for range b.GetAnswers() {
		<-s.slots
	}
	return err
}

// receiveLoop reads and starts calls until the client closes its side, which is no error.
func (s *serverStream) receiveLoop(conn storepb.Trunk_CarryServer) error {
	for {
		b, err := conn.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, c := range b.GetCalls() {
			select {
			case s.slots <- struct{}{}:
			case <-s.ctx.Done():
				return status.FromContextError(s.ctx.Err()).Err()
			}
			call := s.registerCall(c)
			s.pool.Go(func() { s.serveCall(call) })
		}
		s.cancelCalls(b.GetGivenUp())
	}
}

// registerCall registers a call, so that a later message can cancel it.
func (s *serverStream) registerCall(c *storepb.Call) serverCall {
	begun := serverCall{Call: c}
	if c.GetMethod() == "" {
		c.Method = s.method
	}
	if !c.GetSameHeaders() {
		s.ctxWithHeaders = metadata.NewIncomingContext(s.ctx, incomingMetadata(c.GetHeaders()))
	}

	s.method = c.GetMethod()
	ctx := s.ctxWithHeaders
	if store.IsRequestID(c.GetRequestId()) {
		ctx = store.WithRequest(ctx, c.GetRequestId())
	}
	if c.GetTimeoutNanos() > 0 {
		begun.ctx, begun.cancel = context.WithTimeout(ctx, time.Duration(c.GetTimeoutNanos()))
	} else {
		begun.ctx, begun.cancel = context.WithCancel(ctx)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.cancels[c.GetNumber()] = begun.cancel
	return begun
}

// serveCall runs a call and sends its answer.
func (s *serverStream) serveCall(c serverCall) {
	defer c.cancel()
	a := &storepb.Answer{Number: c.GetNumber()}
	var err error
	if a.Reply, err = s.server.invokeHandler(c.ctx, c.Call); err != nil {
		a.Status = encodeStatus(err)
	}
	s.mu.Lock()
	delete(s.cancels, c.GetNumber())
	s.mu.Unlock()
	s.box.add(outboxEntry{answer: a})
}

// cancelCalls cancels calls whose answers are no longer wanted.
func (s *serverStream) cancelCalls(numbers []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range numbers {
		if cancel := s.cancels[n]; cancel != nil {
			cancel()
		}
	}
}

// incomingMetadata converts the headers of a call for its handler.
func incomingMetadata(pairs []string) metadata.MD {
	md := make(metadata.MD, len(pairs)/2)
	for i := 0; i+1 < len(pairs); i += 2 {
		name := strings.ToLower(pairs[i])
		if md[name] == nil {
			md[name] = pairs[i+1 : i+2 : i+2] // the usual case: one value
		} else {
			md[name] = append(md[name], pairs[i+1])
		}
	}
	return md
}

// invokeHandler runs the handler of a call.
func (srv *Server) invokeHandler(ctx context.Context, c *storepb.Call) ([]byte, error) {
	m, ok := srv.methods[c.GetMethod()]
	if !ok {
		return nil, status.Errorf(codes.Unimplemented, "method %q is not served on streams", c.GetMethod())
	}

	reply, err := m.handle(m.impl, ctx, func(request any) error {
		if err := proto.Unmarshal(c.GetRequest(), request.(proto.Message)); err != nil {
			return status.Errorf(codes.Internal, "request: %v", err)
		}
		return nil
	}, srv.intercept)
	if err != nil {
		return nil, err
	}
	return proto.Marshal(reply.(proto.Message))
}

// encodeStatus encodes the status of a handler's error, like gRPC does.
func encodeStatus(err error) []byte {
	st, ok := status.FromError(err)
	if !ok {
		st = status.FromContextError(err)
	}
	b, err := proto.Marshal(st.Proto())
	if err != nil || len(b) == 0 {
		b, _ = proto.Marshal(status.New(codes.Internal, "an error that cannot be encoded").Proto())
	}
	return b
}
