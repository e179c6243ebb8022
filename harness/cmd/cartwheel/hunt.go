package main

import (
	"time"

	"github.com/spf13/cobra"

	"cartwheel/harness/suite"
)

func (a *app) huntCommand() *cobra.Command {
	var s search
	var coverage bool
	var results string
	c := &cobra.Command{
		Use:   "hunt",
		Short: "Search for bugs with all workloads and faults, and show which code no run reaches",
		Long: `Is "cartwheel sim" with all workloads and all faults. Use it after a change to the store.

With --coverage it builds the store of this checkout with counters, and prints which share of each
package the runs execute. It leaves three files in a new folder of the results:

  lines.txt    for all statements: the seed that reached them first, or "never"
  corpus.txt   the commands of the runs that reached something new
  cover.out    for "go tool cover -html"`,
		Example: `  cartwheel hunt --seeds 1000
  cartwheel hunt --coverage`,
		Args: arguments(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := s.checkSearch(); err != nil {
				return err
			}
			if coverage {
				return a.cover(c.Context(), s, results)
			}
			return a.search(c.Context(), s)
		},
	}
	f := c.Flags()
	s.searchFlags(f)
	s.workloads, s.knobs.Nemesis, s.knobs.Time = []string{"all"}, suite.AllNemeses, 30*time.Second
	for _, name := range []string{"workload", "nemesis", "time"} {
		f.Lookup(name).DefValue = f.Lookup(name).Value.String()
	}
	f.BoolVar(&coverage, "coverage", false, "show which statements of the store the runs execute")
	f.StringVar(&results, "results", "results", "folder for results")
	return c
}
