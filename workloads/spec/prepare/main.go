package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"cartwheel/harness/cluster/docker"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	_, _ = docker.HostImage(ctx, "", nil)
	_, _ = docker.StoreImage(ctx, docker.Build{}) // by now the suites have compiled most of it
}
