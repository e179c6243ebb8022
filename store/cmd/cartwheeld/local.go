package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"

	"cartwheel/store/rpc"
)

// localClusterSize is the size of a local cluster: the fewest nodes that keep three copies.
const localClusterSize = 3

// localStartTimeout limits how long the nodes of a local cluster take to start.
const localStartTimeout = time.Minute

// localClusterCommand runs a cluster on this machine, for a first look and for tests of
// applications.
func localClusterCommand(stdout, stderr io.Writer) *cobra.Command {
	var data string
	var port int
	var web settings // of the first node's HTTP port
	cmd := &cobra.Command{
		Use:   "local",
		Short: "Run three nodes on this machine",
		Long: "Run three nodes on this machine until Ctrl-C. They listen on 127.0.0.1 only. Their data stay, and the next\n" +
			"start finds them. The other flags of a node have their defaults here, whatever the environment says.",
		Args: func(cmd *cobra.Command, args []string) error {
			return withHelpHint(cobra.NoArgs(cmd, args))
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if port < 1 || port > 1<<16-localClusterSize {
				return withHelpHint(fmt.Errorf("--port is %d, want 1 to %d", port, 1<<16-localClusterSize))
			}
			dir, err := filepath.Abs(data)
			if err != nil {
				return err
			}
			return runLocalCluster(cmd.Context(), dir, port, web, stdout, stderr)
		},
	}

	cmd.Flags().StringVar(&data, "data", "cartwheel-data",
		"directory of the data, created if missing; each port has its own in there")
	cmd.Flags().IntVar(&port, "port", 7071, "port of the first node; the others have the next two")
	cmd.Flags().StringVar(&web.httpListen, "http-listen", "",
		"host:port on which the first node serves clients by HTTP; default: nowhere")
	cmd.Flags().BoolVar(&web.allowUnauthenticated, "allow-unauthenticated", false,
		"let --http-listen have another address than loopback")
	return cmd
}

// runLocalCluster runs the nodes until ctx ends or one of them fails.
func runLocalCluster(ctx context.Context, dir string, port int, web settings, stdout, stderr io.Writer) error {
	var nodes []settings
	var members []string
	for i := range localClusterSize {
		var s settings
		s.registerFlags(pflag.NewFlagSet("", pflag.ContinueOnError)) // sets the defaults
		s.id, s.logLevel = fmt.Sprintf("n%d", i+1), "warn"
		s.listen = net.JoinHostPort("127.0.0.1", strconv.Itoa(port+i))
		s.data = filepath.Join(dir, strconv.Itoa(port+i))
		nodes, members = append(nodes, s), append(members, s.id+"="+s.listen)
	}

	nodes[0].httpListen, nodes[0].allowUnauthenticated = web.httpListen, web.allowUnauthenticated
	running, ctx := errgroup.WithContext(ctx)
	for _, s := range nodes {
		s.members = members
		if err := s.validate(); err != nil {
			return err
		}
		log, err := s.logger(stderr)
		if err != nil {
			return err
		}
		running.Go(func() error { return serveRestartingOnDamage(ctx, s, log) })
	}

	running.Go(func() error {
		if err := awaitServing(ctx, nodes); err != nil {
			if ctx.Err() != nil {
				return nil // stopped, or another node has failed
			}
			return err
		}
		_, err := io.WriteString(stdout, welcomeMessage(dir, nodes))
		return err
	})

	if err := running.Wait(); errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("%w --port chooses others", err)
	} else if err != nil {
		return err
	}

	_, err := fmt.Fprintf(stdout, "\nstopped; the data stay in %s\n", dir)
	return err
}

// awaitServing waits until all nodes answer.
func awaitServing(ctx context.Context, nodes []settings) error {
	ctx, cancel := context.WithTimeout(ctx, localStartTimeout)
	defer cancel()

	for _, s := range nodes {
		conn, err := rpc.Dial(s.listen)
		if err != nil {
			return err
		}
		_, err = grpc_health_v1.NewHealthClient(conn).Check(ctx,
			&grpc_health_v1.HealthCheckRequest{}, grpc.WaitForReady(true))
		_ = conn.Close()
		if err != nil {
			return fmt.Errorf("%s does not answer at %s: %w", s.id, s.listen, rpc.Decode(err))
		}
	}
	return nil
}

// welcomeMessage says where the nodes are, and how to talk to them.
func welcomeMessage(dir string, nodes []settings) string {
	var b strings.Builder
	fmt.Fprintf(&b, "three nodes serve on this machine, with their data in %s\n\n", dir)
	for _, s := range nodes {
		fmt.Fprintf(&b, "  %s  %s\n", s.id, s.listen)
	}

	server := ""
	if nodes[0].listen != "127.0.0.1:7071" { // the default of cartwheelctl
		server = " --server " + nodes[0].listen
	}

	fmt.Fprintf(&b, `
in another terminal:

  cartwheelctl%[1]s put greeting hello
  cartwheelctl%[1]s get greeting
  cartwheelctl%[1]s status

Ctrl-C stops them
`, server)
	return b.String()
}
