package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/runflags"
	"cartwheel/harness/report"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/program"
	"cartwheel/harness/target"
	"cartwheel/internal/secret"
)

// A storeComparison alternates between two configurations. Each is a store's name followed by flags
// of "test".
type storeComparison struct {
	*app
	configs     [2]string
	commonFlags []string // flags for both configurations
	firstSeed   uint64   // of the first round; later rounds count up from it
	rounds      int
	dir         string // gets a folder for each run
}

// A comparisonRun is one run of a comparison.
type comparisonRun struct {
	round, config int
	harness.Result
}

// alternatingRuns yields the runs in order. The configurations alternate in going first, so that
// other load on the machine affects both alike.
func (c storeComparison) alternatingRuns(yield func(comparisonRun) bool) {
	for i := range 2 * c.rounds {
		if !yield(comparisonRun{round: i / 2, config: (i/2 + i) % 2}) {
			return
		}
	}
}

// run runs both configurations with the same seeds, and prints their results side by side.
func (c storeComparison) run(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this program: %w", err)
	}

	args, err := c.prepareArguments(ctx)
	if err != nil {
		return err
	}

	sides := [2]report.Side{{Name: c.maskedConfig(0)}, {Name: c.maskedConfig(1)}}
	err = campaign.Campaign[comparisonRun, comparisonRun]{
		Tests: c.alternatingRuns,
		Pool: campaign.FixedPool(1, func(ctx context.Context, r comparisonRun) (_ comparisonRun, err error) {
			c.print("round %d of %d: %s", r.round+1, c.rounds, c.maskedConfig(r.config))
			child := exec.CommandContext(ctx, self,
				append(args[r.config], "--seed", fmt.Sprint(c.firstSeed+uint64(r.round)))...)
			child.Cancel = func() error { return child.Process.Signal(os.Interrupt) }
			child.WaitDelay = program.InterruptGracePeriod
			if r.Result, err = program.RunChildTest(ctx, child, c.dir); err != nil {
				err = fmt.Errorf("%s: %w", c.maskedConfig(r.config), err)
			}
			return r, err
		}),
		Tally: func(r comparisonRun) bool {
			sides[r.config].Runs = append(sides[r.config].Runs, r.Result)
			c.print("  %s: %s", r.Word(), filepath.Join(r.Dir, report.IndexFile))
			return true
		},
	}.Run(ctx)
	if err != nil {
		return err
	}
	return report.WriteConfigComparison(c.out, sides[0], sides[1])
}

// maskedConfig returns configuration i with its secrets masked.
func (c storeComparison) maskedConfig(i int) string { return secret.RedactScript(c.configs[i]) }

// prepareArguments returns the arguments of "test" for both configurations. It validates both
// before it builds anything.
func (c storeComparison) prepareArguments(ctx context.Context) (args [2][]string, err error) {
	var revisions [2]string
	for i, config := range c.configs {
		if args[i], revisions[i], err = c.testArguments(ctx, config); err != nil {
			return args, fmt.Errorf("%q: %w", c.maskedConfig(i), err)
		}
	}

	for i, revision := range revisions {
		if revision == "" {
			continue
		}
		c.print("building the store of %s", revision)
		image, err := target.RevisionImage(ctx, revision)
		if err != nil {
			return args, fmt.Errorf("%q: %w", c.maskedConfig(i), err)
		}
		args[i] = append(args[i], "--image", image)
	}
	return args, nil
}

// testArguments returns the arguments of "test" for one configuration, and the git revision of the
// reference store if it names one.
func (c storeComparison) testArguments(
	ctx context.Context, config string,
) (args []string, revision string, err error) {
	words, err := bridge.Split(config)
	if err != nil {
		return nil, "", fmt.Errorf("%w: name a store and its flags as in a shell, or a run's folder", errUsage)
	}

	store := words[0]
	if rest, ok := strings.CutPrefix(store, harness.ReferenceStoreName+":"); ok && rest != "" {
		store, revision = harness.ReferenceStoreName, rest
	}

	args = slices.Concat([]string{"test", "--target", store}, c.commonFlags, words[1:])
	j, err := runflags.Parse(args[1:], c.testCommand().Flags())
	if err != nil {
		return nil, "", fmt.Errorf("%w: %w", errUsage, err)
	}
	if revision != "" && (launch.Simulated(j.Cluster) || len(j.Attach) > 0 || j.Image+j.SSH+j.NodesAt != "") {
		return nil, "", fmt.Errorf("%w: a revision runs only in new containers of its own image", errUsage)
	}
	return args, revision, launch.Check(ctx, j)
}

// changedFlagArgs lists the flags that were set, as arguments.
func changedFlagArgs(f *pflag.FlagSet) (args []string) {
	f.Visit(func(g *pflag.Flag) {
		if !slices.Contains([]string{"count", "seed", "results", "figures"}, g.Name) {
			for _, value := range runflags.Values(g) {
				args = append(args, "--"+g.Name+"="+value)
			}
		}
	})
	return args
}
