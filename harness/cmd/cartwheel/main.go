// Command cartwheel tests a store under fault injection, checks the recorded history, and explains
// what went wrong.
package main

import (
	"os"

	"cartwheel/internal/interrupt"
	"cartwheel/internal/resource"
	"cartwheel/nemesis/inject/sidecar"
)

func main() {
	if sidecar.HasShaperName() {
		os.Exit(sidecar.Run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
	}

	resource.LimitHeap()

	ctx, stop := interrupt.OnSignals()
	exitCode := run(ctx, os.Args[1:], os.LookupEnv, os.Stdout, os.Stderr)
	stop()
	os.Exit(exitCode)
}
