package callstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	spb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/internal/ctxtime"
	"cartwheel/store"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

const (
	// larger requests are sent as ordinary calls, because they would delay those behind them
	requestSizeBytesMax = 64 << 10
	// most calls under way on one stream; further ones are sent as ordinary calls
	callsPerStreamMax = 1024

	reopenAfter = 500 * time.Millisecond // pause before a new stream is opened
	// pause before a new stream is opened if the other node does not support streams
	reopenAfterUnsupported = 30 * time.Second
)

// A Connection is the part of *grpc.ClientConn that a client needs.
type Connection interface {
	grpc.ClientConnInterface
	io.Closer
}

// ClientOptions are the options of a [Client].
type ClientOptions struct {
	Conn    Connection   // closed by the client; required
	Methods []string     // methods to send over the stream, as "/service/method"; required
	Logger  *slog.Logger // default discards
}

// A Client sends calls over one stream if it can, and as ordinary calls otherwise.
type Client struct {
	Connection
	log     *slog.Logger
	methods map[string]bool

	ctx          context.Context // for the stream
	cancel       context.CancelFunc
	work         sync.WaitGroup
	streamWanted chan struct{} // has a message after a call found no stream
	current      atomic.Pointer[clientStream]
}

// NewClient returns a client. It opens the stream after the first call that could use it.
func NewClient(o ClientOptions) *Client {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	c := &Client{
		Connection: o.Conn, log: o.Logger.With("component", "callstream"),
		methods: map[string]bool{}, streamWanted: make(chan struct{}, 1),
	}
	for _, m := range o.Methods {
		c.methods[m] = true
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.work.Go(c.reconnectLoop)
	return c
}

// Close ends the stream and closes the connection. Calls under way fail.
func (c *Client) Close() error {
	c.cancel()
	c.work.Wait()
	return c.Connection.Close()
}

// Invoke makes a call, over the stream if possible.
func (c *Client) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	if handled, err := c.Try(ctx, nil, method, args, reply, opts...); handled {
		return err
	}
	return c.Connection.Invoke(ctx, method, args, reply, opts...)
}

var _ rpc.StreamingConn = (*Client)(nil)

// UnaryConn returns the connection for ordinary calls.
func (c *Client) UnaryConn() grpc.ClientConnInterface { return c.Connection }

// Try makes a call over the stream. If handled is false, the call was not sent, and the caller
// should send it as an ordinary one. headers (name, value, name, value) are added to those of the
// context. The id of the request also comes from the context ([store.WithRequest]).
func (c *Client) Try(
	ctx context.Context, headers []string, method string, args, reply any, opts ...grpc.CallOption,
) (handled bool, err error) {
	if !c.methods[method] || !hasNoSpecialOptions(opts) {
		return false, nil
	}

	s := c.current.Load()
	if s == nil {
		select {
		case c.streamWanted <- struct{}{}:
		default:
		}
		return false, nil
	}

	request, ok := args.(proto.Message)
	answer, ok2 := reply.(proto.Message)
	if !ok || !ok2 || proto.Size(request) > requestSizeBytesMax {
		return false, nil
	}

	call := &storepb.Call{
		Method: method, Headers: appendOutgoingHeaders(ctx, headers),
		RequestId: store.RequestOf(ctx),
	}
	if call.Request, err = proto.Marshal(request); err != nil {
		return false, nil // an ordinary call returns the error
	}
	if deadline, ok := ctx.Deadline(); ok {
		call.TimeoutNanos = int64(max(time.Until(deadline), 1))
	}

	done, ok := s.startCall(call)
	if !ok {
		return false, nil
	}

	select {
	case r := <-done:
		return !r.unsent, r.decode(answer)
	case <-ctx.Done():
	}

	if !s.cancelCall(call.Number) {
		// Fall back to an ordinary call, which fails at once with an error that says it was not
		// sent.
		return false, nil
	}
	return true, status.FromContextError(ctx.Err()).Err()
}

// hasNoSpecialOptions reports whether a call has no special options. Calls of generated code have
// none.
func hasNoSpecialOptions(opts []grpc.CallOption) bool {
	for _, o := range opts {
		if _, ok := o.(grpc.StaticMethodCallOption); !ok {
			return false
		}
	}
	return true
}

// appendOutgoingHeaders adds the headers of a context to the given ones.
func appendOutgoingHeaders(ctx context.Context, headers []string) []string {
	md, _ := metadata.FromOutgoingContext(ctx)
	for name, values := range md {
		for _, v := range values {
			headers = append(slices.Clip(headers), name, v)
		}
	}
	return headers
}

