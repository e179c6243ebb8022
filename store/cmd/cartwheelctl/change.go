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

// A placementFlags has the flags that describe a node.
type placementFlags struct {
	zone     string
	capacity int
}

func (r *placementFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&r.zone, "zone", "",
		"name of nodes that may fail together, such as a rack (default: no change, or the zone of the replaced node)")
	cmd.Flags().IntVar(&r.capacity, "capacity", 0,
		"share of the data relative to other nodes (default: no change, or 1)")
}

// apply sets the zone and capacity from the flags in a membership change.
func (r *placementFlags) apply(cmd *cobra.Command, w client.Wish) client.Wish {
	if w.Capacity = r.capacity; cmd.Flags().Changed("zone") {
		w.Zone = &r.zone
	}
	return w
}

// validate refuses a capacity below 0. 0 means no change.
func (r *placementFlags) validate() error {
	if r.capacity < 0 {
		return fmt.Errorf("%w: --capacity is %d, want 1 or more", errUsage, r.capacity)
	}
	return nil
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
	var r placementFlags
	cmd := &cobra.Command{
		Use:   "join ID[=HOST:PORT]",
		Short: "Plan that a node becomes a member",
		Long: "Plan that a node becomes a member. Start the node with --join first. You may leave out the address once 'members' shows\n" +
			"the node. 'plan' shows what would move, and 'commit' starts the change.",
		Args: requireArgs("ID[=HOST:PORT]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, address, err := parseMember(args[0])
			if err = errors.Join(err, r.validate()); err != nil {
				return err
			}
			return g.stageChange(cmd, r.apply(cmd, client.Wish{Kind: client.WishJoin, Node: id, Address: address}))
		},
	}
	r.register(cmd)
	return cmd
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
	var r placementFlags
	cmd := &cobra.Command{
		Use:   "replace ID ID[=HOST:PORT]",
		Short: "Plan that a new node takes a member's place, zone and capacity",
		Long: "Plan that a new node takes a member's place. If the member is dead, the change waits until you also\n" +
			"'force-remove' the member and 'commit' that.",
		Args: requireArgs("ID", "ID[=HOST:PORT]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, address, err := parseMember(args[1])
			if err = errors.Join(err, r.validate()); err != nil {
				return err
			}
			return g.stageChange(cmd, r.apply(cmd, client.Wish{
				Kind: client.WishReplace,
				Node: store.NodeID(args[0]), Other: id, Address: address,
			}))
		},
	}
	r.register(cmd)
	return cmd
}

func setMemberCommand(g *globalFlags) *cobra.Command {
	var r placementFlags
	cmd := &cobra.Command{
		Use:   "set ID[=HOST:PORT]",
		Short: "Plan that a member gets another zone, capacity or address",
		Long:  "Plan that a member gets another zone, capacity or address. For sets of strings see 'cartwheelctl sets'.",
		Args:  requireArgs("ID[=HOST:PORT]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, address, err := parseMember(args[0])
			if err = errors.Join(err, r.validate()); err != nil {
				return err
			}
			return g.stageChange(cmd, r.apply(cmd, client.Wish{Kind: client.WishSet, Node: id, Address: address}))
		},
	}
	r.register(cmd)
	return cmd
}

func forceRemoveCommand(g *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "force-remove ID",
		Short: "Plan to remove a member that will not come back; writes that only it has are lost",
		Long: "Plan to remove a member that will not come back, without waiting for it. Writes that only it has are lost. If it still\n" +
			"runs, the other nodes ignore it. Commit this by itself; it is possible while another change is pending.",
		Args: requireArgs("ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.stageChange(cmd, client.Wish{
				Kind: client.WishForceRemove,
				Node: store.NodeID(args[0]),
			})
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
				if g.json {
					return printJSON(cmd.OutOrStdout(), map[string]any{
						"version": v.Number,
						"id":      formatRingDigest(v.ID),
					})
				}
				fmt.Fprintf(cmd.OutOrStdout(), "version %d is committed; 'members' shows its progress\n", v.Number)
				return nil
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
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 {
				return fmt.Errorf("%w: abort takes one VERSION or none, got %d arguments", errUsage, len(args))
			}
			return nil
		},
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
				if g.json {
					return printJSON(cmd.OutOrStdout(), map[string]any{"version": back})
				}
				text := "the plan was discarded"
				if back > 0 {
					text = fmt.Sprintf("version %d reverts the change; 'members' shows its progress", back)
				}
				fmt.Fprintln(cmd.OutOrStdout(), text)
				return nil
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
