package sim

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/store/rpc"
	"cartwheel/store/transport"
	"cartwheel/store/transport/callstream"
)

// A nodeTransport connects one process of a node to the network.
type nodeTransport interface {
	// peerConn returns the process's connection to a node, the same one on every call. The node
	// need not be up, or even exist.
	peerConn(to harness.NodeID) (grpc.ClientConnInterface, error)
	// listen starts serving the services that register adds.
	listen(register func(grpc.ServiceRegistrar)) error
	// close kills the process if it is running, and waits for its handlers to return.
	close()
}

// newTransport returns the kind of plug that the cluster's options select.
func (c *Cluster) newTransport(id harness.NodeID, p *wire.Proc) nodeTransport {
	if c.opts.GRPC {
		return &grpcTransport{callJitter: c.newCallJitter(id, p), secrets: c.secrets}
	}
	return directTransport{p}
}

// A directTransport intercepts calls at gRPC's client and server interfaces, bypassing its
// transport.
type directTransport struct{ proc *wire.Proc }

func (p directTransport) peerConn(to harness.NodeID) (grpc.ClientConnInterface, error) {
	return p.proc.Dial(to), nil
}

func (p directTransport) listen(register func(grpc.ServiceRegistrar)) error {
	register(p.proc)
	return p.proc.Listen()
}

func (p directTransport) close() { p.proc.Close() }

// grpcTransport runs the same stack as cartwheeld, over simulated sockets: gRPC's server, and the
// store's connections with their call streams.
type grpcTransport struct {
	callJitter
	secrets *secrets
	server  *grpc.Server
	serving sync.WaitGroup

	mu     sync.Mutex // never held while waiting
	conns  map[harness.NodeID]jitteredStreamConn
	closed bool // closed: no new connections are made
}

func (p *grpcTransport) peerConn(to harness.NodeID) (grpc.ClientConnInterface, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if conn, ok := p.conns[to]; ok {
		return conn, nil
	}
	if p.closed {
		return nil, ErrStopped
	}

	conn, err := dialGRPC(p.callJitter, p.secrets, to, func(ctx context.Context) (net.Conn, error) {
		return p.proc.Connect(ctx, to)
	})
	if err != nil {
		return nil, err
	}
	if p.conns == nil {
		p.conns = map[harness.NodeID]jitteredStreamConn{}
	}

	calls := callstream.NewClient(callstream.ClientOptions{Conn: conn, Methods: transport.FrequentMethods})
	p.conns[to] = jitteredStreamConn{calls, p.callJitter, to}
	return p.conns[to], nil
}

func (p *grpcTransport) listen(register func(grpc.ServiceRegistrar)) error {
	secure, guards, err := p.secrets.serverOptions()
	if err != nil {
		return err
	}

	intercept := append([]grpc.UnaryServerInterceptor{p.callJitter.serverInterceptor}, guards...)
	p.server = grpc.NewServer(
		append(rpc.ServerOptions(), secure, grpc.WaitForHandlers(true), grpc.ChainUnaryInterceptor(intercept...))...)
	register(callstream.NewServer(callstream.ServerOptions{Server: p.server, Intercept: intercept}))
	l, err := p.proc.ListenSockets()
	if err != nil {
		return err
	}

	// Serve returns when the server is stopped or the process dies.
	p.serving.Go(func() { _ = p.server.Serve(l) })
	return nil
}

func (p *grpcTransport) close() {
	p.proc.Kill()
	time.Sleep(wire.AbortDelayMax + time.Nanosecond) // or closing would race with the sockets' errors

	p.mu.Lock()
	conns := p.conns
	p.closed = true
	p.mu.Unlock()
	for _, to := range slices.Sorted(maps.Keys(conns)) {
		_ = conns[to].Close() // fails only if it is already closed
	}
	if p.server != nil {
		p.server.Stop()
	}
	p.serving.Wait()
	p.proc.Close()
}

// dialGRPC connects as the store does, but over a simulated socket.
func dialGRPC(
	j callJitter, keys *secrets, to harness.NodeID, connect func(context.Context) (net.Conn, error),
) (*grpc.ClientConn, error) {
	secure, err := keys.dialOptions(j.owner)
	if err != nil {
		return nil, err
	}
	return rpc.Dial(string(to), append(secure,
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return connect(ctx) }),
		grpc.WithChainUnaryInterceptor(j.clientInterceptor(to)))...)
}

// clientConn returns a client's connection to a node, creating it on first use.
func (c *Cluster) clientConn(n *wire.Net, l harness.Link) (*grpc.ClientConn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.net != n {
		return nil, fmt.Errorf("connect to %s: %w", l.To, ErrStopped)
	}
	if conn := c.conns[l]; conn != nil {
		return conn, nil
	}

	connect := func(ctx context.Context) (net.Conn, error) { return n.Connect(ctx, l.From, l.To) }
	conn, err := dialGRPC(c.newCallJitter(l.From, nil), c.secrets, l.To, connect)
	if err != nil {
		return nil, err
	}
	if c.conns == nil {
		c.conns = map[harness.Link]*grpc.ClientConn{}
	}
	c.conns[l] = conn
	return conn, nil
}
