package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/reflection"

	"cartwheel/store/admission"
	"cartwheel/store/node"
	"cartwheel/store/transport"
	"cartwheel/store/transport/callstream"
)

// A grpcServers has the gRPC servers of a daemon: a single one or, with --admin-listen, one for
// clients and nodes and one for operators. Each serves health checks and reflection.
type grpcServers struct {
	listeners []net.Listener
	servers   []*grpc.Server
	calls     *callstream.Server // for the first server
	open      atomic.Int64       // connections that count toward --connections-max
	running   sync.WaitGroup
}

// listen opens the ports. It is called before the disk is used, so that starting a second daemon
// by mistake does no harm.
func listen(s settings, log *slog.Logger) (*grpcServers, error) {
	g := &grpcServers{}
	for i, address := range []string{s.listen, s.adminListen} {
		if address == "" {
			continue
		}
		l, err := net.Listen("tcp", address)
		if err != nil {
			if errors.Is(err, syscall.EADDRINUSE) {
				err = fmt.Errorf("%w: is another daemon running?", err)
			}
			return nil, errors.Join(err, g.closeUnusedListeners())
		}
		if i == 0 {
			shared := limitListener(l, &g.open, s.connectionsMax, log)
			shared.evicts = true // or idle clients would lock out a node that has restarted
			l = shared
		} else {
			l = limitListener(l, new(atomic.Int64), s.adminDebugConnLimit, log)
		}
		g.listeners = append(g.listeners, l)
	}
	return g, nil
}

// closeUnusedListeners closes the ports, if no server uses them yet.
func (s *grpcServers) closeUnusedListeners() (err error) {
	for _, l := range s.listeners {
		err = errors.Join(err, l.Close())
	}
	return err
}

// register creates the servers and registers all services. intercept runs for each call. Calls of
// clients and nodes may use streams.
func (s *grpcServers) register(
	n *node.Node, memory *admission.Memory, alive *health.Server,
	intercept []grpc.UnaryServerInterceptor, options []grpc.ServerOption,
) {
	intercept = append(slices.Clone(intercept), trackCalls)
	parts := []func(grpc.ServiceRegistrar){n.Register}
	if len(s.listeners) > 1 {
		parts = []func(grpc.ServiceRegistrar){n.RegisterServing, n.RegisterAdmin}
	}

	for i, register := range parts {
		server := grpc.NewServer(append(slices.Clone(options), grpc.ChainUnaryInterceptor(intercept...))...)
		limited := transport.LimitRequests(server, memory)
		if i == 0 {
			s.calls = callstream.NewServer(callstream.ServerOptions{Server: limited, Intercept: intercept})
			register(s.calls)
		} else {
			register(limited)
		}
		grpc_health_v1.RegisterHealthServer(server, alive)
		reflection.Register(server)
		s.servers = append(s.servers, server)
	}
}

// serve waits until ctx ends, or until a server fails.
func (s *grpcServers) serve(ctx context.Context, log *slog.Logger) error {
	failed := make(chan error, len(s.servers))
	for i, server := range s.servers {
		l := s.listeners[i]
		log.Info("serving", "address", l.Addr().String(), "operators", i > 0 || len(s.servers) == 1)
		s.running.Go(func() {
			if err := server.Serve(l); err != nil {
				failed <- fmt.Errorf("serve %s: %w", l.Addr(), err)
			}
		})
	}

	select {
	case <-ctx.Done():
		log.Info("stopping")
		return nil
	case err := <-failed:
		return err
	}
}

// stop refuses new calls and waits for running ones, up to a limit.
func (s *grpcServers) stop() {
	s.calls.Drain()
	var stopping sync.WaitGroup
	ended := make(chan struct{})
	stopping.Go(func() {
		var all sync.WaitGroup
		for _, server := range s.servers {
			all.Go(server.GracefulStop)
		}
		all.Wait()
		close(ended)
	})

	limit := time.NewTimer(shutdownGracePeriod)
	defer limit.Stop()

	select {
	case <-ended:
	case <-limit.C:
		for _, server := range s.servers {
			server.Stop()
		}
	}
	stopping.Wait()
}
