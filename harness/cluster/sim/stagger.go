package sim

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/fate"
	"cartwheel/store"
	"cartwheel/store/transport"
	"cartwheel/store/transport/callstream"
)

// staggerMax bounds the moment that a call takes within a process.
const staggerMax = 20 * time.Microsecond

// callHeader carries a call's name to its server.
const callHeader = "sim-call"

// A stagger lets each call of one process begin and return at an instant of its own. Of
// several messages that arrive in one segment, or several calls whose common context has
// ended, the Go scheduler would otherwise decide which acts first.
type stagger struct {
	seed uint64
	at   harness.NodeID // the process

	calls *calls // told of all of them; nil: nobody is
}

func (c *Cluster) stagger(at harness.NodeID) stagger {
	return stagger{seed: c.opts.Seed, at: at, calls: c.calls}
}

// leave names a call by its caller, its bytes, its request and the instant at which it began, so
// that of two equal ones each has its own name.
func (s stagger) leave(ctx context.Context, to harness.NodeID, method string, req any,
) (name uint64) {
	var body []byte
	if m, ok := req.(proto.Message); ok { // else gRPC complains of it
		body, _ = proto.MarshalOptions{Deterministic: true}.Marshal(m)
	}
	name = fate.Hash(fate.String(string(s.at)), fate.String(string(to)+method), fate.Bytes(body),
		fate.String(store.RequestOf(ctx)), uint64(time.Now().UnixNano()))
	s.calls.left(name, harness.Link{From: s.at, To: to}, method, body)
	return name
}

// callTo staggers ordinary calls.
func (s stagger) callTo(to harness.NodeID) grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn,
		invoke grpc.UnaryInvoker, opts ...grpc.CallOption,
	) error {
		name := s.leave(ctx, to, method, req)
		ctx = metadata.AppendToOutgoingContext(ctx, callHeader, strconv.FormatUint(name, 16))
		err := invoke(ctx, method, req, reply, cc, opts...)
		s.calls.returned(name, err)
		s.pause('c', name)
		return err
	}
}

// A streamed connection staggers the calls that share a stream, which no interceptor sees.
type streamed struct {
	*callstream.Client
	stagger
	to harness.NodeID
}

// Try makes a call over the stream, see [callstream.Client.Try].
func (s streamed) Try(ctx context.Context, headers []string, method string, req, reply any,
	opts ...grpc.CallOption,
) (handled bool, err error) {
	if ctx.Err() != nil || !slices.Contains(transport.Frequent, method) {
		return false, nil // whether a call that is over would still leave is chance
	}
	name := s.leave(ctx, s.to, method, req)
	headers = append(slices.Clip(headers), callHeader, strconv.FormatUint(name, 16))
	if handled, err = s.Client.Try(ctx, headers, method, req, reply, opts...); handled {
		s.calls.returned(name, err)
		s.pause('c', name)
	}
	return handled, err
}

func (s stagger) serve(ctx context.Context, req any, _ *grpc.UnaryServerInfo,
	handler grpc.UnaryHandler,
) (any, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	header := strings.Join(md.Get(callHeader), ",")
	name, _ := strconv.ParseUint(header, 16, 64) // what is no name is not watched
	s.calls.got(name)
	s.pause('s', fate.String(header))
	reply, err := handler(ctx, req)
	s.calls.served(name, reply, err)
	return reply, err
}

func (s stagger) pause(why, name uint64) {
	time.Sleep(fate.Between(1, staggerMax, fate.Hash(s.seed, why, name,
		uint64(time.Now().UnixNano()))))
}
