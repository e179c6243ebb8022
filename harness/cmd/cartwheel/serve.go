package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/harness/report"
)

func (a *app) serveCommand() *cobra.Command {
	var results, addr string
	c := &cobra.Command{
		Use:   "serve",
		Short: "Show reports of all runs in a browser",
		Long: `Starts a web server with a list of all runs and their reports, histories and logs. New runs appear
when you reload the page, and the page of a run that is under way follows it. Press Ctrl-C to stop the
server. Only this machine can reach it; from another one, forward the port: ssh -L 8080:127.0.0.1:8080 HOST.`,
		Example: `  cartwheel serve
  cartwheel serve --addr 127.0.0.1:0 --results /tmp/results   # any free port`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("%w: serve takes no argument: name the folder with --results %s", errUsage, args[0])
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error {
			if err := checkLoopback(addr); err != nil {
				return err
			}
			handler, err := report.Handler(results)
			if errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%w: %w: name the folder with --results", errUsage, err)
			}
			if err != nil {
				return err
			}
			l, err := net.Listen("tcp", addr)
			if err != nil {
				return fmt.Errorf("%w: %w: choose another --addr; 127.0.0.1:0 picks a free port", errUsage, err)
			}
			a.print("http://%s/ shows %s; interrupt to end", l.Addr(), results)
			return serve(c.Context(), l, handler)
		},
	}

	c.Flags().StringVar(&addr, "addr", "127.0.0.1:8080", "address to listen on; it must be a loopback address")
	c.Flags().StringVar(&results, "results", "results", "folder for results")
	return c
}

// checkLoopback refuses addresses that other machines could reach, because there is no password.
func checkLoopback(addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return fmt.Errorf("%w: --addr %s: want 127.0.0.1:PORT: %w", errUsage, addr, err)
	}
	if ip := net.ParseIP(host); host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return fmt.Errorf("%w: --addr %s: other machines could read the results: want 127.0.0.1:PORT, and forward the port with ssh -L", errUsage, addr)
	}
	return nil
}

// serve answers requests until ctx ends. It then finishes those under way.
func serve(ctx context.Context, l net.Listener, h http.Handler) error {
	server := &http.Server{Handler: h, ReadHeaderTimeout: 10 * time.Second}
	ended := make(chan error, 1)
	defer context.AfterFunc(ctx, func() {
		limit, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		ended <- server.Shutdown(limit)
	})()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve results: %w", err)
	}
	return <-ended
}
