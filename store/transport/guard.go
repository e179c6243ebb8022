package transport

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"cartwheel/store"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// A Guard decides who may call which service, by the DNS names in client certificates. The
// services Peer, PeerKeys and Admin need a certificate with a name from their list, so an empty
// list admits nobody. Other services are open to all clients that could connect. Calls on a stream
// (package callstream) are checked like any other.
type Guard struct {
	Peers  []string // names that may call Peer and PeerKeys: the other nodes
	Admins []string // names that may call Admin: operators and their tools
}

// Interceptor refuses other callers with store.ErrDenied.
func (g Guard) Interceptor() grpc.UnaryServerInterceptor {
	names := map[string][]string{
		storepb.Peer_ServiceDesc.ServiceName:     g.Peers,
		storepb.PeerKeys_ServiceDesc.ServiceName: g.Peers,
		storepb.Admin_ServiceDesc.ServiceName:    g.Admins,
	}
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, serve grpc.UnaryHandler) (any, error) {
		service, _, _ := strings.Cut(strings.TrimPrefix(info.FullMethod, "/"), "/")
		if allowed, guarded := names[service]; guarded {
			if err := checkCallerCertificate(ctx, allowed); err != nil {
				return nil, rpc.Encode(fmt.Errorf("%s: %w", info.FullMethod, err), incomingRequestID(ctx))
			}
		}
		return serve(ctx, request)
	}
}

// RequireAdminToken returns an interceptor that accepts calls of the Admin service only with a
// valid token. Others fail with store.ErrDenied. Other services are open. The token is only as
// secret as the connection.
func RequireAdminToken(admits func(token string) bool) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, serve grpc.UnaryHandler) (any, error) {
		if rpc.IsAdminMethod(info.FullMethod) && !admits(tokenFromContext(ctx)) {
			err := fmt.Errorf("%s: the caller did not send the admin token: %w", info.FullMethod, store.ErrDenied)
			return nil, rpc.Encode(err, incomingRequestID(ctx))
		}
		return serve(ctx, request)
	}
}

// tokenFromContext returns the token of a call, or "".
func tokenFromContext(ctx context.Context) string {
	md, _ := metadata.FromIncomingContext(ctx)
	shown := md.Get(rpc.HeaderToken)
	if len(shown) != 1 {
		return ""
	}
	token, ok := strings.CutPrefix(shown[0], rpc.Bearer)
	if !ok {
		return ""
	}
	return token
}

// checkCallerCertificate checks whether the caller's certificate, which the handshake has verified,
// has an allowed name.
func checkCallerCertificate(ctx context.Context, allowed []string) error {
	p, _ := peer.FromContext(ctx)
	if p == nil {
		return fmt.Errorf("the caller is not known: %w", store.ErrDenied)
	}

	tls, _ := p.AuthInfo.(credentials.TLSInfo)
	if len(tls.State.VerifiedChains) == 0 {
		return fmt.Errorf("the caller presented no certificate: %w", store.ErrDenied)
	}

	names := tls.State.PeerCertificates[0].DNSNames
	if slices.ContainsFunc(names, func(n string) bool { return slices.Contains(allowed, n) }) {
		return nil
	}
	return fmt.Errorf("the caller is %s: %w", strings.Join(names, ", "), store.ErrDenied)
}
