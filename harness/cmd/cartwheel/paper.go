package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/lab/paper"
)

func (a *app) paperCommand() *cobra.Command {
	var o paper.Options
	var results string
	c := &cobra.Command{
		Use:   "paper [FIGURE...]",
		Short: "Reproduce experiments of the Dynamo paper",
		Long: "Reproduces experiments of the Dynamo paper at a small scale, all or those named, and prints the\n" +
			"results beside the published ones. They are computed or simulated, so a seed gives the same\n" +
			"numbers on every machine. Charts are written as SVG.\n\nFigures:\n" +
			figuresHelp(paper.Figures()),
		Example: `  cartwheel paper
  cartwheel paper clocks strategies --seed 7`,
		RunE: func(c *cobra.Command, names []string) error {
			wanted, err := selectFigures(paper.Figures(), names)
			if err != nil {
				return err
			}
			if o.Runs < 0 {
				return fmt.Errorf("%w: --runs %d: must be positive", errUsage, o.Runs)
			}

			return inNewResultsFolder(results, "paper", func(dir string) error {
				for _, f := range wanted {
					a.progressf("%s ...", f.Name)
					r, err := f.Run(c.Context(), o)
					if err != nil {
						return err
					}
					if err := a.printFigureAndWriteCharts(f, r, dir); err != nil {
						return err
					}
				}

				a.verdict = harness.Valid
				return nil
			})
		},
	}

	f := c.Flags()
	f.Uint64Var(&o.Seed, "seed", 1, "random seed")
	f.IntVar(&o.Runs, "runs", 0,
		"how often each random experiment is repeated, each time with another seed (default: depends on the figure)")
	f.StringVar(&results, "results", "results", "folder for charts")
	return c
}

// figuresHelp lists the figures for the help text.
func figuresHelp(figures []paper.Figure) string {
	var b strings.Builder
	for _, f := range figures {
		fmt.Fprintf(&b, "  %-13s %-22s %s\n", f.Name, "("+f.Section+")", f.Title)
	}
	return strings.TrimRight(b.String(), "\n")
}

// selectFigures returns the figures with these names, or all if there are none.
func selectFigures(all []paper.Figure, names []string) (out []paper.Figure, err error) {
	if len(names) == 0 {
		return all, nil
	}
	for _, name := range names {
		i := slices.IndexFunc(all, func(f paper.Figure) bool { return f.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("%w: there is no figure %q:\n%s", errUsage, name, figuresHelp(all))
		}
		out = append(out, all[i])
	}
	return out, nil
}

// printFigureAndWriteCharts prints the results beside the published ones, and writes the charts.
func (a *app) printFigureAndWriteCharts(f paper.Figure, r paper.Result, dir string) error {
	a.print("\n%s  section %s: %s", f.Name, f.Section, f.Title)
	a.print("  published: %s", f.Published)
	for _, t := range r.Tables {
		a.print("\n  %s", t.Title)
		w := tabwriter.NewWriter(a.out, 0, 0, 2, ' ', 0)
		for _, row := range append([][]string{t.Head}, t.Rows...) {
			fmt.Fprintln(w, "  "+strings.Join(row, "\t"))
		}
		if err := w.Flush(); err != nil {
			return fmt.Errorf("print %s: %w", f.Name, err)
		}
	}

	a.print("")
	for _, text := range r.Remarks {
		a.print("  %s", text)
	}

	for _, n := range r.Numbers {
		a.printMeasurement("%s %.4g %s", n.Name, n.Value, n.Unit)
	}

	for _, c := range r.Charts {
		name := filepath.Join(dir, c.Name+".svg")
		if err := writeChart(c, name); err != nil {
			return err
		}
		a.print("  chart: %s", name)
	}
	return nil
}

func writeChart(c paper.Chart, name string) (err error) {
	file, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("chart: %w", err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	return c.Draw(file)
}
