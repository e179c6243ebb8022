package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"cartwheel/harness/cluster/docker"
)

func main() {
	if err := buildHostImage(); err != nil && !errors.Is(err, docker.ErrNoEngine) {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func buildHostImage() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	_, err := docker.HostImage(ctx, "", nil)
	return err
}
