package apiclient

import (
	"errors"
	"net"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/reflection"
	"google.golang.org/grpc/reflection/grpc_reflection_v1alpha"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
	"cartwheel/internal/storeerror"
	"cartwheel/store/storepb"
)

const grpcDescription = `proto: kv/kv.proto
get:
  call: test.KV/Get
  body: {key: $key, readQuorum: 2}
  failed: {result: {not: DONE}}
  siblings: versions
  value: value
  clock: clock
put:
  call: Put
  body: {key: $key, version: {value: $value, clock: $context}}
`

func serveGRPC(t *testing.T, description string, server *grpc.Server) *Client {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return openClient(t, GRPC, description, listener.Addr().String())
}

func TestGRPCClientReadsWhatItPut(t *testing.T) {
	// On the wire, PutRequests in a row are a GetReply with their versions.
	stored := new(emptypb.Empty)
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		request := new(emptypb.Empty)
		if method, _ := grpc.Method(stream.Context()); stream.RecvMsg(request) == nil && method == "/test.KV/Put" {
			proto.Merge(stored, request)
		}
		return stream.SendMsg(stored)
	}))
	client := serveGRPC(t, grpcDescription, server)

	for _, write := range [][2]string{{"ä", `{"x":9}`}, {"7", `{"x":10,"y":1}`}, {"c", ""}} {
		if _, err := client.Put(t.Context(), "k", write[0], []byte(write[1]), harness.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
	}

	const want = `[ä 7 c]{"x":"10","y":"1"}`
	if got := summarize(client.Get(t.Context(), "k", harness.ReadOptions{})); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestUnavailableIsDefiniteOnlyWithoutAConnection(t *testing.T) {
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error {
		return status.Error(codes.Unavailable, "connection refused")
	}))
	client := serveGRPC(t, grpcDescription, server)

	for _, want := range []harness.Kind{harness.Info, harness.Fail} {
		if _, err := client.Do(t.Context(), put); harness.Complete(put, err).Kind != want {
			t.Errorf("got %v, want %v", err, want)
		}
		server.Stop()
		_ = client.Close()
	}
}

func TestReflectionNamesTheMethodsThatExist(t *testing.T) {
	const methods = "choose one of cartwheel.store.v1.KV/Get"
	for version, want := range map[string]string{"v1": methods, "v1alpha": methods, "none": "api.proto"} {
		server := grpc.NewServer()
		storepb.RegisterKVServer(server, storepb.UnimplementedKVServer{})
		switch version {
		case "v1":
			reflection.RegisterV1(server)
		case "v1alpha":
			grpc_reflection_v1alpha.RegisterServerReflectionServer(server,
				reflection.NewServer(reflection.ServerOptions{Services: server}))
		}

		_, err := serveGRPC(t, "#"+grpcDescription, server).Do(t.Context(), put)
		if !storeerror.IsMismatch(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want a mismatch with %q", version, err, want)
		}
	}
}

func TestGRPCClientLogsInOverTLS(t *testing.T) {
	server := httptest.NewUnstartedServer(grpc.NewServer(grpc.UnknownServiceHandler(
		func(_ any, stream grpc.ServerStream) error {
			if metadata.ValueFromIncomingContext(stream.Context(), "authorization")[0] != "Bearer right" {
				return status.Error(codes.Unauthenticated, "wrong token")
			}
			return stream.SendMsg(new(emptypb.Empty))
		})))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()

	for token, want := range map[string]error{"right": nil, "wrong": harness.ErrLogin} {
		api, parseErr := parseAPI(GRPC, grpcDescription)
		l, loginErr := login.Parse(map[string]string{login.TLS: "unverified", login.Token: token})
		if err := errors.Join(parseErr, loginErr); err != nil {
			t.Fatal(err)
		}

		client := api.Open(server.Listener.Addr().String(), l, nil)
		if _, err := client.Do(t.Context(), put); !errors.Is(err, want) {
			t.Errorf("the %s token: got %v, want %v", token, err, want)
		}
		_ = client.Close()
	}
}

func TestBrokenConnectionIsNoAnswerOfTheStore(t *testing.T) {
	var server *grpc.Server
	var hasAnswered atomic.Bool
	server = grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		if hasAnswered.Swap(true) {
			go server.Stop()
			<-stream.Context().Done()
		}
		return status.Error(codes.Unavailable, "too few replicas")
	}))
	client := serveGRPC(t, grpcDescription+"  rejected: UNAVAILABLE", server)

	for _, want := range []harness.Kind{harness.Fail, harness.Info} {
		if _, err := client.Do(t.Context(), put); harness.Complete(put, err).Kind != want {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func TestMessageOfAnotherTypeIsUnreadable(t *testing.T) {
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		return stream.SendMsg(wrapperspb.Bytes([]byte{0xff}))
	}))

	r, err := serveGRPC(t, grpcDescription, server).Get(t.Context(), "k", harness.ReadOptions{})
	if err == nil || r.Answer.Doubt != harness.AnswerUnreadable {
		t.Errorf("got %+v and %v, want an unreadable answer", r.Answer, err)
	}
}

func TestHTTPClientSuggestsGRPC(t *testing.T) {
	client, server := net.Pipe()
	defer client.Close()
	go func() { _ = http2.NewFramer(server, nil).WriteSettings() }()

	_, err := (&http1Conn{Conn: client}).Read(make([]byte, 100))
	if !storeerror.IsMismatch(err) || !strings.Contains(err.Error(), "protocol: grpc") {
		t.Errorf("got %v, want a mismatch that suggests gRPC", err)
	}
}
