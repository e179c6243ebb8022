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
	"cartwheel/harness/reference/sim/fate"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/store"
	"cartwheel/store/transport"
	"cartwheel/store/transport/callstream"
)

// jitterMax is the longest delay that a stagger adds to a call.
const jitterMax = 20 * time.Microsecond

// callHashHeader carries a call's hash to its server.
const callHashHeader = "sim-call"

// A callJitter delays each call of a process slightly, so that it is served and returns at a
// distinct virtual instant. Otherwise the Go scheduler would choose the order of messages that
// arrive in one segment, or of calls whose shared context ends.
type callJitter struct {
	seed  uint64
	owner harness.NodeID // the node or client that it belongs to
	proc  *wire.Proc     // the node's process; nil for a client

	calls *callRecorder // records all calls; may be nil
}

func (c *Cluster) newCallJitter(at harness.NodeID, p *wire.Proc) callJitter {
	return callJitter{seed: c.opts.Seed, owner: at, proc: p, calls: c.calls}
}

// recordAndHashCall records an outgoing call and returns its hash. The hash covers the caller, the
// target, the bytes, the request ID and the time, so that calls with equal contents differ.
func (j callJitter) recordAndHashCall(ctx context.Context, to harness.NodeID, method string, req any) (name uint64) {
	var body []byte
	if m, ok := req.(proto.Message); ok { // gRPC itself reports other types
		body, _ = proto.MarshalOptions{Deterministic: true}.Marshal(m)
	}
	name = fate.Hash(fate.String(string(j.owner)), fate.String(string(to)+method), fate.Bytes(body),
		fate.String(store.RequestOf(ctx)), uint64(time.Now().UnixNano()))
	j.calls.recordSent(name, harness.Link{From: j.owner, To: to}, method, body)
	return name
}

// clientInterceptor returns an interceptor that staggers unary calls.
func (j callJitter) clientInterceptor(to harness.NodeID) grpc.UnaryClientInterceptor {
	return func(
		ctx context.Context,
		method string,
		req, reply any,
		cc *grpc.ClientConn,
		invoke grpc.UnaryInvoker,
		opts ...grpc.CallOption,
	) error {
		name := j.recordAndHashCall(ctx, to, method, req)
		ctx = metadata.AppendToOutgoingContext(ctx, callHashHeader, strconv.FormatUint(name, 16))
		err := invoke(ctx, method, req, reply, cc, opts...)
		j.calls.recordReturned(name, err)
		j.sleep('c', name)
		return err
	}
}

// A jitteredStreamConn is a connection that staggers the calls which share a stream. Those bypass
// interceptors.
type jitteredStreamConn struct {
	*callstream.Client
	callJitter
	to harness.NodeID
}

// Try makes a call over the stream, see [callstream.Client.Try].
func (s jitteredStreamConn) Try(
	ctx context.Context, headers []string, method string, req, reply any, opts ...grpc.CallOption,
) (handled bool, err error) {
	if ctx.Err() != nil || !slices.Contains(transport.FrequentMethods, method) {
		return false, nil // whether a canceled call is still sent would depend on scheduling
	}
	name := s.recordAndHashCall(ctx, s.to, method, req)
	headers = append(slices.Clip(headers), callHashHeader, strconv.FormatUint(name, 16))
	if handled, err = s.Client.Try(ctx, headers, method, req, reply, opts...); handled {
		s.calls.recordReturned(name, err)
		s.sleep('c', name)
	}
	return handled, err
}

func (j callJitter) serverInterceptor(
	ctx context.Context, req any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler,
) (any, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	header := strings.Join(md.Get(callHashHeader), ",")
	name, _ := strconv.ParseUint(header, 16, 64) // a call without a valid hash is not recorded
	j.calls.recordReceived(name)
	j.sleep('s', fate.String(header))
	reply, err := handler(ctx, req)
	j.calls.recordServed(name, reply, err)
	return reply, err
}

func (j callJitter) sleep(why, name uint64) {
	time.Sleep(fate.Between(1, jitterMax, fate.Hash(j.seed, why, name, uint64(time.Now().UnixNano()))))
	j.proc.AwaitThaw()
}
