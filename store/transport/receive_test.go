package transport_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/admission"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
	"cartwheel/store/transport"
)

// A sizeServer records the size of the last value or state that it has received.
type sizeServer struct {
	storepb.UnimplementedKVServer
	storepb.UnimplementedPeerServer
	size, intercepted atomic.Int64
}

func (s *sizeServer) Put(_ context.Context, r *storepb.PutRequest) (*storepb.PutReply, error) {
	s.size.Store(int64(len(r.GetValue())))
	return &storepb.PutReply{}, nil
}

func (s *sizeServer) ReplicaMerge(
	_ context.Context, r *storepb.ReplicaMergeRequest,
) (*storepb.ReplicaMergeReply, error) {
	s.size.Store(int64(len(r.GetState())))
	return &storepb.ReplicaMergeReply{}, nil
}

func startSizeServer(t *testing.T, memoryBytes int64) (s *sizeServer, address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s = &sizeServer{}
	server := grpc.NewServer(grpc.MaxRecvMsgSize(rpc.RequestSizeBytesMax), grpc.UnaryInterceptor(
		func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, serve grpc.UnaryHandler) (any, error) {
			s.intercepted.Add(1)
			return serve(ctx, request)
		}))
	limited := transport.LimitRequests(server, admission.NewMemory(memoryBytes, func() time.Duration { return 0 }))
	storepb.RegisterKVServer(limited, s)
	storepb.RegisterPeerServer(limited, s)
	go func() { _ = server.Serve(l) }() // returns when the server is stopped
	t.Cleanup(server.Stop)
	return s, l.Addr().String()
}

func TestLimitRequests(t *testing.T) {
	for name, c := range map[string]struct {
		fromPeer bool
		size     int
		memory   int64
		want     error
	}{
		"an empty put":          {memory: 1},
		"the largest value":     {size: store.ValueSizeBytesMax, memory: math.MaxInt64},
		"an oversized put":      {size: rpc.RequestSizeBytesMax, memory: math.MaxInt64, want: store.ErrTooLarge},
		"a larger record":       {fromPeer: true, size: 2 * rpc.RequestSizeBytesMax, memory: math.MaxInt64},
		"a put without room":    {size: admission.LargeBytes, memory: 1, want: store.ErrOverloaded},
		"a record without room": {fromPeer: true, size: admission.LargeBytes, memory: 1, want: store.ErrOverloaded},
		"a small put":           {size: 100, memory: 1},
	} {
		s, address := startSizeServer(t, c.memory)
		conn, err := rpc.Dial(address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()

		data := make([]byte, c.size)
		if c.fromPeer {
			_, err = storepb.NewPeerClient(conn).ReplicaMerge(t.Context(), &storepb.ReplicaMergeRequest{State: data})
		} else {
			_, err = storepb.NewKVClient(conn).Put(t.Context(), &storepb.PutRequest{Value: data})
		}

		if err = rpc.Decode(err); !errors.Is(err, c.want) || err != nil && !store.Definite(err) {
			t.Errorf("%s: got %v, want a definite %v", name, err, c.want)
		}
		if c.want != nil {
			data = nil
		}
		if got, calls := s.size.Load(), s.intercepted.Load(); got != int64(len(data)) || calls != 1 {
			t.Errorf("%s: got %d bytes in %d intercepted calls, want %d in 1", name, got, calls, len(data))
		}
	}
}

// beginPut announces a request of some size, and returns when the connection has taken the first
// sentBytes of it. The channel gets the headers of the reply, or nil after an error.
func beginPut(t *testing.T, address string, size, sentBytes int) <-chan http.Header {
	t.Helper()
	body, sender := io.Pipe()
	plain := &http.Transport{Protocols: &http.Protocols{}}
	plain.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(func() {
		_ = sender.Close()
		plain.CloseIdleConnections()
	})

	headers := make(chan http.Header, 1)
	go func() {
		defer close(headers)
		c := http.Client{Transport: plain, Timeout: 30 * time.Second}
		if reply, err := c.Post("http://"+address+storepb.KV_Put_FullMethodName, "application/grpc", body); err == nil {
			headers <- reply.Header
			reply.Body.Close()
		}
	}()

	// A write fails only if the server has answered already.
	_, _ = sender.Write(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(size)), make([]byte, sentBytes)...))
	return headers
}

func wantRefusal(t *testing.T, reply http.Header, cause string) {
	t.Helper()
	message, outcome := reply.Get("Grpc-Message"), reply.Get(rpc.TrailerOutcome)
	if !strings.Contains(message, cause) || outcome != "not-written" {
		t.Errorf("got %q and the outcome %q, want a refusal with %q that is not-written", message, outcome, cause)
	}
}

func TestLimitRequestsRefusesBeforeTheMessageArrives(t *testing.T) {
	_, address := startSizeServer(t, math.MaxInt64)
	wantRefusal(t, <-beginPut(t, address, 100_000_000, 0), "100000000 bytes")
}

func TestLimitRequestsServesOthersDuringSlowUploads(t *testing.T) {
	const memoryBytes, size = 256 << 20, rpc.RequestSizeBytesMax
	_, address := startSizeServer(t, memoryBytes)
	conn, err := rpc.Dial(address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	// Each sends more than the flow control window, so the server has begun to read it.
	var uploads []<-chan http.Header
	for range memoryBytes / 4 / size * 5 / 4 {
		uploads = append(uploads, beginPut(t, address, size, size-1))
	}

	put := &storepb.PutRequest{Value: make([]byte, store.ValueSizeBytesMax)}
	if _, err := storepb.NewKVClient(conn).Put(t.Context(), put); err != nil {
		t.Errorf("a put beside %d stalled uploads: got %v, want success", len(uploads), err)
	}
	wantRefusal(t, <-uploads[0], "too slowly")
}
