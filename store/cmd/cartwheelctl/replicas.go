package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/ring"
)

func replicasCommand(g *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "replicas KEY",
		Short: "Show each member's own copy of a key",
		Args:  requireArgs("KEY"),
		Long:  "Show each member's own copy of a key, and the owners for which it keeps hints of the key.",
		RunE: func(cmd *cobra.Command, args []string) error {
			answers, layout, err := queryAllMembers(cmd.Context(), g, func(
				ctx context.Context, a *client.Admin,
			) (client.Copy, error) {
				return a.ReadReplica(ctx, store.Key(args[0]))
			})
			if err != nil {
				return err
			}

			_, list, err := preferenceList(layout, args[0])
			if err != nil {
				return err
			}

			copies := sortByPreference(answers, list)
			if g.json {
				return errors.Join(printJSON(cmd.OutOrStdout(), replicasJSON(copies)), joinMemberErrors(answers))
			}

			err = printTable(cmd.OutOrStdout(), replicaRows(copies, layout.Replicas))
			fmt.Fprintln(cmd.OutOrStdout(), describeAgreement(copies, layout.Replicas))
			return errors.Join(err, joinMemberErrors(answers))
		},
	}
}

func sortByPreference(answers []memberResponse[client.Copy], list []store.NodeID) (out []memberResponse[client.Copy]) {
	for _, n := range list {
		for _, a := range answers {
			if a.member.ID == n {
				out = append(out, a)
			}
		}
	}
	return out
}

func replicaRows(copies []memberResponse[client.Copy], owners int) [][]string {
	rows := [][]string{{"MEMBER", "ROLE", "VALUES", "VECTOR", "STATE", "HINTS FOR"}}
	for i, a := range copies {
		role := "owner"
		if i >= owners {
			role = "fallback"
		}
		if a.err != nil {
			rows = append(rows, []string{string(a.member.ID), role, memberFailureReason(a.err)})
			continue
		}
		var values []string
		for _, s := range a.answer.Siblings {
			values = append(values, valueText(s))
		}
		rows = append(rows, []string{
			string(a.member.ID), role, orDash(strings.Join(values, " | ")), a.answer.Vector,
			digest(a.answer.State), orDash(joinNodeIDs(a.answer.HintedFor)),
		})
	}
	return rows
}

// digest returns a short checksum of a record, to compare copies.
func digest(state []byte) string {
	if len(state) == 0 {
		return "-"
	}
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(state))
}

// describeAgreement tells whether the owners that answered have equal records.
func describeAgreement(copies []memberResponse[client.Copy], owners int) string {
	var states [][]byte
	for _, a := range copies[:min(owners, len(copies))] {
		if a.err == nil {
			states = append(states, a.answer.State)
		}
	}
	answered, differ := len(states), len(slices.CompactFunc(states, bytes.Equal)) > 1

	switch {
	case differ:
		return fmt.Sprintf(
			"the %d owners that answered differ: a read repairs them, and so does anti-entropy within seconds",
			answered)
	case answered == 0:
		return fmt.Sprintf("none of the %d owners answered", owners)
	case answered == 1 && owners > 1:
		return fmt.Sprintf("only one of %d owners answered: there is nothing to compare it with", owners)
	case answered < owners:
		return fmt.Sprintf("the %d of %d owners that answered agree", answered, owners)
	}
	return fmt.Sprintf("all %d owners agree", owners)
}

func replicasJSON(copies []memberResponse[client.Copy]) any {
	type copyJSON struct {
		Member    store.NodeID   `json:"member"`
		Owner     bool           `json:"owner"`
		Siblings  []siblingJSON  `json:"siblings"`
		Vector    string         `json:"vector"`
		State     []byte         `json:"state"`
		HintedFor []store.NodeID `json:"hinted_for"`
		Error     string         `json:"error,omitempty"`
	}

	out := []copyJSON{}
	for _, a := range copies {
		c := copyJSON{
			Member:    a.member.ID,
			Owner:     a.answer.Owner,
			Siblings:  siblingsJSON(a.answer.Siblings),
			Vector:    a.answer.Vector,
			State:     a.answer.State,
			HintedFor: append([]store.NodeID{}, a.answer.HintedFor...),
		}
		if a.err != nil {
			c.Error = a.err.Error()
		}
		out = append(out, c)
	}
	return out
}

// preferenceList returns the partition and the preference list of a key.
func preferenceList(l client.Layout, key string) (ring.Partition, []store.NodeID, error) {
	own, err := ring.New(ring.Options{Members: l.Members, Partitions: len(l.Partitions), Replicas: l.Replicas})
	if err != nil {
		return 0, nil, err
	}
	p := own.Partition(store.Key(key))
	return p, l.Partitions[p], nil
}
