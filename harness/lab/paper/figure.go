package paper

import (
	"context"
	"fmt"
	"math/rand/v2"
)

// A Figure is one experiment of the paper.
type Figure struct {
	Name      string // name on the command line
	Section   string // of the paper
	Title     string // the question, in one line
	Published string // the result in the paper
	run       func(context.Context, Options) (Result, error)
}

// Options say how to run an experiment.
type Options struct {
	Seed uint64 // for everything random
	// how often random experiments are repeated, each time with another seed; default: 10, and 3
	// for simulated clusters
	Runs int
}

func (o Options) runsOrDefault(otherwise int) int {
	if o.Runs > 0 {
		return o.Runs
	}
	return otherwise
}

// rand returns the source of random numbers for one run.
func (o Options) rand(run int) *rand.Rand { return rand.New(rand.NewPCG(o.Seed, uint64(run)+1)) }

// A Result is the result of an experiment.
type Result struct {
	Tables  []Table
	Numbers []Number
	Charts  []Chart
	Remarks []string // how to read the numbers, in sentences
}

// A Table is a result formatted for people to read.
type Table struct {
	Title string
	Head  []string
	Rows  [][]string
}

// A Number is a named result for programs to read.
type Number struct {
	Name  string
	Value float64
	Unit  string // "1" for a ratio
}

// A Chart has one or more lines over the same axis.
type Chart struct {
	Name, Title, X, Y string
	Logarithmic       bool // the X axis
	Series            []Series
}

// A Series is one line.
type Series struct {
	Name string
	X, Y []float64
}

// Figures returns all experiments, in the order of the paper.
func Figures() []Figure {
	return []Figure{
		{
			"clocks", "4.4", "what do vector clocks lose, and what does truncation cost?",
			"clocks are truncated at ten pairs, say; the problem this leads to \"has not surfaced in production\"",
			measureLostAddsByClock,
		},
		{
			"imbalance", "6.2, figure 6",
			"how many nodes are off the mean load by more than 15 %, by load?",
			"20 % at low load, close to 10 % at high load, which is eight times as much",
			measureImbalance,
		},
		{
			"strategies", "6.2, figures 7 and 8",
			"how evenly do the strategies of partitioning load 30 nodes, " +
				"by the size of the membership information?",
			"strategy 3 is best, strategy 2 worst; " +
				"strategy 3 needs a thousandth of the membership information of strategy 1",
			compareStrategies,
		},
		{
			"versions", "6.3", "how many versions does a read show, by the number of concurrent writers?",
			"1: 99.94 %, 2: 0.00057 %, 3: 0.00047 %, 4: 0.00009 % (as printed; they do not add up); " +
				"caused by concurrent writers, not by failures",
			measureSiblingCounts,
		},
		{
			"routing", "6.4, table 2", "how much faster is client-driven coordination?",
			"99.9th percentile 68.9 and 68.5 ms (reads, writes) by servers, 30.4 and 30.4 by clients; " +
				"average 3.9 and 4.02, against 1.55 and 1.9",
			compareClientServerRouting,
		},
		{
			"availability", "6.6",
			"how many requests succeed while nodes die, hang and are cut off?",
			"99.9995 % over two years", measureAvailability,
		},
	}
}

// Run runs the experiment.
func (f Figure) Run(ctx context.Context, o Options) (Result, error) {
	r, err := f.run(ctx, o)
	if err != nil {
		return r, fmt.Errorf("%s: %w", f.Name, err)
	}
	return r, nil
}

func formatPercent(x float64) string { return fmt.Sprintf("%.1f %%", 100*x) }
