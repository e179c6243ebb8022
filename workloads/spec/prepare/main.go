package main

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"cartwheel/harness/cluster/docker"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if slices.Contains(os.Args, "host") {
		_, _ = docker.HostImage(ctx, "", nil)
	}
	if slices.Contains(os.Args, "store") {
		_, _ = docker.StoreImage(ctx, docker.Build{})
	}
}
