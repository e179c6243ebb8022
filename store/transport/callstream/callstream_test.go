package callstream_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"cartwheel/store"
	"cartwheel/store/storepb"
	"cartwheel/store/transport/callstream"
)

// fakePeer is a fake Peer service whose handler the test supplies.
type fakePeer struct {
	storepb.UnimplementedPeerServer
	get func(context.Context, *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error)
}

func (p *fakePeer) ReplicaGet(ctx context.Context, r *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
	return p.get(ctx, r)
}

// A fixture is a server and a callstream client connected to it.
type fixture struct {
	t         *testing.T
	node      *fakePeer
	listener  atomic.Pointer[bufconn.Listener]
	server    *grpc.Server
	exchange  *callstream.Server
	serving   sync.WaitGroup
	conn      *grpc.ClientConn
	client    *callstream.Client
	ordinary  atomic.Int32 // calls sent as ordinary gRPC calls
	attempts  atomic.Int32 // attempts to open a stream
	intercept []string     // methods that went through the interceptors
	mu        sync.Mutex
}

// newFixture starts a server and a client. register adds services to that first server.
func newFixture(t *testing.T, knowsStreams bool, register ...func(*grpc.Server)) *fixture {
	f := &fixture{t: t, node: &fakePeer{}}
	f.node.get = func(_ context.Context, r *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
		return &storepb.ReplicaGetReply{State: r.GetKey()}, nil
	}
	f.serve(knowsStreams, register...)

	conn, err := grpc.NewClient("passthrough:///node", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return f.listener.Load().DialContext(ctx)
		}), grpc.WithChainUnaryInterceptor(func(
			ctx context.Context,
			method string,
			req, reply any,
			cc *grpc.ClientConn,
			invoke grpc.UnaryInvoker,
			opts ...grpc.CallOption,
		) error {
			f.ordinary.Add(1)
			return invoke(ctx, method, req, reply, cc, opts...)
		}), grpc.WithChainStreamInterceptor(func(
			ctx context.Context,
			desc *grpc.StreamDesc,
			cc *grpc.ClientConn,
			method string,
			streamer grpc.Streamer,
			opts ...grpc.CallOption,
		) (grpc.ClientStream, error) {
			f.attempts.Add(1)
			return streamer(ctx, desc, cc, method, opts...)
		}))
	if err != nil {
		t.Fatal(err)
	}

	f.conn = conn
	f.client = callstream.NewClient(callstream.ClientOptions{
		Conn:    conn,
		Methods: []string{storepb.Peer_ReplicaGet_FullMethodName},
	})
	return f
}

// serve starts or restarts the server.
func (w *fixture) serve(knowsStreams bool, register ...func(*grpc.Server)) {
	l := bufconn.Listen(1 << 20)
	w.listener.Store(l)
	w.server = grpc.NewServer(grpc.WaitForHandlers(true))
	var to grpc.ServiceRegistrar = w.server
	if knowsStreams {
		w.exchange = callstream.NewServer(callstream.ServerOptions{
			Server:    w.server,
			Intercept: []grpc.UnaryServerInterceptor{w.recordingInterceptor("outer"), w.recordingInterceptor("inner")},
		})
		to = w.exchange
	}

	storepb.RegisterPeerServer(to, w.node)
	for _, f := range register {
		f(w.server)
	}

	server := w.server
	w.serving.Go(func() { _ = server.Serve(l) })
}

func (w *fixture) recordingInterceptor(name string) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		w.mu.Lock()
		w.intercept = append(w.intercept, name+" "+info.FullMethod)
		w.mu.Unlock()
		return handle(ctx, req)
	}
}

func (w *fixture) close() {
	_ = w.client.Close() // fails if the test has already closed it
	w.server.Stop()
	w.serving.Wait()
}

func (w *fixture) get(ctx context.Context, key string) (string, error) {
	reply, err := storepb.NewPeerClient(w.client).ReplicaGet(ctx, &storepb.ReplicaGetRequest{Key: []byte(key)})
	return string(reply.GetState()), err
}

// waitForStream makes a first, ordinary call and waits until the stream is open.
func (w *fixture) waitForStream() {
	w.t.Helper()
	if _, err := w.get(w.t.Context(), "first"); err != nil {
		w.t.Fatal(err)
	}
	synctest.Wait()
	w.ordinary.Store(0)
}

func withFixture(t *testing.T, f func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t, true)
		defer w.close()
		f(t, w)
	})
}

