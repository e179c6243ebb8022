package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/merkle"
)

// A treeComparisonJSON compares one partition's hash tree on all owners.
type treeComparisonJSON struct {
	Partition int                     `json:"partition"`
	Equal     bool                    `json:"equal"` // on the owners that answered
	Roots     map[store.NodeID]string `json:"roots"` // by owner; empty: no keys
	Keys      map[store.NodeID]int    `json:"keys"`
	Silent    []store.NodeID          `json:"silent,omitempty"` // owners that did not answer
}

// A treeCheckJSON is the result of a check of one member's hash trees.
type treeCheckJSON struct {
	Keys    int `json:"keys"`
	Leaves  int `json:"wrong_leaves"`
	Orphans int `json:"orphans"`
	Trees   int `json:"wrong_trees"`
	Damaged int `json:"damaged"`
}

func treesCommand(g *globalFlags) *cobra.Command {
	var check bool
	cmd := &cobra.Command{
		Use:   "trees",
		Short: "Compare the hash trees of the owners of every partition",
		Args:  requireArgs(),
		Long: "Compare the hash trees of the owners of every partition that has keys.\n" +
			"With --check, each member first compares its trees with its records, which finds damaged data.\n" +
			"That reads all data, so use a long --timeout.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			answers, layout, err := queryAllMembers(cmd.Context(), g, func(
				ctx context.Context, a *client.Admin,
			) (client.TreeReport, error) {
				return a.Trees(ctx, check)
			})
			if err != nil {
				return err
			}

			trees, checks := compareTrees(answers, layout), map[store.NodeID]treeCheckJSON{}
			for _, a := range answers {
				if c := a.answer.Check; c != nil {
					checks[a.member.ID] = treeCheckJSON{c.Keys, c.Leaves, c.Orphans, c.Trees, c.Damaged}
				}
			}

			if g.json {
				err = printJSON(cmd.OutOrStdout(), map[string]any{"trees": trees, "checks": checks})
			} else {
				err = showTrees(cmd, trees, checks, answers)
			}
			return errors.Join(err, joinMemberErrors(answers))
		},
	}
	cmd.Flags().BoolVar(&check, "check", false, "compare the trees with the records first")
	return cmd
}

// compareTrees returns the partitions in which any owner has keys.
func compareTrees(answers []memberResponse[client.TreeReport], layout client.Layout) []treeComparisonJSON {
	type root struct {
		sum  merkle.Sum
		keys int
	}

	held := map[store.NodeID]map[int]root{} // only members that answered
	for _, a := range answers {
		if a.err != nil {
			continue
		}
		held[a.member.ID] = map[int]root{}
		for _, t := range a.answer.Trees {
			held[a.member.ID][int(t.Partition)] = root{t.Root, t.Keys}
		}
	}

	out := []treeComparisonJSON{}
	for p, preference := range layout.Partitions {
		t := treeComparisonJSON{
			Partition: p, Equal: true, Roots: map[store.NodeID]string{},
			Keys: map[store.NodeID]int{},
		}
		var first *root
		some := false
		for _, owner := range preference[:min(layout.Replicas, len(preference))] {
			trees, ok := held[owner]
			if !ok {
				t.Silent = append(t.Silent, owner)
				continue
			}
			r := trees[p]
			t.Keys[owner], t.Roots[owner] = r.keys, ""
			if !r.sum.IsZero() {
				some, t.Roots[owner] = true, hex.EncodeToString(r.sum[:])
			}
			if first == nil {
				first = &r
			}
			t.Equal = t.Equal && r.sum == first.sum
		}

		if some {
			out = append(out, t)
		}
	}
	return out
}

func showTrees(
	cmd *cobra.Command,
	trees []treeComparisonJSON,
	checks map[store.NodeID]treeCheckJSON,
	answers []memberResponse[client.TreeReport],
) error {
	var members []store.NodeID
	heading := []string{"PARTITION"}
	for _, a := range answers {
		members, heading = append(members, a.member.ID), append(heading, string(a.member.ID))
	}

	rows, different := [][]string{append(heading, "OWNERS")}, 0
	for _, t := range trees {
		row := []string{fmt.Sprint(t.Partition)}
		for _, m := range members {
			root, owner := t.Roots[m]
			switch {
			case !owner:
				row = append(row, "")
			case root == "":
				row = append(row, "no keys")
			default:
				row = append(row, fmt.Sprintf("%s (%d)", root[:8], t.Keys[m]))
			}
		}

		switch answered := len(t.Roots); {
		case !t.Equal:
			different++
			row = append(row, "differ")
		case len(t.Silent) == 0:
			row = append(row, "equal")
		case answered == 1:
			row = append(row, "only one answered")
		default:
			row = append(row, fmt.Sprintf("the %d that answered are equal", answered))
		}
		rows = append(rows, row)
	}

	whose, anyAnswered := describeAnsweredMembers(answers)
	if !anyAnswered {
		return nil
	}
	if err := printTable(cmd.OutOrStdout(), rows); err != nil {
		return err
	}

	verdict := "all owners are equal"
	if whose != "" {
		verdict = "no difference was found, and owners that did not answer may have one"
	}
	if different > 0 {
		verdict = fmt.Sprintf(
			"in %d of them the owners differ: anti-entropy repairs that within seconds, once they reach each other",
			different)
	}

	_, err := fmt.Fprintf(cmd.OutOrStdout(), "%d partitions hold keys%s; %s\n", len(trees), whose, verdict)
	slices.Sort(members)
	for _, m := range members {
		if c, ok := checks[m]; ok {
			_, cerr := fmt.Fprintf(cmd.OutOrStdout(),
				"%s checked %d records: %d wrong leaves, %d leaves without a record, %d wrong trees, all repaired; %d damaged records\n",
				m, c.Keys, c.Leaves, c.Orphans, c.Trees, c.Damaged)
			err = errors.Join(err, cerr)
		}
	}
	return err
}
