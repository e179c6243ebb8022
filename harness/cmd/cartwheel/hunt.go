package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/launch/runflags"
	"cartwheel/harness/runner"
	"cartwheel/harness/search"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/hunt"
	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/output"
	"cartwheel/internal/plaintext"
	"cartwheel/workloads/kv"
)

// huntOptions say what a hunt searches, and where it runs.
type huntOptions struct {
	search.SimulatedHunt              // it also holds the flags that both kinds of hunt have
	onRealNodes          hunt.Options // it holds the flags that only such a hunt has
	mergedElsewhere      bool         // this process runs one part, and another one merges

	platform string // "k8s", or empty for this machine
	kube     kube.Options
	pods     int
	jobParts string // in a pod: the part numbers of its Job
	calledAs string // the name of the program that started the Job
}

func (a *app) huntCommand() *cobra.Command {
	var h huntOptions
	s := &h.Search
	c := &cobra.Command{
		Use:   "hunt",
		Short: "Search for bugs with many runs, under all workloads and faults",
		Long: `A randomized search: tests a store in many runs, with all workloads and all faults.
It continues after a failure, groups the failures, and writes one page. If it is interrupted, the
same command resumes it.

With --target, --compose or --attach it searches any store on real nodes, for --budget. Each seed
is a run of "cartwheel test" with one of the workloads and some of the faults that the store
supports. On nodes that the hunt starts, it also draws the load and the pace of the faults, and many
runs share a cluster. A flag that you give, such as --workload or --rate, limits the choice,
and --nemesis all,-power leaves a kind out. Known failures do not fail it: see docs/guides/HUNTS.md.

With --baseline it replays each failure on this build and on an older one, and fails only for a
regression. Far more errors are a regression too. The replays of a possible regression go on after
the budget, for --overtime; if they do not decide, the result is unknown. "--baseline last-good"
compares with the last commit that passed, which --state remembers. If the state has no such commit,
the result is unknown until one hunt names it with --last-good.

Without --target, --compose or --attach it reads cartwheel.yaml in the working directory, or above it.
Without that file, or with --cluster sim, it searches the reference store in simulation.

The budget ends only the load of the last run, which then still waits for the store. With --deadline
the hunt has written its verdict and cleaned up by that time. A run that it has to stop is unknown.

With --part and --parts it runs one share of the seeds, for a CI matrix or a job array. It then
exits with 0 when the part is done, whatever it found. "cartwheel hunt merge" gives the verdict.`,
		Example: `  cartwheel hunt --budget 10m --baseline main
  cartwheel hunt --target redis --budget 30m
  cartwheel hunt --attach my-compose-project --client ./client.py --budget 2h
  cartwheel hunt --seeds 1000
  cartwheel hunt --seeds 100000 --part 3 --parts 20 --folder parts`,
		Args: withUsageError(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			h.kube, a.verbose = a.k8s.Options, s.Verbose
			if real, err := a.wantsRealNodes(c.Flags()); err != nil {
				return err
			} else if real {
				return a.huntOnRealNodes(c.Context(), c.Flags(), &h)
			}
			if err := errors.Join(a.prepareSearch(c, s), h.validateAndSetDefaults(c.Flags(), true)); err != nil {
				return err
			}

			switch {
			case h.jobParts != "":
				return a.huntInPod(c.Context(), h)
			case h.platform != "":
				return a.huntOnKubernetes(c.Context(), h)
			}
			return withBugInWorkers(c.Context(), s, func() error { return a.huntLocally(c.Context(), h) })
		},
	}

	f := c.Flags()
	a.addSearchFlags(c, s, option.Searches)
	f.Lookup("target").Usage = "search real nodes of this store: a name from " +
		`"cartwheel targets", or a file that describes a store`
	f.Lookup("workload").Usage = "what clients do; seeds alternate among them. For a third-party store: " +
		strings.Join(kv.Names(), ", ") + `. "cartwheel targets cartwheel" lists those of the reference store`
	f.Lookup("verbose").Usage = verboseUsage + "; in simulation also the command of every seed"
	f.Lookup("workers").Usage = "worker processes (default: one for each core); on real nodes, " +
		"clusters at a time (default: as many as the machine has room for)"
	f.DurationVar(&h.Budget, "budget", 30*time.Minute,
		"time for searching and shrinking; a hunt in simulation or with --seeds has no limit "+
			"unless you pass this flag")
	f.Lookup("budget").Annotations = map[string][]string{runflags.CommandLineOnly: nil}
	f.BoolVar(&h.FailFast, "fail-fast", false,
		"at the first new failure, stop all runs and only shrink that failure")
	f.StringVar(&h.onRealNodes.KnownFile, "known", "", "on real nodes: "+knownUsage)
	f.StringVar(&h.onRealNodes.StateFile, "state", "",
		"on real nodes: file that keeps what was tried and what failed, for the next hunt")
	f.StringVar(&h.onRealNodes.Baseline, "baseline", "", "on real nodes: fail only for what this older build does "+
		"not have: a Git revision, an image, a version, settings as NAME=VALUE, or last-good")
	f.StringVar(&h.onRealNodes.NamedLastGood, "last-good", "", "with --baseline last-good, for one hunt: "+
		"make this Git revision the last good commit; HEAD accepts all present failures")
	f.DurationVar(&h.onRealNodes.Overtime, "overtime", 15*time.Minute,
		"with --baseline: time after the budget for the replays of a possible regression")
	f.DurationVar(&h.onRealNodes.Deadline, "deadline", 0,
		"on real nodes: time after which the verdict and the report are written and the nodes are removed")
	for _, name := range []string{"known", "state", "baseline", "last-good", "overtime", "deadline"} {
		f.Lookup(name).Annotations = map[string][]string{runflags.CommandLineOnly: nil}
	}

	a.ci.addFlags(f)
	s.Workloads, s.Job.Nemesis, s.Job.Time = []string{"all"}, engine.AllNemeses, 30*time.Second
	for _, name := range []string{"workload", "nemesis", "time"} {
		f.Lookup(name).DefValue = f.Lookup(name).Value.String()
	}

	f.StringVar(&h.Results, "results", "results", "folder for results")
	f.IntVar(&h.Part, "part", 0, "run only this part, counted from 0")
	f.IntVar(&h.Parts, "parts", 0, "number of parts into which the seeds are split")
	f.IntVar(&h.Shrink, "shrink", 3, "how many failures of each group a part shrinks; 1 on real nodes")
	f.StringVar(&h.Folder, "folder", "",
		"folder for parts and page (default: in the results, named after flags and build)")
	f.StringVar(&h.platform, "on", "",
		`"k8s" runs the parts as a Job in the current context, and chooses --parts (default: this machine)`)
	f.IntVar(&h.pods, "pods", 10, "with --on k8s: most pods at the same time; each has one worker, or --workers")
	a.k8s.Flags(f)
	f.StringVar(&h.jobParts, "pod-of", "", "parts of the Job of this pod")
	f.StringVar(&h.calledAs, "called-as", "", "name of the program in the commands that a pod prints")
	_ = f.MarkHidden("pod-of") // cannot fail: the flags exist
	_ = f.MarkHidden("called-as")
	c.AddCommand(a.mergeCommand())
	return c
}

