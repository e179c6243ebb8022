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

// Flow control windows: how much may be under way to a reader that does not read. They are fixed,
// because gRPC would otherwise send a ping after nearly every message to estimate the bandwidth.
const (
	streamWindowBytes     = 1 << 20
	connectionWindowBytes = 4 << 20
)

const (
	// roundTripMax is how long TCP may take to connect. Links with longer round trips do not work.
	// It is half of the time after which Linux repeats a lost first packet, so that after a network
	// fault a new attempt comes sooner.
	roundTripMax = 500 * time.Millisecond
	// connectMax is the limit for an attempt to connect. It waits for four answers at most: one of
	// TCP, one or two of TLS, and the settings of HTTP/2, without which gRPC takes no connection
	// for ready.
	connectMax = 4 * roundTripMax
)

// Dial returns a connection to host:port. It connects when it is first used, and again when it is
// broken. It does not retry calls, because only the caller knows whether a write may be sent
// twice. gRPC itself repeats those that certainly no server has processed (grpc.WithDisableRetry).
// The connection goes straight to the address and follows no HTTPS_PROXY: gRPC uses none with a
// dialer of one's own (grpc.WithContextDialer).
//
// After a network fault the connection works again within two seconds. The pause between attempts
// to connect is at most half a second. An attempt that TCP does not answer is given up, and so is
// a connection whose packets are not acknowledged (on Linux the keepalive timeout also sets
// TCP_USER_TIMEOUT, before TLS begins). Only a fault that begins amid TLS can take half a second
// more.
func Dial(address string, extra ...grpc.DialOption) (*grpc.ClientConn, error) {
	opts := append([]grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDisableRetry(),
		grpc.WithDisableServiceConfig(),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{
			Time:    10 * time.Second,
			Timeout: time.Second, PermitWithoutStream: true,
		}),
		grpc.WithContextDialer(straight),
		grpc.WithConnectParams(grpc.ConnectParams{
			// No jitter: gRPC would use the global random numbers.
			Backoff: backoff.Config{
				BaseDelay: 100 * time.Millisecond, Multiplier: 1.6,
				MaxDelay: 500 * time.Millisecond,
			},
			MinConnectTimeout: connectMax, // despite its name the limit, while pauses are shorter
		}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MessageSizeBytesMax),
			grpc.MaxCallSendMsgSize(MessageSizeBytesMax)),
		grpc.WithStaticStreamWindowSize(streamWindowBytes),
		grpc.WithStaticConnWindowSize(connectionWindowBytes),
		grpc.WithStatsHandler(departures{}),
		grpc.WithUnaryInterceptor(markUnsent),
	}, extra...)
	// With passthrough the dialer resolves the name at each attempt, so that it finds a new
	// address. gRPC takes the target for a URL, in which the zone of an IPv6 address needs an
	// escape.
	conn, err := grpc.NewClient("passthrough:///"+strings.ReplaceAll(address, "%", "%25"), opts...)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", address, err)
	}
	return conn, nil
}

// DialFromOutside is Dial for clients, which may be in another network than the cluster. Like
// other clients of gRPC it follows HTTPS_PROXY and NO_PROXY, unless extra has grpc.WithNoProxy.
func DialFromOutside(address string, extra ...grpc.DialOption) (*grpc.ClientConn, error) {
	// gRPC asks the same: https://github.com/grpc/grpc-go/blob/master/Documentation/proxy.md
	proxy, err := http.ProxyFromEnvironment(&http.Request{URL: &url.URL{
		Scheme: "https", Host: address,
	}})
	if proxy != nil || err != nil {
		// Only gRPC's own dialer speaks to proxies. It reports an invalid HTTPS_PROXY, too.
		extra = append([]grpc.DialOption{grpc.WithContextDialer(nil)}, extra...)
	}
	return Dial(address, extra...)
}

// straight connects to host:port. Without TCP's keepalive, since gRPC has its own.
func straight(ctx context.Context, address string) (net.Conn, error) {
	return (&net.Dialer{Timeout: roundTripMax, KeepAlive: -1}).DialContext(ctx, "tcp", address)
}

// ServerOptions returns the options that every gRPC server of the store needs.
func ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.KeepaliveParams(keepalive.ServerParameters{
			Time:    10 * time.Second,
			Timeout: time.Second,
		}),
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

// A departure records whether the request of a call was handed to the connection.
type departure struct{ left atomic.Bool }

type departureKey struct{}

// markUnsent marks the error of a call whose request never left. No node can have acted on it, so
// the caller may send it to another node. If the request is larger than a message may be, gRPC
// sends its header alone, and no node would take it.
func markUnsent(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
) error {
	d := &departure{}
	err := invoke(context.WithValue(ctx, departureKey{}, d), method, req, reply, conn, opts...)
	switch message, ok := req.(proto.Message); {
	case err == nil:
	case ok && proto.Size(message) > MessageSizeBytesMax:
		return Encode(fmt.Errorf("request of %d bytes, %d at most: %w", proto.Size(message),
			MessageSizeBytesMax, store.ErrTooLarge), "")
	case !d.left.Load():
		return NotSent(err)
	}
	return err
}

// departures implements stats.Handler. gRPC calls it when a request's header is handed to the
// connection, before its body.
type departures struct{}

func (departures) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context { return ctx }

func (departures) HandleRPC(ctx context.Context, s stats.RPCStats) {
	if _, ok := s.(*stats.OutHeader); !ok {
		return
	}
	if d, ok := ctx.Value(departureKey{}).(*departure); ok {
		d.left.Store(true)
	}
}

func (departures) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }

func (departures) HandleConn(context.Context, stats.ConnStats) {}
