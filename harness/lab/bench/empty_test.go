package bench

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"cartwheel/store/rpc"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"
)

// quorumOf is the health service name for which an empty node calls the other nodes before it
// answers.
const quorumOf = "quorum"

// An emptyNode answers health checks and stores nothing. It measures the cost of a request's
// messages alone: the client's call, and one call to each other node, of which it waits for the
// first answer (N=3, R=2 or W=2).
type emptyNode struct {
	grpc_health_v1.UnimplementedHealthServer
	others []grpc_health_v1.HealthClient
}

func (n emptyNode) Check(
	_ context.Context, r *grpc_health_v1.HealthCheckRequest,
) (*grpc_health_v1.HealthCheckResponse, error) {
	reply := &grpc_health_v1.HealthCheckResponse{Status: grpc_health_v1.HealthCheckResponse_SERVING}
	if r.GetService() != quorumOf {
		return reply, nil
	}

	answers := make(chan error, len(n.others))
	for _, other := range n.others {
		go func() {
			// The second answer arrives after the reply, so do not use the request's context.
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			_, err := other.Check(ctx, &grpc_health_v1.HealthCheckRequest{})
			answers <- err
		}()
	}
	return reply, <-answers
}

// TestEmptyNode is not a test but the main function of an empty node's process. Its arguments are
// its own address and those of the other nodes.
func TestEmptyNode(t *testing.T) {
	if flag.NArg() == 0 {
		t.Skip("startEmpty runs it")
	}
	ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGTERM)
	defer stop()

	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", flag.Arg(0))
	if err != nil {
		t.Fatal(err)
	}

	var n emptyNode
	for _, address := range flag.Args()[1:] {
		conn, err := rpc.Dial(address)
		if err != nil {
			t.Fatal(err)
		}
		n.others = append(n.others, grpc_health_v1.NewHealthClient(conn))
	}

	server := grpc.NewServer(rpc.ServerOptions()...)
	grpc_health_v1.RegisterHealthServer(server, n)
	defer context.AfterFunc(ctx, server.Stop)()

	if err := server.Serve(listener); err != nil {
		t.Error(err)
	}
}

// startEmpty runs three empty nodes, each a process with as many processors as a daemon has. The
// caller closes them.
func startEmpty(ctx context.Context, dir string) (*Cluster, error) {
	c := &Cluster{daemons: make([]*exec.Cmd, 3), env: os.Environ(), pinned: true}
	for i := range c.daemons {
		address, err := freeAddress()
		if err != nil {
			return nil, err
		}
		c.Addresses = append(c.Addresses, address)
		c.dirs = append(c.dirs, filepath.Join(dir, fmt.Sprintf("empty%d", i+1)))
	}

	for i, own := range c.Addresses {
		c.args = append(c.args, []string{
			os.Args[0], "-test.run=^TestEmptyNode$", "-test.timeout=0",
			own, c.Addresses[(i+1)%3], c.Addresses[(i+2)%3],
		})
	}
	return c, c.startAll(ctx)
}

func TestEmptyQuorumNeedsAnotherNode(t *testing.T) {
	c, err := startEmpty(context.WithoutCancel(t.Context()), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}

	l, err := measureHealthChecks(t.Context(), c, 2, 50*time.Millisecond, quorumOf)
	if err := errors.Join(err, l.Err); err != nil || l.Done == 0 {
		t.Errorf("with three nodes: got %d quorums, %v; want some", l.Done, err)
	}

	if err := errors.Join(c.Stop(1), c.Stop(2)); err != nil {
		t.Error(err)
	}
	if l, err = measureHealthChecks(t.Context(), c, 1, 50*time.Millisecond, quorumOf); err != nil ||
		l.Err == nil || l.Done > 0 {
		t.Errorf("with one node of three: got %d quorums, %v, %v; want none", l.Done, l.Err, err)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
}
