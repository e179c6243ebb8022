package invariant

import (
	"cmp"
	"context"
	"path"
	"slices"
	"time"

	"google.golang.org/grpc"

	"cartwheel/harness/reference/sim"
	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
	"cartwheel/store/transport"
)

// A monitoredProcess wraps a node so that the monitor sees its incoming calls.
type monitoredProcess struct {
	sim.Process
	proc *processState
}

func (p monitoredProcess) Register(r grpc.ServiceRegistrar) {
	p.Process.Register(monitoredRegistrar{r, p.proc})
}

func (p monitoredProcess) Close() error {
	defer p.proc.runLockedIfAlive(func() { p.proc.closedCleanly = true })
	return p.Process.Close()
}

type monitoredRegistrar struct {
	grpc.ServiceRegistrar
	proc *processState
}

func (r monitoredRegistrar) RegisterService(desc *grpc.ServiceDesc, service any) {
	tapped := *desc
	tapped.Methods = slices.Clone(desc.Methods)
	for i, m := range desc.Methods {
		tapped.Methods[i].Handler = func(
			service any, ctx context.Context, decode func(any) error, outer grpc.UnaryServerInterceptor,
		) (any, error) {
			return m.Handler(service, ctx, decode, r.proc.monitorInterceptorAfter(outer))
		}
	}
	r.ServiceRegistrar.RegisterService(&tapped, service)
}

// A servedCall is an incoming call.
type servedCall struct {
	method         string
	req, answer    any
	err            error
	began          time.Duration
	layoutsAtStart transition.History // the node's layouts when the call began
	drained        bool               // the node was draining when the call began
	ofClient       bool               // it is part of a client's request
	abandoned      bool               // the caller has given up
	request        *clientRequest     // nil unless it is a get, put or delete
}

// monitorInterceptorAfter returns an interceptor that monitors the calls which pass the outer
// interceptor, if there is one.
func (ps *processState) monitorInterceptorAfter(outer grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, serve grpc.UnaryHandler) (any, error) {
		watched := func(ctx context.Context, req any) (any, error) {
			ps.awaitRollCall(ctx, req)
			v := &servedCall{method: path.Base(info.FullMethod), req: req, ofClient: requestID(ctx) != ""}
			ps.runLockedIfAlive(func() {
				v.began, v.layoutsAtStart, v.drained = ps.now, ps.layouts(), ps.draining
				v.request = ps.beginRequest(ctx, req)
			})
			answer, err := serve(ctx, req)
			v.answer, v.err, v.abandoned = answer, rpc.Decode(err), ctx.Err() != nil
			ps.runLockedIfAlive(func() { ps.checkServedCall(v) })
			if q, ok := req.(*storepb.BackupRequest); ok && q.Partition == nil && err == nil {
				ps.checkBackup(v, answer.(*storepb.BackupReply).GetDir())
			}
			return answer, err
		}
		if outer == nil {
			return watched(ctx, req)
		}
		return outer(ctx, req, info, watched)
	}
}

// awaitRollCall lets a call wait for the node's roll call before the monitor sees it begin. Until
// then the call holds no layout, and makes no calls.
func (ps *processState) awaitRollCall(ctx context.Context, req any) {
	var purpose transport.Purpose
	switch req.(type) {
	case *storepb.GetRequest, *storepb.PutRequest, *storepb.DeleteRequest, *storepb.ListRequest,
		*storepb.ForwardRequest:
		purpose = transport.ToCoordinate
	case stampedRequest:
		purpose = transport.ToReplicate
	default:
		return
	}

	began := ps.Now()
	_ = ps.node.AwaitRollCall(ctx, purpose) // the call gets the same error
	ps.runLockedIfAlive(func() {
		// A node that hears of another cluster meanwhile begins a second roll call.
		if ps.isHealthy() && ps.runTimeSince(began) > 2*cmp.Or(ps.config.ReplicaTimeout, time.Second) {
			ps.recordViolation(availableWhenReachable, "a call waited for its roll call for %v", ps.now-began)
		}
	})
}

// A monitoredConn wraps a connection so that the monitor sees a node's outgoing calls.
type monitoredConn struct {
	grpc.ClientConnInterface
	proc *processState
	to   store.NodeID
}

func (ps *processState) dial(to store.Member) grpc.ClientConnInterface {
	switch c := ps.Peers(to).(type) {
	case nil:
		return nil
	case streamCarrier:
		return monitoredStreamConn{monitoredConn{c.UnaryConn(), ps, to.ID}, c}
	default:
		return monitoredConn{c, ps, to.ID}
	}
}

func (c monitoredConn) Invoke(ctx context.Context, method string, req, answer any, o ...grpc.CallOption) (err error) {
	ping, _ := req.(*storepb.PingRequest)
	if _, ok := req.(*storepb.GossipRequest); ok {
		defer c.proc.beginGossip()()
	} else if !ping.GetClock() {
		ended := c.proc.beginCall(ctx, c.to, req)
		defer func() { ended(answer, err) }()
	}
	return c.ClientConnInterface.Invoke(ctx, method, req, answer, o...)
}

// A streamCarrier sends frequent calls over a stream, see [rpc.WithHeaders].
type streamCarrier interface {
	Try(
		ctx context.Context, headers []string, method string, req, answer any, o ...grpc.CallOption,
	) (handled bool, err error)
	UnaryConn() grpc.ClientConnInterface
}

// A monitoredStreamConn is a conn that also monitors the calls that a carrier sends.
type monitoredStreamConn struct {
	monitoredConn
	carrier streamCarrier
}

func (s monitoredStreamConn) UnaryConn() grpc.ClientConnInterface { return s.monitoredConn }

func (s monitoredStreamConn) Try(
	ctx context.Context, headers []string, method string, req, answer any, o ...grpc.CallOption,
) (handled bool, err error) {
	if !slices.Contains(transport.FrequentMethods, method) {
		return false, nil
	}
	ended := s.proc.beginCall(ctx, s.to, req)
	if handled, err = s.carrier.Try(ctx, headers, method, req, answer, o...); handled {
		ended(answer, err)
	} else {
		ended(nil, errRetryAsUnary)
	}
	return handled, err
}
