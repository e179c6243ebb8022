package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"cartwheel/harness/cluster/docker"
)

func main() {
	if err := buildImage(os.Args[1:]); err != nil && !errors.Is(err, docker.ErrNoEngine) {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func buildImage(args []string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	if slices.Contains(args, "host") {
		_, err = docker.HostImage(ctx, "", nil)
	} else {
		_, err = docker.StoreImage(ctx, docker.Build{})
	}
	return err
}
