package callstream

import (
	"context"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/store/storepb"
)

func TestQueuedEntriesShareABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, over, release := newOutbox(), make(chan struct{}), make(chan struct{})
		var sizes []int
		ended := make(chan error, 1)
		go func() {
			ended <- o.sendLoop(over, func(b *storepb.Batch) error {
				sizes = append(sizes, len(b.GetCalls())+len(b.GetGivenUp()))
				<-release
				return nil
			})
		}()

		o.add(outboxEntry{call: &storepb.Call{Number: 1}})
		synctest.Wait()
		for n := range uint64(3) {
			o.add(outboxEntry{call: &storepb.Call{Number: n + 2}})
		}

		o.add(outboxEntry{canceledCall: 1})
		for range 2 { // larger together than a batch may be
			o.add(outboxEntry{call: &storepb.Call{Request: make([]byte, batchSizeBytesMax*2/3)}})
		}

		close(over)
		close(release)
		if err := <-ended; err != nil || !slices.Equal(sizes, []int{1, 5, 1}) {
			t.Errorf("batches of %v entries, %v; want 1, 5, 1", sizes, err)
		}
	})
}

func TestQueuedCallCanBeWithdrawn(t *testing.T) {
	s := &clientStream{box: newOutbox(), calls: map[uint64]chan callResult{}}
	first, second := &storepb.Call{}, &storepb.Call{}
	s.startCall(first)
	s.box.takeBatch()
	s.startCall(second)
	if s.cancelCall(second.Number) {
		t.Error("a call that waits counts as sent")
	}
	if !s.cancelCall(first.Number) {
		t.Error("a call that was sent counts as taken back")
	}

	if b := s.box.takeBatch(); len(b.GetCalls()) != 0 || !slices.Equal(b.GetGivenUp(), []uint64{first.Number}) {
		t.Errorf("sent behind: %v; want only the cancellation of call %d", b, first.Number)
	}
	if len(s.calls) != 0 {
		t.Errorf("%d calls are still out", len(s.calls))
	}
}

func TestStreamEndReportsUnsentCalls(t *testing.T) {
	s := &clientStream{box: newOutbox(), calls: map[uint64]chan callResult{}}
	sent, _ := s.startCall(&storepb.Call{})
	s.box.takeBatch()
	waits, _ := s.startCall(&storepb.Call{})
	s.failPendingCalls(io.EOF)
	if r := <-sent; r.unsent || status.Code(r.decode(nil)) != codes.Unavailable {
		t.Errorf("a call that was sent ends with %+v", r)
	}

	if r := <-waits; !r.unsent {
		t.Errorf("a call that was not sent ends with %+v", r)
	}
	if _, ok := s.startCall(&storepb.Call{}); ok {
		t.Error("a stream that has ended takes a call")
	}
}

// fakeStream is a fake server stream that receives the given batches and records the replies.
type fakeStream struct {
	grpc.ServerStream
	ctx  context.Context
	in   []*storepb.Batch
	sent chan *storepb.Batch
}

func (s *fakeStream) Context() context.Context { return s.ctx }

func (s *fakeStream) Recv() (*storepb.Batch, error) {
	if len(s.in) == 0 {
		return nil, io.EOF
	}
	b := s.in[0]
	s.in = s.in[1:]
	return b, nil
}

func (s *fakeStream) Send(b *storepb.Batch) error {
	s.sent <- b
	return nil
}

// echoPeer answers a read with its key.
type echoPeer struct {
	storepb.UnimplementedPeerServer
}

func (echoPeer) ReplicaGet(_ context.Context, r *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
	return &storepb.ReplicaGetReply{State: r.GetKey()}, nil
}

// FuzzCarry checks that, for any batch, each call gets exactly one answer and the stream ends.
func FuzzCarry(f *testing.F) {
	request, err := proto.Marshal(&storepb.ReplicaGetRequest{Key: []byte("milk")})
	if err != nil {
		f.Fatal(err)
	}

	seed, err := proto.Marshal(&storepb.Batch{
		Calls: []*storepb.Call{
			{
				Number: 1, Method: storepb.Peer_ReplicaGet_FullMethodName, Request: request,
				Headers: []string{"a", "b", "c"}, TimeoutNanos: int64(time.Hour),
			},
			{Number: 1, Method: storepb.Peer_ReplicaGet_FullMethodName, Request: []byte{0xff}},
			{Number: 2, Method: "/nobody/knows", TimeoutNanos: -1},
			{Number: 3, SameHeaders: true, RequestId: "two words"},
		},
		GivenUp: []uint64{1, 7}, Answers: []*storepb.Answer{{Number: 1}}, Closing: true,
	})
	if err != nil {
		f.Fatal(err)
	}

	f.Add(seed)
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, data []byte) {
		b := &storepb.Batch{}
		if proto.Unmarshal(data, b) != nil || len(b.GetCalls()) > serverCallsPerStreamMax {
			return // gRPC ends the stream
		}

		server := grpc.NewServer()
		e := NewServer(ServerOptions{Server: server})
		storepb.RegisterPeerServer(e, echoPeer{})
		w := &fakeStream{
			ctx: t.Context(), in: []*storepb.Batch{b, b},
			sent: make(chan *storepb.Batch, 2*serverCallsPerStreamMax+2),
		}
		if err := e.Carry(w); err != nil {
			t.Fatal(err)
		}

		close(w.sent)
		answers := 0
		for b := range w.sent {
			answers += len(b.GetAnswers())
		}
		if want := 2 * len(b.GetCalls()); answers != want {
			t.Errorf("%d answers, want %d", answers, want)
		}

		// Also deliver the batch to a client that has one call outstanding.
		s := &clientStream{box: newOutbox(), calls: map[uint64]chan callResult{}}
		done, _ := s.startCall(&storepb.Call{})
		s.deliverAnswers(b.GetAnswers())
		s.failPendingCalls(io.EOF)

		// Any outcome is fine, as long as one arrives.
		_ = (<-done).decode(&storepb.ReplicaGetReply{})
	})
}
