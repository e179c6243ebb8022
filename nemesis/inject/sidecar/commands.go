package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"cartwheel/nemesis/inject/exits"
	"cartwheel/nemesis/inject/netns"
	"cartwheel/nemesis/inject/polls"
	"cartwheel/nemesis/inject/powerloss"
	"cartwheel/nemesis/inject/shaper"
	"cartwheel/nemesis/inject/tracer"
	"cartwheel/nemesis/inject/vdso"
	"cartwheel/store/build"
)

// HasShaperName reports whether the running executable has the shaper's name.
func HasShaperName() bool {
	self, err := os.Executable()
	return err == nil && filepath.Base(self) == "shaper"
}

// Run runs a command of the shaper until it ends or gets a signal, and returns the exit code.
func Run(args []string, in io.Reader, out, errs io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := run(ctx, args, in, out); err != nil {
		fmt.Fprintln(errs, "shaper:", err)
		return 1
	}
	return 0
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
	case len(args) == 1 && args[0] == "inspect":
		return netns.Serve(ctx, in, out)
	case len(args) == 1 && args[0] == "exits":
		return exits.Serve(ctx, []string{"/proc/self/exe", "account"}, in, out)
	case len(args) == 2 && args[0] == "account":
		return exits.EnableAccounting(args[1])
	case len(args) == 1 && args[0] == "polls":
		return polls.Serve(in, out)
	case len(args) == 1 && args[0] == "disk":
		signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE) // it must live to keep its device
		return powerloss.Serve(ctx, in, out)
	case len(args) == 1 && args[0] == "witness":
		return vdso.ServeClockProbe(in, out)
	case len(args) == 1 && args[0] == "--version":
		_, err := fmt.Fprintln(out, "shaper", build.Version())
		return err
	}
	return fmt.Errorf("usage: shaper serve|probe|control|clock|witness|trace|inspect|exits|account|polls|disk")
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
		r, err := shaper.SendRequest(ctx, q)
		if err != nil {
			r.Error = err.Error()
		}
		if err := replies.Encode(r); err != nil {
			return fmt.Errorf("write reply: %w", err)
		}
	}
}