// validateAndSetDefaults refuses flags that do not go together, and sets defaults that depend on
// other flags.
func (h *huntOptions) validateAndSetDefaults(f *pflag.FlagSet, isSimulated bool) error {
	h.mergedElsewhere = f.Changed("part")
	if !f.Changed("budget") && (isSimulated || f.Changed("seeds")) {
		h.Budget = 0
	}
	if !f.Changed("seeds") && h.Budget > 0 {
		h.Seeds = seedsWithinBudget
	}

	switch {
	case h.platform != "" && h.platform != "k8s":
		return fmt.Errorf("%w: --on %q: want k8s; for other schedulers see --part", errUsage, h.platform)
	case h.platform != "" && (h.mergedElsewhere || h.pods < 1):
		return fmt.Errorf("%w: --on k8s takes no --part, and --pods above 0", errUsage)
	case h.Bug.IsSet() && h.platform != "":
		return fmt.Errorf("%w: %s does not go with --on", errUsage, h.Bug)
	case h.platform != "" && h.Job.Schedule != "":
		return fmt.Errorf("%w: --schedule: pods cannot read the file", errUsage)
	case h.mergedElsewhere && (f.Changed("junit") || f.Changed("summary")):
		return fmt.Errorf("%w: a part has no verdict: give --junit and --summary to \"hunt merge\"", errUsage)
	case h.platform == "" && f.Changed("pods"):
		return fmt.Errorf("%w: --pods needs --on k8s", errUsage)
	case h.platform == "" && h.jobParts == "" && h.mergedElsewhere != f.Changed("parts"):
		return fmt.Errorf("%w: give both --part and --parts", errUsage)
	case f.Changed("parts"):
	case h.platform != "":
		h.Parts = result.ChoosePartCount(h.Seeds)
	default:
		h.Parts = 1
	}
	return h.checkFolder()
}

// checkFolder refuses a --folder in which the hunt would replace other files. The writers check,
// too, but only after the builds or the search.
func (h *huntOptions) checkFolder() error {
	if h.Folder == "" {
		return nil
	}
	if info, err := os.Stat(h.Folder); err == nil && !info.IsDir() {
		return output.Refuse(h.Folder, "is not a folder")
	}
	return errors.Join(page.CheckPage(h.Folder), result.CheckPartFiles(h.Folder, h.Part))
}

// huntLocally runs one part on this machine. If that is the whole hunt, it also prints the verdict.
func (a *app) huntLocally(ctx context.Context, h huntOptions) error {
	p, err := h.RunPart(ctx)
	return a.finishHuntPart(ctx, h, p, err)
}

func (a *app) finishHuntPart(ctx context.Context, h huntOptions, p result.Part, err error) error {
	if err := a.explainHuntError(ctx, err); err != nil {
		// An error must not hide the failures before it.
		if len(p.Groups) > 0 && !h.mergedElsewhere && !errors.Is(err, errUsage) {
			err = errors.Join(err, a.mergeHuntParts(h.Folder, h.UnknownOK))
		}
		return err
	}

	if h.Folder == "" { // it was interrupted before it began
		return nil
	}
	if !h.mergedElsewhere {
		return a.mergeHuntParts(h.Folder, h.UnknownOK)
	}

	a.print("part %d of %d: %s, %d failed; for the verdict: %s hunt merge %s",
		p.Number, h.Parts, story.Count(p.Tally.Seeds, "seed", "seeds"), p.Tally.Failures,
		cmp.Or(programName(os.Args[0]), "cartwheel"), plaintext.ShellWord(h.Folder))
	return nil
}

// explainHuntError translates the error of a hunt for the user. It returns nil if there are results
// to show.
func (a *app) explainHuntError(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, campaign.ErrOtherCampaign), errors.Is(err, campaign.ErrLocked):
		return fmt.Errorf("%w: %w; choose another --folder", errUsage, err)
	case errors.Is(err, interrupt.ErrDeadline) && !errors.Is(err, runner.ErrNotCleanedUp):
		a.verdict = harness.Unknown
		a.progressf("%v", err)
		return nil
	case err != nil && ctx.Err() != nil:
		a.verdict = harness.Unknown
		a.progressf("%v\ninterrupted: the same command resumes from here", err)
		return nil
	}
	return err
}
