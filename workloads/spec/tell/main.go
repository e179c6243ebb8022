package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"cartwheel/harness/cluster/docker"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/screen"
	specs "cartwheel/workloads/spec"
)

func main() {
	// Ctrl-C also reaches the running specs. They clean up, and their output is still wanted.
	ctx, stop := interrupt.OnSignals()
	err := run(ctx, os.Args[1:], screen.New(screen.Plain(os.Stdout, os.LookupEnv)))
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, s *screen.Screen) error {
	errUsage := errors.New("usage: tell LABEL PARALLEL FOLDER")
	if len(args) < 3 {
		return errUsage
	}
	parallel, err := strconv.Atoi(args[1])
	if err != nil || parallel < 1 {
		return errUsage
	}
	if err := specs.CheckVariables(os.LookupEnv); err != nil {
		return err
	}
	results, err := filepath.Abs(cmp.Or(os.Getenv("RESULTS"), "results"))
	if err != nil {
		return err
	}

	r := suiteRunner{label: args[0], seed: time.Now().Unix(), out: newOutputMerger(s, time.Now)}
	r.focus, r.cluster = os.Getenv("FOCUS"), os.Getenv("CLUSTER")
	r.hasDocker = func() bool { return docker.Reachable(ctx) == nil }
	r.storeImage = sync.OnceValue(func() (image string) {
		if cmp.Or(r.cluster, "docker") == "docker" {
			image, _ = docker.StoreImage(ctx, docker.Build{}) // after an error, a spec tries again and reports it
		}
		return image
	})
	r.out.notef("%s: %s", r.label, describeVariables(r.seed))

	stop := r.out.startStatusTicker()
	err = r.runSuites(ctx, args[2:], parallel)
	stop()
	return r.out.finish("make "+makeTarget(r.label)+" "+describeVariables(r.seed), results, err)
}

// makeTarget returns the arguments with which make runs the specs that have a label.
func makeTarget(label string) string {
	if label == "partition" {
		return "test-partition"
	}
	return "suite NAME=" + label
}

// describeVariables returns the seed, and the other variables that are set.
func describeVariables(defaultSeed int64) string {
	var text strings.Builder
	text.WriteString("SEED=" + cmp.Or(os.Getenv("SEED"), fmt.Sprint(defaultSeed)))
	for _, name := range []string{"N", "R", "W", "CLUSTER", "FOCUS", "TIME"} {
		if value := os.Getenv(name); value != "" {
			text.WriteString(" " + name + "=" + plaintext.ShellWord(value))
		}
	}
	return text.String()
}
