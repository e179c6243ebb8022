package rpc

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

// HeaderRequest is the header with the id of a client's request.
const HeaderRequest = "cartwheel-request"

// TrailerOutcome is the trailer of a put or delete that failed: "not-written" or "unknown". The
// error's details say the same, but not every language can read them easily.
const TrailerOutcome = "cartwheel-outcome"

// WithHeaders returns a connection that adds the request id and the given headers to its calls.
// headers holds alternating names and values.
func WithHeaders(conn grpc.ClientConnInterface, headers ...string) grpc.ClientConnInterface {
	return &connWithHeaders{conn, headers}
}

type connWithHeaders struct {
	grpc.ClientConnInterface          // may be a StreamingConn
	headers                  []string // of every call
}

// A StreamingConn is a connection that takes headers as an argument and the id of the request from
// the context (see package callstream).
type StreamingConn interface {
	Try(
		ctx context.Context, headers []string, method string, args, reply any, opts ...grpc.CallOption,
	) (handled bool, err error)
	UnaryConn() grpc.ClientConnInterface // for calls that it does not handle
}

// Invoke makes a call.
func (s *connWithHeaders) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	conn := s.ClientConnInterface
	if c, ok := conn.(StreamingConn); ok {
		if handled, err := c.Try(ctx, s.headers, method, args, reply, opts...); handled {
			return err
		}
		conn = c.UnaryConn()
	}
	headers := s.headers
	if id := store.RequestOf(ctx); id != "" {
		headers = append(slices.Clip(headers), HeaderRequest, id)
	}
	return conn.Invoke(metadata.AppendToOutgoingContext(ctx, headers...), method, args, reply, opts...)
}

// The header for an operator's token, as in HTTP (RFC 6750).
const (
	HeaderToken = "authorization"
	Bearer      = "Bearer "
)

// WithBearer returns an option for Dial that adds a token to calls of the Admin service, and to no
// others.
func WithBearer(token func() string) grpc.DialOption {
	return grpc.WithChainUnaryInterceptor(func(
		ctx context.Context,
		method string,
		req, reply any,
		conn *grpc.ClientConn,
		invoke grpc.UnaryInvoker,
		opts ...grpc.CallOption,
	) error {
		if IsAdminMethod(method) {
			ctx = metadata.AppendToOutgoingContext(ctx, HeaderToken, Bearer+token())
		}
		return invoke(ctx, method, req, reply, conn, opts...)
	})
}

// IsAdminMethod reports whether a method belongs to the Admin service.
func IsAdminMethod(method string) bool {
	return strings.HasPrefix(method, "/"+storepb.Admin_ServiceDesc.ServiceName+"/")
}
