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

	"cartwheel/store"
	"cartwheel/store/storepb"
)

const (
	// larger requests are sent as ordinary calls, because they would delay those behind them
	requestSizeBytesMax = 64 << 10
	// most calls under way on one stream; further ones are sent as ordinary calls
	callsMax = 1024

	againAfter = 500 * time.Millisecond // pause before a new stream is opened
	// pause before a new stream is opened if the other node does not support streams
	unknownAfter = 30 * time.Second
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

	ctx    context.Context // for the stream
	cancel context.CancelFunc
	work   sync.WaitGroup
	wanted chan struct{} // has a message after a call found no stream
	now    atomic.Pointer[stream]
}

// NewClient returns a client. It opens the stream after the first call that could use it.
func NewClient(o ClientOptions) *Client {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	c := &Client{
		Connection: o.Conn, log: o.Logger.With("component", "callstream"),
		methods: map[string]bool{}, wanted: make(chan struct{}, 1),
	}
	for _, m := range o.Methods {
		c.methods[m] = true
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.work.Go(c.run)
	return c
}

// Close ends the stream and closes the connection. Calls under way fail.
func (c *Client) Close() error {
	c.cancel()
	c.work.Wait()
	return c.Connection.Close()
}

// Invoke makes a call, over the stream if possible.
func (c *Client) Invoke(ctx context.Context, method string, args, reply any,
	opts ...grpc.CallOption,
) error {
	if handled, err := c.Try(ctx, nil, method, args, reply, opts...); handled {
		return err
	}
	return c.Connection.Invoke(ctx, method, args, reply, opts...)
}

// Beneath returns the connection for ordinary calls.
func (c *Client) Beneath() grpc.ClientConnInterface { return c.Connection }

// Try makes a call over the stream. If handled is false, the call was not sent, and the caller
// should send it as an ordinary one. headers (name, value, name, value) are added to those of the
// context. The id of the request also comes from the context ([store.WithRequest]).
func (c *Client) Try(ctx context.Context, headers []string, method string, args, reply any,
	opts ...grpc.CallOption,
) (handled bool, err error) {
	if !c.methods[method] || !plain(opts) {
		return false, nil
	}
	s := c.now.Load()
	if s == nil {
		select {
		case c.wanted <- struct{}{}:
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
		Method: method, Headers: withOutgoing(ctx, headers),
		RequestId: store.RequestOf(ctx),
	}
	if call.Request, err = proto.Marshal(request); err != nil {
		return false, nil // an ordinary call returns the error
	}
	if deadline, ok := ctx.Deadline(); ok {
		call.TimeoutNanos = int64(max(time.Until(deadline), 1))
	}
	done, ok := s.begin(call)
	if !ok {
		return false, nil
	}
	select {
	case o := <-done:
		return !o.unsent, o.read(answer)
	case <-ctx.Done():
	}
	if !s.giveUp(call.Number) {
		// Fall back to an ordinary call, which fails at once with an error that says it was not
		// sent.
		return false, nil
	}
	return true, status.FromContextError(ctx.Err()).Err()
}

// plain reports whether a call has no special options. Calls of generated code have none.
func plain(opts []grpc.CallOption) bool {
	for _, o := range opts {
		if _, ok := o.(grpc.StaticMethodCallOption); !ok {
			return false
		}
	}
	return true
}

// withOutgoing adds the headers of a context to the given ones.
func withOutgoing(ctx context.Context, headers []string) []string {
	md, _ := metadata.FromOutgoingContext(ctx)
	for name, values := range md {
		for _, v := range values {
			headers = append(slices.Clip(headers), name, v)
		}
	}
	return headers
}

// run opens a stream whenever a call has asked for one, and pauses after each stream ends.
func (c *Client) run() {
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-c.wanted:
		}
		err := c.carry()
		pause := againAfter
		if status.Code(err) == codes.Unimplemented {
			pause = unknownAfter
		}
		c.log.Debug("stream ended", "err", err)
		wait := time.NewTimer(pause)
		select {
		case <-c.ctx.Done():
		case <-wait.C:
		}
		wait.Stop()
	}
}

