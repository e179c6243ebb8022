package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/harness/target"
	"cartwheel/internal/secret"
)

// A contrast plays two ways to run a store by turns. A way is the store's name and flags of "test".
type contrast struct {
	*app
	ways   [2]string
	common []string // flags of both
	seed   uint64   // of the first round, and the next round has the next one
	rounds int
	dir    string // gets a folder for each run
}

// play prints what came of each way. Both have the same seeds, and take turns to begin: what else
// the machine does strikes both alike.
func (c contrast) play(ctx context.Context) error {
	args, err := c.prepare(ctx)
	if err != nil {
		return err
	}
	sides := [2]report.Side{{Name: c.name(0)}, {Name: c.name(1)}}
	for round := range c.rounds {
		for turn := range sides {
			i := (round + turn) % len(sides)
			c.tell("round %d of %d: %s", round+1, c.rounds, c.name(i))
			res, err := c.run(ctx, append(args[i], "--seed",
				strconv.FormatUint(c.seed+uint64(round), 10), "--results", c.dir))
			if err != nil {
				return fmt.Errorf("%s: %w", c.name(i), err)
			}
			sides[i].Runs = append(sides[i].Runs, res)
			c.tell("  %s: %s", res.Word(), filepath.Join(res.Dir, report.IndexFile))
		}
	}
	return report.Contrast(c.out, sides[0], sides[1])
}

// name returns a way without the secrets in its flags.
func (c contrast) name(i int) string {
	secrets := secret.Set{}
	words, _ := bridge.Split(c.ways[i]) // arguments reports the error
	secrets.Command("flag", append(words, c.ways[i]))
	return secrets.Mask(c.ways[i])
}

// prepare returns the arguments of "test" for both ways. It checks both before it builds anything.
func (c contrast) prepare(ctx context.Context) (args [2][]string, err error) {
	var revisions [2]string
	for i, way := range c.ways {
		if args[i], revisions[i], err = c.arguments(way); err != nil {
			return args, fmt.Errorf("%q: %w", c.name(i), err)
		}
	}
	for i, revision := range revisions {
		if revision == "" {
			continue
		}
		c.tell("building the store of %s", revision)
		image, err := revisionImage(ctx, revision)
		if err != nil {
			return args, fmt.Errorf("%q: %w", c.name(i), err)
		}
		args[i] = append(args[i], "--image", image)
	}
	return args, nil
}

// arguments returns those of "test" for a way, and the revision of our own store if it names one.
func (c contrast) arguments(way string) (args []string, revision string, err error) {
	words, err := bridge.Split(way)
	if err != nil {
		return nil, "", fmt.Errorf("%w: name a store and its flags as in a shell, or a run's folder",
			errUsage)
	}
	store := words[0]
	if rest, ok := strings.CutPrefix(store, target.OwnName+":"); ok && rest != "" {
		store, revision = target.OwnName, rest
	}
	args = slices.Concat([]string{"test", "--target", store}, c.common, words[1:])
	test := c.testCommand()
	if err := test.ParseFlags(args[1:]); err != nil {
		return nil, "", fmt.Errorf("%w: %w", errUsage, err)
	}
	if rest := test.Flags().Args(); len(rest) > 0 {
		return nil, "", fmt.Errorf("%w: what is %s?", errUsage, rest[0])
	}
	said := func(flag string) string { return test.Flags().Lookup(flag).Value.String() }
	if revision != "" && (suite.Simulated(said("cluster")) ||
		said("image")+said("attach")+said("nodes-at") != "") {
		return nil, "", fmt.Errorf("%w: a revision runs only in new containers of its own image",
			errUsage)
	}
	var pace target.Pace
	load, _ := test.Flags().GetDuration("time") // both flags exist
	pace.Notice, _ = test.Flags().GetDuration("notice")
	if !test.Flags().Changed("time") {
		load = 0
	}
	port, err := test.Flags().GetInt("port")
	if err != nil {
		return nil, "", err
	}
	return args, revision, suite.Check(suite.Knobs{
		Target: said("target"), Workload: said("workload"), Nemesis: said("nemesis"),
		Cluster: said("cluster"), Settings: said("set"), Promises: said("promises"), Time: load,
		Client: said("client"), Attach: said("attach"), NodesAt: said("nodes-at"), Port: port,
		Pace: pace, Ready: said("ready"), Quiescent: said("quiescent"),
	})
}

// given lists the flags that were set, as arguments.
func given(f *pflag.FlagSet) (args []string) {
	f.Visit(func(g *pflag.Flag) {
		if !slices.Contains([]string{"count", "seed", "results"}, g.Name) {
			args = append(args, "--"+g.Name+"="+g.Value.String())
		}
	})
	return args
}

// run does a run in a process of its own. Its verdict is in its folder; only what keeps it from
// running is an error.
func (c contrast) run(ctx context.Context, args []string) (res harness.Result, err error) {
	self, err := os.Executable()
	if err != nil {
		return res, fmt.Errorf("find this program: %w", err)
	}
	child := exec.CommandContext(ctx, self, args...)
	child.Cancel = func() error { return child.Process.Signal(os.Interrupt) }
	child.WaitDelay = 2 * time.Minute
	said, err := child.CombinedOutput()
	var code *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return res, context.Cause(ctx)
	case errors.As(err, &code) && slices.Contains([]int{exitInvalid, exitUnknown}, code.ExitCode()):
	case errors.As(err, &code) && code.ExitCode() == exitUsage:
		return res, fmt.Errorf("%w: %s", errUsage, bytes.TrimSpace(said))
	case err != nil:
		return res, fmt.Errorf("%w:\n%s", err, bytes.TrimSpace(said))
	}
	dir, err := filepath.EvalSymlinks(filepath.Join(c.dir, "latest"))
	if err != nil {
		return res, fmt.Errorf("find the run: %w", err)
	}
	return runner.Stored(dir)
}
