package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"cartwheel/store"
	"cartwheel/store/client"
)

// placeMemberCommand completes a command that stages the zone, capacity and address of a node. Its
// last argument is that node, and an earlier one is the member that the node replaces.
func placeMemberCommand(g *globalFlags, w client.Wish, cmd *cobra.Command) *cobra.Command {
	zone := cmd.Flags().String("zone", "",
		"name of nodes that may fail together, such as a rack (default: no change, or the zone of the replaced node)")
	cmd.Flags().IntVar(&w.Capacity, "capacity", 0,
		"share of the data relative to other nodes (default: no change, or 1)")

	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		w.Node, w.Address, err = parseMember(args[len(args)-1])
		if w.Capacity < 0 {
			err = errors.Join(err, fmt.Errorf("%w: --capacity is %d, want 1 or more", errUsage, w.Capacity))
		}
		if err != nil {
			return err
		}

		if len(args) > 1 {
			w.Node, w.Other = store.NodeID(args[0]), w.Node
		}
		if cmd.Flags().Changed("zone") {
			w.Zone = zone
		}
		return g.stageChange(cmd, w)
	}
	return cmd
}

// parseMember parses "id" or "id=host:port".
func parseMember(text string) (id store.NodeID, address string, err error) {
	name, address, given := strings.Cut(text, "=")
	if name == "" || given && !strings.Contains(address, ":") {
		return "", "", fmt.Errorf("%w: %q is not of the form id or id=host:port", errUsage, text)
	}
	return store.NodeID(name), address, nil
}

func joinCommand(g *globalFlags) *cobra.Command {
	return placeMemberCommand(g, client.Wish{Kind: client.WishJoin}, &cobra.Command{
		Use:   "join ID[=HOST:PORT]",
		Short: "Plan that a node becomes a member",
		Long: "Plan that a node becomes a member. Start the node with --join first. You may leave out the address once 'members' shows\n" +
			"the node. 'plan' shows what would move, and 'commit' starts the change.",
		Args: requireArgs("ID[=HOST:PORT]"),
	})
}

func leaveCommand(g *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "leave ID",
		Short: "Plan that a member leaves; it serves until other nodes have all its data",
		Args:  requireArgs("ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.stageChange(cmd, client.Wish{Kind: client.WishLeave, Node: store.NodeID(args[0])})
		},
	}
}

func replaceCommand(g *globalFlags) *cobra.Command {
	return placeMemberCommand(g, client.Wish{Kind: client.WishReplace}, &cobra.Command{
		Use:   "replace ID ID[=HOST:PORT]",
		Short: "Plan that a new node takes a member's place, zone and capacity",
		Long: "Plan that a new node takes a member's place. If the member is dead, the change waits until you also\n" +
			"'force-remove' the member and 'commit' that.",
		Args: requireArgs("ID", "ID[=HOST:PORT]"),
	})
}

func setMemberCommand(g *globalFlags) *cobra.Command {
	return placeMemberCommand(g, client.Wish{Kind: client.WishSet}, &cobra.Command{
		Use:   "set ID[=HOST:PORT]",
		Short: "Plan that a member gets another zone, capacity or address",
		Long:  "Plan that a member gets another zone, capacity or address. For sets of strings see 'cartwheelctl sets'.",
		Args:  requireArgs("ID[=HOST:PORT]"),
	})
}

func forceRemoveCommand(g *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "force-remove ID",
		Short: "Plan to remove a member that will not come back; writes that only it has are lost",
		Long: "Plan to remove a member that will not come back, without waiting for it. Writes that only it has are lost. If it still\n" +
			"runs, the other nodes ignore it. Commit this by itself; it is possible while another change is pending.",
		Args: requireArgs("ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.stageChange(cmd, client.Wish{Kind: client.WishForceRemove, Node: store.NodeID(args[0])})
		},
	}
}

// stageChange adds a membership change to the plan and prints the result.
func (g *globalFlags) stageChange(cmd *cobra.Command, w client.Wish) error {
	return g.withAdmin(cmd.Context(), func(ctx context.Context, a *client.Admin) error {
		p, err := a.Stage(ctx, w)
		if errors.Is(err, store.ErrInvalid) {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
		if err != nil {
			return err
		}
		return g.showPlan(cmd, p, false)
	})
}

// showStagedPlan prints the plan that is staged on the node.
func (g *globalFlags) showStagedPlan(cmd *cobra.Command, moves bool) error {
	return g.withAdmin(cmd.Context(), func(ctx context.Context, a *client.Admin) error {
		p, err := a.Plan(ctx)
		if err != nil {
			return err
		}
		if len(p.Wishes) == 0 {
			p.Number = 0
			fmt.Fprintln(cmd.ErrOrStderr(),
				"nothing is planned on "+g.servers[0]+"; 'cartwheelctl join --help' explains how to stage a change")
		}
		return g.showPlan(cmd, p, moves)
	})
}

func commitCommand(g *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "commit VERSION",
		Short: "Make the plan the next version of the layout",
		Long: "Make the plan the next version of the layout. VERSION is the number that 'plan' shows. If the layout has changed since,\n" +
			"the command fails. The cluster serves requests meanwhile; 'members' and 'transfers' show the progress.",
		Args: requireArgs("VERSION"),
		RunE: func(cmd *cobra.Command, args []string) error {
			number, err := parseLayoutVersion(args[0])
			if err != nil {
				return err
			}

			return g.withAdmin(cmd.Context(), func(ctx context.Context, a *client.Admin) error {
				v, err := a.Commit(ctx, number)
				if err != nil {
					return err
				}
				return g.printLine(cmd, map[string]any{"version": v.Number, "id": formatRingDigest(v.ID)},
					"version %d is committed; 'members' shows its progress", v.Number)
			})
		},
	}
}

func abortCommand(g *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "abort [VERSION]",
		Short: "Delete the plan, or undo the pending change",
		Long: "Delete the plan. If there is none, undo the pending change by another version with the old owners.\n" +
			"VERSION is one more than the newest that 'members' shows.",
		Args: optionalArg("VERSION"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var number uint64
			if len(args) > 0 {
				var err error
				if number, err = parseLayoutVersion(args[0]); err != nil {
					return err
				}
			}

			return g.withAdmin(cmd.Context(), func(ctx context.Context, a *client.Admin) error {
				back, err := a.Abort(ctx, number)
				if number == 0 && errors.Is(err, store.ErrInvalid) {
					return g.explainNothingToAbort(ctx, a, err)
				}
				if err != nil {
					return err
				}
				text := "the plan was discarded"
				if back > 0 {
					text = fmt.Sprintf("version %d reverts the change; 'members' shows its progress", back)
				}
				return g.printLine(cmd, map[string]any{"version": back}, "%s", text)
			})
		},
	}
}

// explainNothingToAbort explains why an abort without a version found no plan.
func (g *globalFlags) explainNothingToAbort(ctx context.Context, a *client.Admin, err error) error {
	m, merr := a.Members(ctx)
	switch {
	case merr != nil || len(m.Live) == 0:
		return errors.Join(err, merr)
	case len(m.Live) == 1:
		return fmt.Errorf("nothing is planned on %s and no change is pending: there is nothing to abort", g.servers[0])
	}
	return fmt.Errorf("nothing is planned on %s; to revert the pending change, run 'abort %d'",
		g.servers[0], m.Live[len(m.Live)-1].Number+1)
}

func parseLayoutVersion(text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%w: %q is no version: want the number that 'plan' shows", errUsage, text)
	}
	return n, nil
}
