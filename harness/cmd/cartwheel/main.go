// Command cartwheel tests a store under fault injection, checks the recorded history, and explains
// what went wrong.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"cartwheel/internal/resource"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// The first signal ends the load and still heals all faults. It also restores default
	// handling, so a second signal ends the process.
	context.AfterFunc(ctx, stop)
	resource.LimitHeap()
	os.Exit(run(ctx, os.Args[1:], os.LookupEnv, os.Stdout, os.Stderr))
}
