// Shaper delays, drops or damages packets of a node, skews its clock, and traces its processes. The
// harness runs it beside the node; it is not meant to be used by hand.
//
//	shaper serve     disturbs packets until it gets SIGTERM
//	shaper probe     exits with 0 if it could serve here
//	shaper control   sends requests from standard input to the server, prints its replies
//	shaper clock [CONTAINER]   skews clocks as standard input requests, until that ends
//	shaper witness   prints the offset of its own clock, for "clock"
//	shaper trace     injects disk faults and holds threads as standard input requests
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"cartwheel/harness/cluster/docker/shaper"
	"cartwheel/internal/fault/tracer"
	"cartwheel/internal/fault/vdso"
	"cartwheel/store/build"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "shaper:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, in io.Reader, out io.Writer) error {
	switch {
	case len(args) == 1 && args[0] == "serve":
		return shaper.Serve(ctx, slog.New(slog.NewTextHandler(out, nil)))
	case len(args) == 1 && args[0] == "probe":
		ended, cancel := context.WithCancel(ctx)
		cancel() // Serve then only does its setup and returns
		return shaper.Serve(ended, slog.New(slog.DiscardHandler))
	case len(args) == 1 && args[0] == "control":
		return forwardControlRequests(ctx, in, out)
	case (len(args) == 1 || len(args) == 2) && args[0] == "clock":
		signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE) // must outlive the harness's connection
		return vdso.Serve(ctx, strings.Join(args[1:], ""), []string{"/proc/self/exe", "witness"}, in, out)
	case len(args) == 1 && args[0] == "trace":
		signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE) // it must live to remove its breakpoints
		return tracer.Serve(ctx, in, out)
	case len(args) == 1 && args[0] == "witness":
		return vdso.ServeClockProbe(in, out)
	case len(args) == 1 && args[0] == "--version":
		_, err := fmt.Fprintln(out, "shaper", build.Version())
		return err
	}
	return fmt.Errorf("usage: shaper serve|probe|control|clock|witness|trace")
}

// forwardControlRequests sends requests to the server until standard input ends. Each request and
// each reply is a line of JSON. If a request fails, its reply has the error.
func forwardControlRequests(ctx context.Context, in io.Reader, out io.Writer) error {
	requests, replies := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var q shaper.Request
		if err := requests.Decode(&q); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("read request: %w", err)
		}
		r, err := shaper.Ask(ctx, q)
		if err != nil {
			r.Error = err.Error()
		}
		if err := replies.Encode(r); err != nil {
			return fmt.Errorf("write reply: %w", err)
		}
	}
}
