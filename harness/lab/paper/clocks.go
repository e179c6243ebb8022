package paper

import (
	"context"
	"fmt"

	"cartwheel/harness/lab/ancestor"
)

// addsPerClient is how many items each client adds to the cart.
const addsPerClient = 20

// referenceLossRates has the results of another simulation of the same rules: percent of the
// acknowledged adds that were lost, and the most siblings.
var referenceLossRates = map[ancestor.Rule][4]string{
	ancestor.Literal: {"29.5 / 1", "13.5 / 2", "44.0 / 3", "63.7 / 1"},
	ancestor.Raised:  {"37.1 / 1", "7.7 / 2", "14.2 / 7", "79.2 / 1"},
	ancestor.Shared:  {"0 / 9", "0 / 9", "0 / 38", "0 / 42"},
	ancestor.Dotted:  {"0 / 2", "0 / 2", "0 / 8", "0 / 8"},
}

var clockSettings = [4]struct{ clients, coordinators int }{{2, 1}, {2, 3}, {8, 3}, {8, 1}}

// measureLostAddsByClock lets clients fill carts without any fault, with each kind of clock. Then
// it does the same with the paper's clock when old entries are dropped.
func measureLostAddsByClock(ctx context.Context, o Options) (r Result, err error) {
	run := func(e ancestor.Options) (sum ancestor.Outcome) {
		for run := range o.runsOrDefault(50) {
			e.Rand = o.rand(run)
			sum = sum.Add(ancestor.Run(e))
		}
		return sum
	}

	lost := Table{
		Title: "percent of acknowledged adds lost / most siblings; in brackets: another simulation's",
		Head:  []string{"rule"},
	}
	for _, s := range clockSettings {
		lost.Head = append(lost.Head, fmt.Sprintf("%d clients, %d coordinators", s.clients, s.coordinators))
	}

	for _, rule := range ancestor.Rules {
		row := []string{rule.String()}
		for i, s := range clockSettings {
			got := run(ancestor.Options{
				Rule: rule, Clients: s.clients,
				Coordinators: s.coordinators, Adds: addsPerClient,
			})

			row = append(row,
				fmt.Sprintf("%.1f / %d (%s)", 100*got.LossRate(), got.Siblings, referenceLossRates[rule][i]))
			r.Numbers = append(r.Numbers,
				Number{
					fmt.Sprintf("clocks_lost_%d_%d_%d", rule, s.clients, s.coordinators),
					100 * got.LossRate(), "%",
				},
				Number{
					fmt.Sprintf("clocks_siblings_%d_%d_%d", rule, s.clients, s.coordinators),
					float64(got.Siblings), "1",
				})

			if err := ctx.Err(); err != nil {
				return r, err
			}
		}
		lost.Rows = append(lost.Rows, row)
	}

	cut := Table{
		Title: "the paper's clock, one client at a time, truncated: reads that return a superseded version",
		Head: []string{
			"nodes that coordinate", "whole clock", "10 pairs", "5 pairs", "3 pairs",
			"most siblings with 10 pairs",
		},
	}

	for _, nodes := range []int{3, 8, 12, 20} {
		row, most := []string{fmt.Sprint(nodes)}, 0
		for _, limit := range []int{0, 10, 5, 3} {
			got := run(ancestor.Options{
				Rule: ancestor.Literal, Clients: 1, Coordinators: nodes,
				Adds: 3 * addsPerClient, Limit: limit,
			})
			row = append(row, formatPercent(got.FalseSiblingRate()))
			if limit == 10 {
				most = got.Siblings
				r.Numbers = append(r.Numbers, Number{
					fmt.Sprintf("clocks_truncated_false_%d", nodes),
					100 * got.FalseSiblingRate(),
					"%",
				})
			}
			if err := ctx.Err(); err != nil {
				return r, err
			}
		}
		cut.Rows = append(cut.Rows, append(row, fmt.Sprint(most)))
	}

	r.Tables = []Table{lost, cut}
	r.Remarks = []string{
		"No node fails and no message is lost, so the clocks cause every loss. docs/store/guide/dots.md explains how.",
		"Truncation is harmless while a clock has room for every node that coordinates the key. With more nodes nothing is lost, but superseded versions reappear.",
	}
	return r, nil
}
