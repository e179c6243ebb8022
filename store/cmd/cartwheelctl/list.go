package main

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"cartwheel/internal/plaintext"
	"cartwheel/store"
	"cartwheel/store/client"
)

func listCommand(g *globalFlags) *cobra.Command {
	var after string
	var limit int
	cmd := &cobra.Command{
		Use:   "list [PREFIX]",
		Short: "List the keys that begin with a prefix, or all",
		Args:  cobra.ArbitraryArgs,
		Long: "List the keys that begin with a prefix, or all, in the order of their bytes. Deleted keys are left out.\n" +
			"If too few owners of a part of the keys answer, the command fails, and does not leave them out.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 || limit < 0 {
				return fmt.Errorf("%w: want %s, with a --limit of 0 or more", errUsage, cmd.UseLine())
			}
			prefix := store.Key("")
			if len(args) == 1 {
				prefix = store.Key(args[0])
			}
			return g.withClient(func(c *client.Client) error {
				return g.printKeys(cmd, c, prefix, store.Key(after), limit)
			})
		},
	}

	cmd.Flags().StringVar(&after, "after", "", "only keys after this one")
	cmd.Flags().IntVar(&limit, "limit", 0, "most keys to list; 0: all")
	return cmd
}

// printKeys prints keys, page by page.
func (g *globalFlags) printKeys(cmd *cobra.Command, c *client.Client, prefix, after store.Key, limit int) error {
	for left := limit; ; {
		size := store.PageKeysMax
		if limit > 0 {
			size = min(left, size)
		}

		page, err := c.List(cmd.Context(), prefix, after, size)
		if err != nil {
			return err
		}

		for _, key := range page.Keys {
			if err := g.printKey(cmd, key); err != nil {
				return err
			}
		}

		left -= len(page.Keys)
		switch after = page.Next; {
		case after == "":
			return nil
		case limit > 0 && left == 0:
			fmt.Fprintf(cmd.ErrOrStderr(), "there may be more: --after %s\n", plaintext.QuoteIfNeeded(string(after)))
			return nil
		}
	}
}

func (g *globalFlags) printKey(cmd *cobra.Command, key store.Key) error {
	if g.json {
		return json.NewEncoder(cmd.OutOrStdout()).Encode(listedKeyJSON{string(key), []byte(key)})
	}
	_, err := fmt.Fprintln(cmd.OutOrStdout(), plaintext.QuoteIfNeeded(string(key)))
	return err
}

// A listedKeyJSON has a key as text, and its exact bytes in base64.
type listedKeyJSON struct {
	Key   string `json:"key"`
	Bytes []byte `json:"bytes"`
}
