package main

import (
	"fmt"
	"os"
	"os/signal"
	"time"

	"cartwheel/harness/screen"
)

func main() {
	signal.Ignore(os.Interrupt) // the suites end by it, and their output is still wanted
	t := newMerger(screen.New(screen.Plain(os.Stdout, os.LookupEnv)), time.Now)
	if err := t.read(os.Stdin); err != nil { // "go test" has the exit code
		fmt.Fprintln(os.Stderr, "error:", err)
	}
}
