package paper

import (
	"context"
	"fmt"
	"math"

	"cartwheel/harness/lab/strategy"
	"cartwheel/store/ring"
)

// The settings of the paper (section 6.2).
const (
	ringNodes          = 30
	ringReplicas       = 3
	imbalanceTolerance = 0.15 // a node is out of balance if its load differs more from the mean
)

// A partitioningScheme is a partitioning strategy. make returns its finest placement whose
// membership information fits in sizeBytes, or an empty one if none does.
type partitioningScheme struct {
	name          string
	make          func(o Options, run, sizeBytes int) (strategy.Placement, error)
	deterministic bool // the result does not depend on the seed
}

func partitioningSchemes() []partitioningScheme {
	s1 := func(tokens int) strategy.Placement {
		return strategy.RandomTokens(Options{}.rand(0), ringNodes, ringReplicas, tokens)
	}
	perToken := s1(1).SizeBytes
	return []partitioningScheme{
		{name: "1: random tokens", make: func(o Options, run, size int) (strategy.Placement, error) {
			if size < perToken {
				return strategy.Placement{}, nil
			}
			return strategy.RandomTokens(o.rand(run), ringNodes, ringReplicas, size/perToken), nil
		}},
		{name: "2: random tokens, equal partitions", make: func(o Options, run, size int) (strategy.Placement, error) {
			return finestPlacementWithin(size, func(tokens int) strategy.Placement {
				return strategy.TokensAndPartitions(o.rand(run), ringNodes, ringReplicas, tokens,
					strategy2Partitions(tokens))
			}), nil
		}},
		{name: "3: equal partitions, Q/S a node", make: func(o Options, run, size int) (strategy.Placement, error) {
			return strategy.EqualTokens(o.rand(run), ringNodes, ringReplicas, size/2), nil
		}},
		{name: "owner sets (package ring)", deterministic: true, make: func(
			_ Options, _, size int,
		) (strategy.Placement, error) {
			partitions := 0
			for q := 64; q <= ring.PartitionsMax && q*2*ringReplicas <= size; q *= 2 {
				partitions = q
			}
			if partitions == 0 {
				return strategy.Placement{}, nil
			}
			return strategy.OwnerSets(ringNodes, ringReplicas, partitions)
		}},
	}
}

// strategy2Partitions returns the number of partitions for strategy 2. The paper wants many more
// partitions than tokens.
func strategy2Partitions(tokens int) int { return 8 * ringNodes * tokens }

// finestPlacementWithin doubles the number of tokens as long as the placement fits into sizeBytes.
func finestPlacementWithin(sizeBytes int, make func(tokens int) strategy.Placement) (best strategy.Placement) {
	for tokens := 1; ; tokens *= 2 {
		p := make(tokens)
		if p.SizeBytes > sizeBytes {
			return best
		}
		best = p
	}
}

// compareStrategies compares how evenly the strategies spread the load for a given size of
// membership information, and what a join costs with each.
func compareStrategies(ctx context.Context, o Options) (r Result, err error) {
	even := Table{
		Title: fmt.Sprintf("mean load / highest load, %d nodes, N = %d, by size of membership information",
			ringNodes, ringReplicas),
		Head: []string{"strategy"},
	}
	chart := Chart{
		Name: "strategies", Title: "Efficiency of load balancing",
		X: "membership information, bytes", Y: "mean load / highest load", Logarithmic: true,
	}

	var sizes []int
	for size := 1 << 9; size <= 1<<17; size *= 2 {
		sizes = append(sizes, size)
		even.Head = append(even.Head, formatSize(size))
	}

	enough := map[string]int{} // the smallest size with an efficiency of 0.9
	for _, s := range partitioningSchemes() {
		row, line := []string{s.name}, Series{Name: s.name}
		for _, size := range sizes {
			e, err := s.meanEfficiency(o, size)
			if err != nil {
				return r, err
			}
			if math.IsNaN(e) {
				row = append(row, "-")
				continue
			}
			if enough[s.name] == 0 && e >= 0.9 {
				enough[s.name] = size
			}
			row = append(row, fmt.Sprintf("%.2f", e))
			line.X, line.Y = append(line.X, float64(size)), append(line.Y, e)
			r.Numbers = append(r.Numbers, Number{fmt.Sprintf("strategy_%c_%d", s.name[0], size), e, "1"})
			if err := ctx.Err(); err != nil {
				return r, err
			}
		}
		even.Rows, chart.Series = append(even.Rows, row), append(chart.Series, line)
	}

	names := partitioningSchemes()
	if a, b := enough[names[0].name], enough[names[2].name]; a > 0 && b > 0 {
		r.Remarks = append(r.Remarks,
			fmt.Sprintf("For 0.9 strategy 1 needs %s and strategy 3 %s: %d times less here, where the paper says three orders of magnitude.", formatSize(a), formatSize(b), a/b))
	}

	join, err := compareJoinCosts(o)
	if err != nil {
		return r, err
	}

	r.Tables, r.Charts = []Table{even, join}, []Chart{chart}
	r.Remarks = append(r.Remarks,
		"With equal tokens strategy 2 is as even as strategy 1. It ranks last because every node must also store the partitions. Splitting a range requires a scan for its keys and new hash trees, which took a day with strategy 1.")
	return r, nil
}

