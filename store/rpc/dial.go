package rpc

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/stats"
	"google.golang.org/protobuf/proto"

	"cartwheel/store"
)

// MessageSizeBytesMax is the limit for one message. A record with store.SiblingsMax values of the
// largest size fits.
const MessageSizeBytesMax = 128 << 20

// RequestSizeBytesMax is the limit for a message from a client or an operator. The largest value
// fits with its key and context.
const RequestSizeBytesMax = 2 * store.ValueSizeBytesMax

// Flow control windows: how much data may be in flight to a reader that is not reading. They are
// fixed, because gRPC would otherwise send a ping after nearly every message to estimate the
// bandwidth.
const (
	streamWindowBytes     = 1 << 20
	connectionWindowBytes = 4 << 20
)

const (
	// tcpHandshakeTimeout is the timeout for the TCP handshake, so links with longer round trips do
	// not work. It is half of Linux's SYN retransmission timeout, so that a new attempt starts
	// sooner after a network fault.
	tcpHandshakeTimeout = 500 * time.Millisecond
	// connectAttemptTimeout is the timeout for one connection attempt, which takes at most four
	// round trips: one for TCP, one or two for TLS, and one for the HTTP/2 settings that gRPC waits
	// for.
	connectAttemptTimeout = 4 * tcpHandshakeTimeout
)

// Dial returns a connection to host:port. It connects on first use and reconnects when broken. It
// does not retry calls, because only the caller knows whether a write may be sent twice. gRPC
// itself still retries calls that no server has processed (grpc.WithDisableRetry). The connection
// ignores HTTPS_PROXY, because gRPC uses no proxy with a custom dialer (grpc.WithContextDialer).
//
// After a network fault the connection recovers within two seconds. The pause between connection
// attempts is at most half a second. An unanswered TCP handshake times out, and so does a
// connection with unacknowledged packets (on Linux the keepalive timeout also sets
// TCP_USER_TIMEOUT, before TLS begins). A fault that starts during the TLS handshake can add half
// a second.
func Dial(address string, extra ...grpc.DialOption) (*grpc.ClientConn, error) {
	opts := append([]grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDisableRetry(),
		grpc.WithDisableServiceConfig(),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time:    10 * time.Second,
			Timeout: time.Second, PermitWithoutStream: true,
		}),
		grpc.WithContextDialer(dialDirect),
		grpc.WithConnectParams(grpc.ConnectParams{
			// No jitter: gRPC would use the global random numbers.
			Backoff: backoff.Config{
				BaseDelay: 100 * time.Millisecond, Multiplier: 1.6,
				MaxDelay: 500 * time.Millisecond,
			},
			MinConnectTimeout: connectAttemptTimeout, // in effect the timeout, as it exceeds MaxDelay
		}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MessageSizeBytesMax),
			grpc.MaxCallSendMsgSize(MessageSizeBytesMax)),
		grpc.WithStaticStreamWindowSize(streamWindowBytes),
		grpc.WithStaticConnWindowSize(connectionWindowBytes),
		grpc.WithStatsHandler(sendStatsHandler{}),
		grpc.WithUnaryInterceptor(markUnsentInterceptor),
	}, extra...)

	// With passthrough the dialer resolves the name at each attempt, so it finds a changed
	// address. gRPC parses the target as a URL, so the "%" of an IPv6 zone must be escaped.
	conn, err := grpc.NewClient("passthrough:///"+strings.ReplaceAll(address, "%", "%25"), opts...)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", address, err)
	}
	return conn, nil
}

// DialFromOutside is Dial for clients, which may be in another network than the cluster. Like
// other clients of gRPC it follows HTTPS_PROXY and NO_PROXY, unless extra has grpc.WithNoProxy.
func DialFromOutside(address string, extra ...grpc.DialOption) (*grpc.ClientConn, error) {
	// Decide as gRPC does: https://github.com/grpc/grpc-go/blob/master/Documentation/proxy.md
	proxy, err := http.ProxyFromEnvironment(&http.Request{URL: &url.URL{Scheme: "https", Host: address}})
	if proxy != nil || err != nil {
		// Only gRPC's own dialer supports proxies. It also reports an invalid HTTPS_PROXY.
		extra = append([]grpc.DialOption{grpc.WithContextDialer(nil)}, extra...)
	}
	return Dial(address, extra...)
}

// dialDirect connects to host:port without a proxy. It disables TCP keepalive, because gRPC has
// its own.
func dialDirect(ctx context.Context, address string) (net.Conn, error) {
	return (&net.Dialer{Timeout: tcpHandshakeTimeout, KeepAlive: -1}).DialContext(ctx, "tcp", address)
}

// ServerOptions returns the options that every gRPC server of the store needs.
func ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 10 * time.Second, Timeout: time.Second}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{
			MinTime:             5 * time.Second,
			PermitWithoutStream: true,
		}),
		grpc.MaxRecvMsgSize(MessageSizeBytesMax),
		grpc.MaxSendMsgSize(MessageSizeBytesMax),
		grpc.MaxConcurrentStreams(4096),
		grpc.StaticStreamWindowSize(streamWindowBytes),
		grpc.StaticConnWindowSize(connectionWindowBytes),
		grpc.ConnectionTimeout(5 * time.Second),
	}
}

// A sendState records whether the request of a call was handed to the connection.
type sendState struct{ sent atomic.Bool }

type sendStateKey struct{}

// markUnsentInterceptor marks the error of a call whose request was never sent. No node can have
// acted on it, so the caller may try another node. An oversized request is also a definite failure:
// gRPC sends only its header, and no node would accept it.
func markUnsentInterceptor(
	ctx context.Context,
	method string,
	req, reply any,
	conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker,
	opts ...grpc.CallOption,
) error {
	s := &sendState{}
	err := invoke(context.WithValue(ctx, sendStateKey{}, s), method, req, reply, conn, opts...)
	switch message, ok := req.(proto.Message); {
	case err == nil:
	case ok && proto.Size(message) > MessageSizeBytesMax:
		return Encode(fmt.Errorf("request of %d bytes, %d at most: %w",
			proto.Size(message), MessageSizeBytesMax, store.ErrTooLarge), "")
	case !s.sent.Load():
		return NotSent(err)
	}
	return err
}

// sendStatsHandler implements stats.Handler. gRPC calls it when a request's header is handed to the
// connection, before its body.
type sendStatsHandler struct{}

func (sendStatsHandler) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context { return ctx }

func (sendStatsHandler) HandleRPC(ctx context.Context, s stats.RPCStats) {
	if _, ok := s.(*stats.OutHeader); !ok {
		return
	}
	if ss, ok := ctx.Value(sendStateKey{}).(*sendState); ok {
		ss.sent.Store(true)
	}
}

func (sendStatsHandler) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context {
	return ctx
}

func (sendStatsHandler) HandleConn(context.Context, stats.ConnStats) {}
