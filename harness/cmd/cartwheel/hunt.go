package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/harness/hunt"
	"cartwheel/harness/suite"
)

// hunting is a search whose results are kept in parts.
type hunting struct {
	search
	part, parts     int
	split           bool // this process plays one part, and somebody else merges
	shrink          int
	results, folder string

	on    string // "k8s", or empty for this machine
	kube  kube.Options
	pods  int
	podOf string // the parts of the Job in which this process runs
}

func (h hunting) plan() hunt.Plan {
	return hunt.Plan{
		First: h.first, Seeds: h.seeds, Parts: h.parts, Shrink: h.shrink, Flags: h.seedArgs(),
		Least: h.rules().Least,
	}
}

func (a *app) huntCommand() *cobra.Command {
	var h hunting
	s := &h.search
	var coverage, tests bool
	var corpus string
	c := &cobra.Command{
		Use:   "hunt",
		Short: "Search for bugs with all workloads and faults, and show which code no run reaches",
		Long: `Plays seeds as "cartwheel sim" does, with all workloads and all faults. It goes on after
a failure, groups the failures, and writes one page. If it is cut short, the same command goes on
where it was.

With --part and --parts it plays one share of the seeds, for a CI matrix or a job array. It then
exits with 0 when the part is done, whatever it found. "cartwheel hunt merge" gives the verdict.
With --on k8s the parts are played as a Job in the current context. See docs/HUNTS.md.

With --coverage it builds the store of this checkout with counters, and prints which share of each
package the runs execute. Every third seed is then a mutation of one that reached something new. It
leaves these files in a new folder of the results:

  lines.txt    for all statements: the seed that reached them first, or "never"
  corpus.txt   the commands of the runs that reached something new
  rest.txt     with --unit-tests: what only those reach, each with its reason
  cover.out    for "go tool cover -html"`,
		Example: `  cartwheel hunt --seeds 1000
  cartwheel hunt --seeds 100000 --part 3 --parts 20 --folder parts
  cartwheel hunt --seeds 1000000 --on k8s --pods 100 --k8s-registry HOST/PATH
  cartwheel hunt --coverage`,
		Args: arguments(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := errors.Join(s.checkSearch(c.Flags()), h.settle(c.Flags())); err != nil {
				return err
			}
			if coverage {
				return errors.Join(a.cover(c.Context(), *s, h.results, corpus, tests), a.publish())
			}
			switch {
			case h.podOf != "":
				return a.huntInPod(c.Context(), h)
			case h.on != "":
				return a.huntOnKubernetes(c.Context(), h)
			}
			return a.withWorkers(c.Context(), s, func() error { return a.huntHere(c.Context(), h) })
		},
	}
	f := c.Flags()
	a.searchFlags(c, s)
	s.workloads, s.knobs.Nemesis, s.knobs.Time = []string{"all"}, suite.AllNemeses, 30*time.Second
	for _, name := range []string{"workload", "nemesis", "time"} {
		f.Lookup(name).DefValue = f.Lookup(name).Value.String()
	}
	f.BoolVar(&coverage, "coverage", false, "show which statements of the store the runs execute")
	f.BoolVar(&tests, "unit-tests", false, "with --coverage: compare with the store's unit tests")
	f.StringVar(&corpus, "corpus", "", "with --coverage: begin with the seeds of this corpus.txt")
	f.StringVar(&h.results, "results", "results", "folder for results")
	f.Lookup("keep-going").Usage = "with --coverage: continue after a failure, as other hunts do"
	f.IntVar(&h.part, "part", 0, "play only this part, counted from 0")
	f.IntVar(&h.parts, "parts", 0,
		"number of parts into which the seeds are split (default on k8s: by the seeds)")
	f.IntVar(&h.shrink, "shrink", 3, "how many failures of each group a part shrinks")
	f.StringVar(&h.folder, "folder", "",
		"folder for parts and page (default: in the results, named after flags and build)")
	f.StringVar(&h.on, "on", "", `"k8s" plays the parts on Kubernetes (default: this machine)`)
	f.IntVar(&h.pods, "pods", 10,
		"with --on k8s: most pods at the same time; each has one worker, or --workers")
	h.kube.Flags(f)
	f.StringVar(&h.podOf, "pod-of", "", "parts of the Job of this pod")
	_ = f.MarkHidden("pod-of") // harmless to fail: the flag exists
	c.AddCommand(a.mergeCommand())
	return c
}

// settle refuses flags that do not go together, and sets defaults that depend on other flags.
func (h *hunting) settle(f *pflag.FlagSet) error {
	coverage, _ := f.GetBool("coverage") // the flag exists
	ofParts := []string{"part", "parts", "shrink", "folder", "on"}
	h.split = f.Changed("part")
	switch {
	case coverage && slices.ContainsFunc(ofParts, f.Changed):
		return fmt.Errorf("%w: --coverage does not go with --%s", errUsage,
			strings.Join(ofParts, ", --"))
	case !coverage && f.Changed("unit-tests"):
		return fmt.Errorf("%w: --unit-tests needs --coverage", errUsage)
	case !coverage && f.Changed("corpus"):
		return fmt.Errorf("%w: --corpus needs --coverage", errUsage)
	case h.on != "" && h.on != "k8s":
		return fmt.Errorf("%w: --on %q: want k8s; for other schedulers see --part", errUsage, h.on)
	case h.on != "" && (h.split || h.pods < 1):
		return fmt.Errorf("%w: --on k8s takes no --part, and --pods above 0", errUsage)
	case h.bug.wanted() && (coverage || h.on != ""):
		return fmt.Errorf("%w: %s does not go with --coverage or --on", errUsage, h.bug.flags())
	case h.on != "" && h.knobs.Schedule != "":
		return fmt.Errorf("%w: --schedule: pods cannot read the file", errUsage)
	case h.split && (f.Changed("junit") || f.Changed("summary")):
		return fmt.Errorf("%w: a part has no verdict: give --junit and --summary to \"hunt merge\"",
			errUsage)
	case h.on == "" && f.Changed("pods"):
		return fmt.Errorf("%w: --pods needs --on k8s", errUsage)
	case h.on == "" && h.podOf == "" && h.split != f.Changed("parts"):
		return fmt.Errorf("%w: give both --part and --parts", errUsage)
	case f.Changed("parts"):
	case h.on != "":
		h.parts = hunt.PartsFor(h.seeds)
	default:
		h.parts = 1
	}
	return nil
}
