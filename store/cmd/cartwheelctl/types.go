package main

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"cartwheel/store"
	"cartwheel/store/client"
)

// Commands for CRDTs (package crdt). Their names are plurals, because the command 'set' changes a
// member.

func cartsCommand(g *globalFlags) *cobra.Command {
	return dataTypeCommand("carts", "Show and change carts: items with quantities",
		g.changeValueCommand("add KEY ITEM[=QUANTITY]...", "Add items to a cart", 2, func(
			cmd *cobra.Command, c *client.Client, key store.Key, args []string,
		) error {
			return addCartItems(cmd.Context(), c.Cart(key), args)
		}), g.changeValueCommand("remove KEY ITEM...", "Remove items from a cart, whatever their quantities",
			2, func(cmd *cobra.Command, c *client.Client, key store.Key, args []string) error {
				return c.Cart(key).RemoveItems(cmd.Context(), args...)
			}), g.showValueCommand("Show the items of a cart", func(
			cmd *cobra.Command, c *client.Client, key store.Key,
		) (any, [][]string, error) {
			items, err := c.Cart(key).Items(cmd.Context())
			rows := [][]string{{"ITEM", "QUANTITY"}}
			for _, item := range slices.Sorted(maps.Keys(items)) {
				rows = append(rows, []string{item, strconv.Itoa(items[item])})
			}
			return items, rows, err
		}))
}

// addCartItems adds arguments of the form ITEM[=QUANTITY] to a cart, one write for each.
func addCartItems(ctx context.Context, cart *client.Cart, args []string) error {
	items, quantities := slices.Clone(args), slices.Repeat([]int{1}, len(args))
	for i, arg := range args {
		if item, quantity, found := strings.CutLast(arg, "="); found {
			n, err := strconv.Atoi(quantity)
			if err != nil {
				return fmt.Errorf("%w: %q is not of the form ITEM=QUANTITY", errUsage, arg)
			}
			items[i], quantities[i] = item, n
		}
	}

	for i, item := range items {
		switch err := cart.Add(ctx, item, quantities[i]); {
		case err != nil && i > 0:
			return fmt.Errorf("%w: added %q, but stopped at %s: %w", errPartlyDone, items[:i], item, err)
		case err != nil:
			return fmt.Errorf("%s: %w", item, err)
		}
	}
	return nil
}

func setsCommand(g *globalFlags) *cobra.Command {
	return dataTypeCommand("sets",
		"Show and change sets of strings", g.changeValueCommand("add KEY ELEMENT...", "Add elements to a set", 2, func(
			cmd *cobra.Command, c *client.Client, key store.Key, args []string,
		) error {
			return c.Set(key).Add(cmd.Context(), args...)
		}), g.changeValueCommand("remove KEY ELEMENT...", "Remove elements from a set", 2, func(
			cmd *cobra.Command, c *client.Client, key store.Key, args []string,
		) error {
			return c.Set(key).Remove(cmd.Context(), args...)
		}), g.showValueCommand("Show the elements of a set", func(
			cmd *cobra.Command, c *client.Client, key store.Key,
		) (any, [][]string, error) {
			elements, err := c.Set(key).Elements(cmd.Context())
			rows := [][]string{{"ELEMENT"}}
			for _, e := range elements {
				rows = append(rows, []string{e})
			}
			return append([]string{}, elements...), rows, err
		}))
}

func countersCommand(g *globalFlags) *cobra.Command {
	add := func(use, short string, sign int64) *cobra.Command {
		return g.changeValueCommand(use, short, 1, func(
			cmd *cobra.Command, c *client.Client, key store.Key, args []string,
		) error {
			amount := int64(1)
			if len(args) > 0 {
				var err error
				if amount, err = strconv.ParseInt(args[0], 10, 64); err != nil || len(args) > 1 {
					return fmt.Errorf("%w: %q is not one whole number", errUsage, strings.Join(args, " "))
				}
			}
			if sign < 0 && amount == math.MinInt64 {
				return fmt.Errorf("subtract %d: %w", amount, client.ErrOverflow)
			}
			return c.Counter(key).Add(cmd.Context(), sign*amount)
		})
	}
	return dataTypeCommand("counters", "Show and change counters", add("add KEY [N]", "Add N to a counter, or 1", 1),
		add("subtract KEY [N]", "Subtract N from a counter, or 1", -1),
		g.showValueCommand("Show the value of a counter", func(
			cmd *cobra.Command, c *client.Client, key store.Key,
		) (any, [][]string, error) {
			n, err := c.Counter(key).Value(cmd.Context())
			return n, [][]string{{strconv.FormatInt(n, 10)}}, err
		}))
}

func dataTypeCommand(name, short string, actions ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use:   name,
		Short: short,
		Long:  short + ".\nChanges that are made at the same time are merged, and none is lost.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("%w: %s has no command %q", errUsage, name, args[0])
			}
			return cmd.Help()
		},
		Args: cobra.ArbitraryArgs,
	}
	cmd.AddCommand(actions...)
	return cmd
}

// changeValueCommand returns a command that changes the value of a key. args are those after the
// key.
func (g *globalFlags) changeValueCommand(
	use, short string, least int, change func(cmd *cobra.Command, c *client.Client, key store.Key, args []string) error,
) *cobra.Command {
	return &cobra.Command{
		Use:   use,
		Short: short,
		Args:  cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) < least {
				return fmt.Errorf("%w: want %s", errUsage, cmd.UseLine())
			}
			return g.withClient(func(c *client.Client) error {
				return change(cmd, c, store.Key(args[0]), args[1:])
			})
		},
	}
}

// showValueCommand returns a command that prints the value of a key, as JSON or as rows.
func (g *globalFlags) showValueCommand(
	short string, read func(*cobra.Command, *client.Client, store.Key) (value any, rows [][]string, err error),
) *cobra.Command {
	return &cobra.Command{
		Use:   "show KEY",
		Short: short,
		Args:  requireArgs("KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.withClient(func(c *client.Client) error {
				value, rows, err := read(cmd, c, store.Key(args[0]))
				switch {
				case err != nil:
					return err
				case g.json:
					return printJSON(cmd.OutOrStdout(), value)
				}
				return printTable(cmd.OutOrStdout(), rows)
			})
		},
	}
}
