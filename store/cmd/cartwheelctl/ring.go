package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"cartwheel/store"
	"cartwheel/store/client"
)

func ringCommand(g *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "ring [KEY]",
		Short: "Show how many partitions each member owns, or which nodes serve a key",
		Args:  optionalArg("KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.withClient(func(c *client.Client) error {
				layout, err := c.Layout(cmd.Context())
				if err != nil {
					return err
				}
				if len(args) == 0 {
					return g.showPartitionCounts(cmd, layout)
				}
				return g.showPreferenceList(cmd, layout, args[0])
			})
		},
	}
}

func (g *globalFlags) showPartitionCounts(cmd *cobra.Command, l client.Layout) error {
	type memberJSON struct {
		ID      store.NodeID `json:"id"`
		Address string       `json:"address"`
		Leads   int          `json:"leads"` // partitions of which the member is the first owner
		Owns    int          `json:"owns"`
	}

	list, rows := []memberJSON{}, [][]string{{"MEMBER", "ADDRESS", "LEADS", "OWNS"}}
	for _, m := range l.Members {
		j := memberJSON{ID: m.ID, Address: m.Address}
		for _, preference := range l.Partitions {
			if preference[0] == m.ID {
				j.Leads++
			}
			if slices.Contains(preference[:l.Replicas], m.ID) {
				j.Owns++
			}
		}
		list = append(list, j)
		rows = append(rows, []string{string(m.ID), m.Address, fmt.Sprint(j.Leads), fmt.Sprint(j.Owns)})
	}

	if g.json {
		return printJSON(cmd.OutOrStdout(), map[string]any{
			"members": list, "partitions": len(l.Partitions), "replicas": l.Replicas,
			"digest": formatRingDigest(l.Digest),
		})
	}

	fmt.Fprintf(cmd.OutOrStdout(), "%d partitions, %d replicas, digest %s\n",
		len(l.Partitions), l.Replicas, formatRingDigest(l.Digest))
	return printTable(cmd.OutOrStdout(), rows)
}

func (g *globalFlags) showPreferenceList(cmd *cobra.Command, l client.Layout, key string) error {
	partition, list, err := preferenceList(l, key)
	if err != nil {
		return err
	}
	if g.json {
		return printJSON(cmd.OutOrStdout(), map[string]any{
			"key": key, "partition": partition, "owners": list[:l.Replicas],
			"fallbacks": list[l.Replicas:],
		})
	}
	fmt.Fprintf(cmd.OutOrStdout(), "partition  %d\nowners     %s\nfallbacks  %s\n",
		partition, joinNodeIDs(list[:l.Replicas]), orDash(joinNodeIDs(list[l.Replicas:])))
	return nil
}