// reconnectLoop opens a stream whenever a call has asked for one, and pauses after each stream
// ends.
func (c *Client) reconnectLoop() {
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-c.streamWanted:
		}
		err := c.runStream()
		pause := reopenAfter
		if status.Code(err) == codes.Unimplemented {
			pause = reopenAfterUnsupported
		}
		c.log.Debug("stream ended", "err", err)
		ctxtime.Sleep(c.ctx, pause)
	}
}

// runStream opens a stream, uses it, and returns the reason of its end.
func (c *Client) runStream() error {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()

	conn, err := storepb.NewTrunkClient(c.Connection).Carry(ctx)
	if err != nil {
		return err
	}

	first, err := conn.Recv() // the first message says that the server accepts calls
	if err == nil && !first.GetTakesShort() {
		err = status.Error(codes.Unimplemented, "the node uses the stream protocol of an earlier release")
	}
	if err != nil {
		return err
	}

	s := &clientStream{box: newOutbox(), calls: map[uint64]chan callResult{}}
	closing := make(chan struct{})
	var sending sync.WaitGroup
	sending.Go(func() {
		if s.box.sendLoop(closing, conn.Send) == nil {
			_ = conn.CloseSend() // always nil
		}
	})

	c.current.Store(s)
	for err == nil {
		var b *storepb.Batch
		if b, err = conn.Recv(); err != nil {
			break
		}
		s.deliverAnswers(b.GetAnswers())
		if b.GetClosing() && c.current.CompareAndSwap(s, nil) {
			s.refuseNewCalls()
			close(closing)
		}
	}

	if c.current.CompareAndSwap(s, nil) {
		close(closing)
	}

	cancel()
	sending.Wait()
	s.failPendingCalls(err)
	return err
}

// A clientStream is an open stream and its calls.
type clientStream struct {
	box *outbox

	mu         sync.Mutex
	calls      map[uint64]chan callResult // calls without an answer
	lastNumber uint64
	closed     bool
}

// A callResult is the result of a call.
type callResult struct {
	answer *storepb.Answer
	unsent bool  // the call was not sent
	err    error // the error of a call that was sent but got no answer
}

// decode decodes the answer into reply.
func (r callResult) decode(reply proto.Message) error {
	switch {
	case r.answer == nil:
		return r.err
	case len(r.answer.GetStatus()) > 0:
		st := &spb.Status{}
		if err := proto.Unmarshal(r.answer.GetStatus(), st); err != nil {
			return status.Errorf(codes.Internal, "status of an answer: %v", err)
		}
		return status.ErrorProto(st)
	}

	if err := proto.Unmarshal(r.answer.GetReply(), reply); err != nil {
		return status.Errorf(codes.Internal, "reply: %v", err)
	}
	return nil
}

// startCall sends a call, unless the stream accepts no more calls.
func (s *clientStream) startCall(c *storepb.Call) (done chan callResult, ok bool) {
	done = make(chan callResult, 1)
	s.mu.Lock()
	if s.closed || len(s.calls) >= callsPerStreamMax {
		s.mu.Unlock()
		return nil, false
	}

	s.lastNumber++
	c.Number = s.lastNumber
	s.calls[c.Number] = done
	s.mu.Unlock()

	if !s.box.add(outboxEntry{call: c}) {
		return done, s.removeCall(c.Number) == nil // false if failPendingCalls has reported the call already
	}
	return done, true
}

// removeCall removes a call that has no answer yet. It returns nil if there is no such call.
func (s *clientStream) removeCall(number uint64) chan callResult {
	s.mu.Lock()
	defer s.mu.Unlock()
	done := s.calls[number]
	delete(s.calls, number)
	return done
}

// cancelCall cancels a call, and reports whether it had been sent.
func (s *clientStream) cancelCall(number uint64) (sent bool) {
	if s.box.remove(number) {
		s.removeCall(number)
		return false
	}
	if s.removeCall(number) != nil {
		s.box.add(outboxEntry{canceledCall: number})
	}
	return true
}

func (s *clientStream) deliverAnswers(answers []*storepb.Answer) {
	for _, a := range answers {
		if done := s.removeCall(a.GetNumber()); done != nil {
			done <- callResult{answer: a}
		}
	}
}

// refuseNewCalls makes the stream accept no more calls.
func (s *clientStream) refuseNewCalls() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

// failPendingCalls fails all calls that have no answer yet.
func (s *clientStream) failPendingCalls(err error) {
	s.refuseNewCalls()
	for _, e := range s.box.close() {
		if e.call == nil {
			continue
		}
		if done := s.removeCall(e.call.GetNumber()); done != nil {
			done <- callResult{unsent: true}
		}
	}

	if code := status.Code(err); errors.Is(err, io.EOF) || code != codes.Canceled {
		err = status.Error(codes.Unavailable, fmt.Sprintf("stream to the node ended: %v", err))
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	for number, done := range s.calls {
		done <- callResult{err: err}
		delete(s.calls, number)
	}
}