// meanEfficiency returns the mean of all runs, or NaN if no placement fits.
func (s partitioningScheme) meanEfficiency(o Options, size int) (float64, error) {
	runs, sum := o.runsOrDefault(10), 0.0
	if s.deterministic {
		runs = 1
	}

	for run := range runs {
		p, err := s.make(o, run, size)
		if err != nil {
			return 0, err
		}
		if p.Nodes == 0 {
			return math.NaN(), nil
		}
		sum += strategy.Efficiency(p.Loads()) / float64(runs)
	}
	return sum, nil
}

// compareJoinCosts compares the cost of one more node, with settings that spread the load about
// equally well.
func compareJoinCosts(o Options) (t Table, err error) {
	t = Table{
		Title: fmt.Sprintf("one node more than %d: what is copied (fair: %.1f %%) and how many ranges are cut",
			ringNodes, 100.0/(ringNodes+1)),
		Head: []string{"strategy", "of all replicas copied", "ranges cut"},
	}

	const tokens, partitions = 64, 1024
	var s1, s2, s3 strategy.Step
	runs := o.runsOrDefault(10)
	for run := range runs {
		grow := func(sum *strategy.Step, make func(nodes int) strategy.Placement) {
			addToAverage(sum, strategy.Between(make(ringNodes), make(ringNodes+1)), runs)
		}
		grow(&s1, func(nodes int) strategy.Placement {
			return strategy.RandomTokens(o.rand(run), nodes, ringReplicas, tokens)
		})
		grow(&s2, func(nodes int) strategy.Placement {
			return strategy.TokensAndPartitions(o.rand(run), nodes, ringReplicas, tokens, strategy2Partitions(tokens))
		})
		before := strategy.EqualTokens(o.rand(run), ringNodes, ringReplicas, partitions)
		addToAverage(&s3, strategy.Between(before, strategy.Joined(o.rand(-2-run), before, ringReplicas)), runs)
	}

	before, after, err := strategy.OwnerSetsJoined(ringNodes, ringReplicas, partitions)
	if err != nil {
		return t, err
	}

	for _, row := range []struct {
		name string
		step strategy.Step
	}{
		{fmt.Sprintf("1, %d tokens a node", tokens), s1},
		{fmt.Sprintf("2, the same, %d partitions", strategy2Partitions(tokens)), s2},
		{fmt.Sprintf("3, %d partitions", partitions), s3},
		{fmt.Sprintf("owner sets, %d partitions", partitions), strategy.Between(before, after)},
	} {
		t.Rows = append(t.Rows, []string{row.name, formatPercent(row.step.Moved), fmt.Sprint(row.step.NewRanges)})
	}
	return t, nil
}

// addToAverage adds one run to an average. For cuts it keeps the maximum, since they hardly vary.
func addToAverage(sum *strategy.Step, s strategy.Step, runs int) {
	sum.Moved += s.Moved / float64(runs)
	sum.NewRanges = max(sum.NewRanges, s.NewRanges)
}

func formatSize(bytes int) string {
	if bytes < 1<<10 {
		return fmt.Sprintf("%d B", bytes)
	}
	return fmt.Sprintf("%d KiB", bytes>>10)
}
