package monitor

import (
	"context"
	"path"
	"slices"
	"time"

	"google.golang.org/grpc"

	"cartwheel/harness/cluster/sim"
	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
	"cartwheel/store/transport"
)

// A process wraps a node so that the monitor sees its incoming calls.
type process struct {
	sim.Process
	life *life
}

func (p process) Register(r grpc.ServiceRegistrar) { p.Process.Register(registrar{r, p.life}) }

func (p process) Close() error {
	defer p.life.see(func() { p.life.closed = true })
	return p.Process.Close()
}

type registrar struct {
	grpc.ServiceRegistrar
	life *life
}

func (r registrar) RegisterService(desc *grpc.ServiceDesc, service any) {
	tapped := *desc
	tapped.Methods = slices.Clone(desc.Methods)
	for i, m := range desc.Methods {
		tapped.Methods[i].Handler = func(service any, ctx context.Context, decode func(any) error,
			outer grpc.UnaryServerInterceptor,
		) (any, error) {
			return m.Handler(service, ctx, decode, r.life.behind(outer))
		}
	}
	r.ServiceRegistrar.RegisterService(&tapped, service)
}

// A servedCall is an incoming call.
type servedCall struct {
	method      string
	req, answer any
	err         error
	began       time.Duration
	knew        transition.History // the node's layouts when the call began
	drained     bool               // the node was draining when the call began
	ofClient    bool               // it is part of a client's request
	late        bool               // the caller has given up
	request     *request           // nil unless it is a get, put or delete
}

// behind returns an interceptor that monitors the calls which pass the outer interceptor, if there
// is one.
func (l *life) behind(outer grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, serve grpc.UnaryHandler,
	) (any, error) {
		watched := func(ctx context.Context, req any) (any, error) {
			v := &servedCall{
				method: path.Base(info.FullMethod), req: req, ofClient: idOf(ctx) != "",
			}
			l.see(func() {
				v.began, v.knew, v.drained = l.now, l.layouts(), l.draining
				v.request = l.coordinates(ctx, req)
			})
			answer, err := serve(ctx, req)
			v.answer, v.err, v.late = answer, rpc.Decode(err), ctx.Err() != nil
			l.see(func() { l.served(v) })
			if q, is := req.(*storepb.BackupRequest); is && q.Partition == nil && err == nil {
				l.checkBackup(v, answer.(*storepb.BackupReply).GetDir())
			}
			return answer, err
		}
		if outer == nil {
			return watched(ctx, req)
		}
		return outer(ctx, req, info, watched)
	}
}

// A conn wraps a connection so that the monitor sees a node's outgoing calls.
type conn struct {
	grpc.ClientConnInterface
	life *life
	to   store.NodeID
}

func (l *life) dial(to store.Member) grpc.ClientConnInterface {
	switch c := l.Peers(to).(type) {
	case nil:
		return nil
	case carrier:
		return stream{conn{c.Beneath(), l, to.ID}, c}
	default:
		return conn{c, l, to.ID}
	}
}

func (c conn) Invoke(ctx context.Context, method string, req, answer any, o ...grpc.CallOption,
) (err error) {
	ping, _ := req.(*storepb.PingRequest)
	if _, is := req.(*storepb.GossipRequest); is {
		defer c.life.gossips()()
	} else if !ping.GetClock() {
		ended := c.life.calls(ctx, c.to, req)
		defer func() { ended(answer, err) }()
	}
	return c.ClientConnInterface.Invoke(ctx, method, req, answer, o...)
}

// A carrier sends frequent calls over a stream, see [rpc.WithHeaders].
type carrier interface {
	Try(ctx context.Context, headers []string, method string, req, answer any,
		o ...grpc.CallOption) (handled bool, err error)
	Beneath() grpc.ClientConnInterface
}

// A stream is a conn that also monitors the calls that a carrier sends.
type stream struct {
	conn
	carrier carrier
}

func (s stream) Beneath() grpc.ClientConnInterface { return s.conn }

func (s stream) Try(ctx context.Context, headers []string, method string, req, answer any,
	o ...grpc.CallOption,
) (handled bool, err error) {
	if !slices.Contains(transport.Frequent, method) {
		return false, nil
	}
	ended := s.life.calls(ctx, s.to, req)
	if handled, err = s.carrier.Try(ctx, headers, method, req, answer, o...); handled {
		ended(answer, err)
	} else {
		ended(nil, errPlain)
	}
	return handled, err
}
