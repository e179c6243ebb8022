package paper

import (
	"context"
	"fmt"
	"math"

	"cartwheel/harness/lab/strategy"
)

// A window is half an hour of requests. A few keys are very popular. Under high load more of them
// are in use at the same time, which is how the paper explains its figure.
const (
	windowsPerDay    = 48     // in 24 hours
	activeKeysAtPeak = 16_000 // keys in use in a window at the highest load
	paretoExponent   = 1.6    // exponent of the popularity of keys (Pareto)
	loadSteps        = 8      // steps from an eighth of the load to all of it
)

// measureImbalance counts, for each window, the nodes whose load is far from the mean.
func measureImbalance(ctx context.Context, o Options) (r Result, err error) {
	t := Table{
		Title: fmt.Sprintf("nodes off the mean by more than 15 %%: mean of %d windows, %d nodes, N = %d",
			windowsPerDay, ringNodes, ringReplicas),
		Head: []string{"load", "of the nodes"},
	}
	line := Series{Name: "owner sets, 1,024 partitions"}
	p, err := strategy.OwnerSets(ringNodes, ringReplicas, 1024)
	if err != nil {
		return r, err
	}

	for load := 1; load <= loadSteps; load++ {
		sum := 0.0
		for window := range windowsPerDay {
			rnd := o.rand(load<<16 | window)
			served := make([]float64, ringNodes)
			for range activeKeysAtPeak * load / loadSteps {
				requests := math.Pow(1-rnd.Float64(), -1/paretoExponent)
				for _, n := range p.Owners(rnd.Uint64()) {
					served[n] += requests
				}
			}
			sum += strategy.Imbalance(served, imbalanceTolerance) / windowsPerDay
		}

		if err := ctx.Err(); err != nil {
			return r, err
		}

		t.Rows = append(t.Rows, []string{fmt.Sprintf("%d/%d", load, loadSteps), formatPercent(sum)})
		line.X, line.Y = append(line.X, float64(load)/loadSteps), append(line.Y, 100*sum)
		if load == 1 || load == loadSteps {
			r.Numbers = append(r.Numbers, Number{fmt.Sprintf("imbalance_load_%d", load), 100 * sum, "%"})
		}
	}

	r.Tables = []Table{t}
	r.Charts = []Chart{{
		Name: "imbalance", Title: "Nodes that are out of balance",
		X: "load, of the highest", Y: "of the nodes, %", Series: []Series{line},
	}}
	r.Remarks = []string{"Compare only how far the imbalance falls. Its level depends on the number of popular keys, which the paper does not give."}
	return r, nil
}