// carry opens a stream, uses it, and returns the reason of its end.
func (c *Client) carry() error {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	conn, err := storepb.NewTrunkClient(c.Connection).Carry(ctx)
	if err != nil {
		return err
	}
	first, err := conn.Recv() // the first message says that the server accepts calls
	if err == nil && !first.GetTakesShort() {
		err = status.Error(codes.Unimplemented,
			"the node uses the stream protocol of an earlier release")
	}
	if err != nil {
		return err
	}
	s := &stream{box: newOutbox(), calls: map[uint64]chan outcome{}}
	closing := make(chan struct{})
	var sending sync.WaitGroup
	sending.Go(func() {
		if s.box.run(closing, conn.Send) == nil {
			_ = conn.CloseSend() // always nil
		}
	})
	c.now.Store(s)
	for err == nil {
		var b *storepb.Batch
		if b, err = conn.Recv(); err != nil {
			break
		}
		s.deliver(b.GetAnswers())
		if b.GetClosing() && c.now.CompareAndSwap(s, nil) {
			s.refuse()
			close(closing)
		}
	}
	if c.now.CompareAndSwap(s, nil) {
		close(closing)
	}
	cancel()
	sending.Wait()
	s.end(err)
	return err
}

// A stream is an open stream and its calls.
type stream struct {
	box *outbox

	mu      sync.Mutex
	calls   map[uint64]chan outcome // calls without an answer
	last    uint64
	refuses bool
}

// An outcome is the result of a call.
type outcome struct {
	answer *storepb.Answer
	unsent bool  // the call was not sent
	err    error // the error of a call that was sent but got no answer
}

// read decodes the answer into reply.
func (o outcome) read(reply proto.Message) error {
	switch {
	case o.answer == nil:
		return o.err
	case len(o.answer.GetStatus()) > 0:
		st := &spb.Status{}
		if err := proto.Unmarshal(o.answer.GetStatus(), st); err != nil {
			return status.Errorf(codes.Internal, "status of an answer: %v", err)
		}
		return status.ErrorProto(st)
	}
	if err := proto.Unmarshal(o.answer.GetReply(), reply); err != nil {
		return status.Errorf(codes.Internal, "reply: %v", err)
	}
	return nil
}

// begin sends a call, unless the stream accepts no more calls.
func (s *stream) begin(c *storepb.Call) (done chan outcome, ok bool) {
	done = make(chan outcome, 1)
	s.mu.Lock()
	if s.refuses || len(s.calls) >= callsMax {
		s.mu.Unlock()
		return nil, false
	}
	s.last++
	c.Number = s.last
	s.calls[c.Number] = done
	s.mu.Unlock()
	if !s.box.add(entry{call: c}) {
		return done, s.forget(c.Number) == nil // false if end has reported the call already
	}
	return done, true
}

// forget removes a call that has no answer yet. It returns nil if there is no such call.
func (s *stream) forget(number uint64) chan outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	done := s.calls[number]
	delete(s.calls, number)
	return done
}

// giveUp cancels a call, and reports whether it had been sent.
func (s *stream) giveUp(number uint64) (sent bool) {
	if s.box.remove(number) {
		s.forget(number)
		return false
	}
	if s.forget(number) != nil {
		s.box.add(entry{givenUp: number})
	}
	return true
}

func (s *stream) deliver(answers []*storepb.Answer) {
	for _, a := range answers {
		if done := s.forget(a.GetNumber()); done != nil {
			done <- outcome{answer: a}
		}
	}
}

// refuse makes the stream accept no more calls.
func (s *stream) refuse() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refuses = true
}

// end fails all calls that have no answer yet.
func (s *stream) end(err error) {
	s.refuse()
	for _, e := range s.box.close() {
		if e.call == nil {
			continue
		}
		if done := s.forget(e.call.GetNumber()); done != nil {
			done <- outcome{unsent: true}
		}
	}
	if code := status.Code(err); errors.Is(err, io.EOF) || code != codes.Canceled {
		err = status.Error(codes.Unavailable, fmt.Sprintf("stream to the node ended: %v", err))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for number, done := range s.calls {
		done <- outcome{err: err}
		delete(s.calls, number)
	}
}
