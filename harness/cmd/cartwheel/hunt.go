package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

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
	var coverage bool
	c := &cobra.Command{
		Use:   "hunt",
		Short: "Search for bugs with all workloads and faults, and show which code no run reaches",
		Long: `Plays seeds as "cartwheel sim" does, with all workloads and all faults. It goes on after
a failure, groups the failures, and writes one page. If it is cut short, the same command goes on
where it was.

With --part and --parts it plays one share of the seeds, for a CI matrix or a job array. It then
exits with 0 when the part is done, whatever it found. "cartwheel hunt merge" gives the verdict.
See docs/HUNTS.md.

With --coverage it builds the store of this checkout with counters, and prints which share of each
package the runs execute. It leaves three files in a new folder of the results:

  lines.txt    for all statements: the seed that reached them first, or "never"
  corpus.txt   the commands of the runs that reached something new
  cover.out    for "go tool cover -html"`,
		Example: `  cartwheel hunt --seeds 1000
  cartwheel hunt --seeds 100000 --part 3 --parts 20 --folder parts
  cartwheel hunt --coverage`,
		Args: arguments(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := errors.Join(s.checkSearch(), checkHunt(c.Flags())); err != nil {
				return err
			}
			if coverage {
				return a.cover(c.Context(), *s, h.results)
			}
			h.split = c.Flags().Changed("part")
			return a.huntHere(c.Context(), h)
		},
	}
	f := c.Flags()
	s.searchFlags(f)
	s.workloads, s.knobs.Nemesis, s.knobs.Time = []string{"all"}, suite.AllNemeses, 30*time.Second
	for _, name := range []string{"workload", "nemesis", "time"} {
		f.Lookup(name).DefValue = f.Lookup(name).Value.String()
	}
	f.BoolVar(&coverage, "coverage", false, "show which statements of the store the runs execute")
	f.StringVar(&h.results, "results", "results", "folder for results")
	f.Lookup("keep-going").Usage = "with --coverage: continue after a failure, as other hunts do"
	f.IntVar(&h.part, "part", 0, "play only this part, counted from 0")
	f.IntVar(&h.parts, "parts", 1, "number of parts into which the seeds are split")
	f.IntVar(&h.shrink, "shrink", 3, "how many failures of each group a part shrinks")
	f.StringVar(&h.folder, "folder", "",
		"folder for parts and page (default: in the results, named after flags and build)")
	c.AddCommand(a.mergeCommand())
	return c
}

// checkHunt refuses flags that would have no effect.
func checkHunt(f *pflag.FlagSet) error {
	if f.Changed("part") != f.Changed("parts") {
		return fmt.Errorf("%w: give both --part and --parts", errUsage)
	}
	coverage, _ := f.GetBool("coverage") // the flag exists
	for _, name := range []string{"part", "shrink", "folder"} {
		if coverage && f.Changed(name) {
			return fmt.Errorf("%w: --%s does not go with --coverage", errUsage, name)
		}
	}
	return nil
}