func TestStreamedCallsBehaveLikeOrdinaryCalls(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.waitForStream()
		f.node.get = func(ctx context.Context, r *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
			md, _ := metadata.FromIncomingContext(ctx)
			deadline, _ := ctx.Deadline()
			if p, ok := peer.FromContext(ctx); !ok || p.Addr == nil {
				t.Error("the handler does not see its peer")
			}
			return &storepb.ReplicaGetReply{State: fmt.Appendf(nil, "%s %v %v",
				r.GetKey(), md.Get("name"), time.Until(deadline))}, nil
		}

		ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(t.Context(), "Name", "a", "name", "b"),
			time.Minute)
		defer cancel()

		got, err := f.get(ctx, "milk")
		if want := "milk [a b] 1m0s"; err != nil || got != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
		if f.ordinary.Load() != 0 {
			t.Error("the call bypassed the stream")
		}
		const want = "outer /cartwheel.store.v1.Peer/ReplicaGet, inner /cartwheel.store.v1.Peer/ReplicaGet"
		if got := strings.Join(f.intercept, ", "); got != want {
			t.Errorf("interceptors: %s, want %s", got, want)
		}
	})
}

// A call omits headers that equal the previous call's. Each handler must still see its own.
func TestCallsKeepTheirHeadersAndRequestsApart(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.waitForStream()
		f.node.get = func(ctx context.Context, _ *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
			md, _ := metadata.FromIncomingContext(ctx)
			return &storepb.ReplicaGetReply{State: fmt.Appendf(nil, "%v %q", md.Get("name"), store.RequestOf(ctx))}, nil
		}

		for _, c := range []struct {
			headers []string
			request string
			want    string
		}{
			{[]string{"name", "a"}, "r1", `[a] "r1"`},
			{[]string{"name", "a"}, "r2", `[a] "r2"`},
			{[]string{"name", "b"}, "", `[b] ""`},
			{nil, "r3", `[] "r3"`},
			{nil, "two words", `[] ""`}, // an invalid request id is dropped
			{[]string{"name", "b"}, "r4", `[b] "r4"`},
		} {
			reply := &storepb.ReplicaGetReply{}
			handled, err := f.client.Try(store.WithRequest(t.Context(), c.request), c.headers,
				storepb.Peer_ReplicaGet_FullMethodName, &storepb.ReplicaGetRequest{}, reply)
			if got := string(reply.GetState()); !handled || err != nil || got != c.want {
				t.Errorf("got %s, %t, %v, want %s", got, handled, err, c.want)
			}
		}
	})
}

func TestErrorsKeepTheirDetails(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.waitForStream()
		f.node.get = func(context.Context, *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
			st, err := status.New(codes.ResourceExhausted, "too much").WithDetails(
				&errdetails.ErrorInfo{Reason: "OVERLOADED"})
			if err != nil {
				t.Error(err)
			}
			return nil, st.Err()
		}
		_, err := f.get(t.Context(), "milk")
		st := status.Convert(err)
		if st.Code() != codes.ResourceExhausted || st.Message() != "too much" ||
			len(st.Details()) != 1 || st.Details()[0].(*errdetails.ErrorInfo).GetReason() != "OVERLOADED" {
			t.Errorf("got %v with %v, want ResourceExhausted with the handler's message and reason", err, st.Details())
		}
	})
}

func TestHandlerEndsWithItsCall(t *testing.T) {
	for _, c := range []struct {
		name string
		of   func(context.Context) (context.Context, context.CancelFunc)
		code codes.Code
	}{
		{"given up", func(ctx context.Context) (context.Context, context.CancelFunc) {
			ctx, cancel := context.WithCancel(ctx)
			stop := time.AfterFunc(time.Second, cancel)
			return ctx, func() { stop.Stop(); cancel() }
		}, codes.Canceled},
		{"deadline", func(ctx context.Context) (context.Context, context.CancelFunc) {
			return context.WithTimeout(ctx, time.Second)
		}, codes.DeadlineExceeded},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(t *testing.T, f *fixture) {
				f.waitForStream()
				ended := make(chan struct{})
				f.node.get = func(ctx context.Context, _ *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
					<-ctx.Done()
					close(ended)
					return nil, ctx.Err()
				}
				ctx, cancel := c.of(t.Context())
				defer cancel()

				if _, err := f.get(ctx, "milk"); status.Code(err) != c.code {
					t.Errorf("got %v, want %v", err, c.code)
				}
				synctest.Wait()
				select {
				case <-ended:
				default:
					t.Error("the handler goes on")
				}
			})
		})
	}
}

func TestBrokenStreamFailsSentCalls(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.waitForStream()
		f.node.get = func(ctx context.Context, _ *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		failed := make(chan error, 1)
		go func() { _, err := f.get(t.Context(), "milk"); failed <- err }()
		synctest.Wait()
		f.server.Stop()
		f.serving.Wait()
		if err := <-failed; status.Code(err) != codes.Unavailable || len(status.Convert(err).Details()) != 0 {
			t.Errorf("got %v, want UNAVAILABLE without details", err)
		}

		f.node.get = func(context.Context, *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
			return &storepb.ReplicaGetReply{State: []byte("back")}, nil
		}
		f.serve(true)
		time.Sleep(10 * time.Second)
		for range 2 { // first as an ordinary call, then on the new stream
			if got, err := f.get(t.Context(), "milk"); err != nil || got != "back" {
				t.Errorf("after a restart: %q, %v; want back", got, err)
			}
			time.Sleep(time.Second)
		}
		if f.ordinary.Load() != 1 {
			t.Errorf("%d calls bypassed the stream after the restart, want the first only", f.ordinary.Load())
		}
	})
}

func TestOlderNodeGetsOrdinaryCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, false)
		defer f.close()
		for range 600 {
			if got, err := f.get(t.Context(), "milk"); err != nil || got != "milk" {
				t.Fatalf("got %q, %v; want milk", got, err)
			}
			time.Sleep(100 * time.Millisecond)
		}
		if n := f.attempts.Load(); n < 1 || n > 3 {
			t.Errorf("%d attempts to open a stream in a minute", n)
		}
	})
}

// An oldStreamService is the stream service of an earlier release, which needs the method and
// headers in every call.
type oldStreamService struct {
	storepb.UnimplementedTrunkServer
}

func (oldStreamService) Carry(conn storepb.Trunk_CarryServer) error {
	if err := conn.Send(&storepb.Batch{}); err != nil {
		return err
	}
	<-conn.Context().Done()
	return nil
}

func TestNodeWithEarlierStreamsGetsOrdinaryCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, false, func(s *grpc.Server) {
			storepb.RegisterTrunkServer(s, oldStreamService{})
		})
		defer f.close()
		f.waitForStream()
		if got, err := f.get(t.Context(), "milk"); err != nil || got != "milk" || f.ordinary.Load() != 1 {
			t.Errorf("got %q, %v, after %d ordinary calls; want milk after 1", got, err, f.ordinary.Load())
		}
	})
}

func TestDrainedServerFinishesCallsInFlight(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.waitForStream()
		release := make(chan struct{})
		f.node.get = func(_ context.Context, r *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
			<-release
			return &storepb.ReplicaGetReply{State: r.GetKey()}, nil
		}

		got := make(chan string, 1)
		go func() { state, err := f.get(t.Context(), "milk"); got <- fmt.Sprint(state, " ", err) }()
		synctest.Wait()
		f.exchange.Drain()
		synctest.Wait()
		stopped := make(chan struct{})
		go func() { f.server.GracefulStop(); close(stopped) }()
		synctest.Wait()

		select {
		case <-stopped:
			t.Error("the server stopped with a call under way")
		default:
		}

		close(release)
		if g := <-got; g != "milk <nil>" {
			t.Errorf("the call that was under way: %s; want milk and no error", g)
		}
		<-stopped
	})
}

func TestLargeRequestsBypassTheStream(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.waitForStream()
		key := strings.Repeat("k", 1<<20)
		if got, err := f.get(t.Context(), key); err != nil || got != key {
			t.Errorf("got %d bytes, %v; want the key's %d", len(got), err, len(key))
		}
		if f.ordinary.Load() != 1 {
			t.Error("a large request shared the stream")
		}
	})
}

func TestUnlistedMethodsBypassTheStream(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.waitForStream()
		if _, err := storepb.NewPeerClient(f.client).Ping(t.Context(),
			&storepb.PingRequest{}); status.Code(err) != codes.Unimplemented {
			t.Errorf("Ping = %v, want the code Unimplemented", err)
		}
		if f.ordinary.Load() != 1 {
			t.Error("the call used the stream")
		}
	})
}

// The test makes more concurrent calls than one stream carries. Each must get its own answer.
func TestManyCallsAtOnce(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.waitForStream()
		release := make(chan struct{})
		f.node.get = func(_ context.Context, r *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
			<-release
			return &storepb.ReplicaGetReply{State: r.GetKey()}, nil
		}

		var calls sync.WaitGroup
		for i := range 1500 {
			calls.Go(func() {
				if got, err := f.get(t.Context(), fmt.Sprint(i)); err != nil || got != fmt.Sprint(i) {
					t.Errorf("call %d: %q, %v; want the call's number", i, got, err)
				}
			})
		}
		synctest.Wait()
		if n := f.ordinary.Load(); n != 1500-1024 {
			t.Errorf("%d calls bypassed the stream, want those beyond 1024", n)
		}

		close(release)
		calls.Wait()
	})
}

func TestClosingTheClientFailsItsCalls(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.waitForStream()
		f.node.get = func(ctx context.Context, _ *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		failed := make(chan error, 1)
		go func() { _, err := f.get(t.Context(), "milk"); failed <- err }()
		synctest.Wait()
		if err := f.client.Close(); err != nil {
			t.Error(err)
		}
		if err := <-failed; status.Code(err) != codes.Canceled {
			t.Errorf("got %v, want CANCELED, as of a connection that this side closes", err)
		}
	})
}
