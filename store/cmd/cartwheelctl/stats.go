package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"cartwheel/store"
)

func statsCommand(g *globalFlags) *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use:   "stats [PREFIX]",
		Short: "Show the counters of every member",
		Long: "Show the counters of every member since it started. Counters that are 0 on all members are left out.\n" +
			"docs/store/OPERATIONS.md says which to watch. cartwheeld --debug-listen exports them to Prometheus.",
		Example: "  cartwheelctl stats hints\n  cartwheelctl stats --all",
		Args:    optionalArg("prefix of names"),
		RunE: func(cmd *cobra.Command, args []string) error {
			answers, err := queryAllStatuses(cmd.Context(), g)
			if err != nil {
				return err
			}

			byMember := make(map[store.NodeID]map[string]uint64)
			rows, names := [][]string{{"COUNTER"}}, []string{}
			for _, a := range answers {
				rows[0] = append(rows[0], string(a.member.ID))
				byMember[a.member.ID] = a.status.Counters
				for name, n := range a.status.Counters {
					wanted := strings.HasPrefix(name, strings.Join(args, "")) && (all || n > 0)
					if wanted && !slices.Contains(names, name) {
						names = append(names, name)
					}
				}
			}

			slices.Sort(names)
			for _, name := range names {
				row := []string{name}
				for _, a := range answers {
					text := "-" // the member did not answer, or does not have this counter
					if n, ok := a.status.Counters[name]; ok {
						text = fmt.Sprint(n)
					}
					row = append(row, text)
				}
				rows = append(rows, row)
			}

			switch {
			case g.json:
				err = printJSON(cmd.OutOrStdout(), byMember)
			case len(names) == 0:
				nothing := "no counter is above 0"
				if len(args) > 0 {
					nothing = fmt.Sprintf("no counter that begins with %q is above 0", args[0])
				}
				err = printNothingFound(cmd.OutOrStdout(), nothing, answers)
				if _, anyAnswered := describeAnsweredMembers(answers); anyAnswered && !all {
					fmt.Fprintln(cmd.ErrOrStderr(), "--all also shows counters that are 0")
				}
			default:
				err = printTable(cmd.OutOrStdout(), rows)
			}
			return errors.Join(err, joinMemberErrors(answers))
		},
	}
	c.Flags().BoolVar(&all, "all", false, "also show counters that are 0")
	return c
}
