package main

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/internal/plaintext"
	"cartwheel/store"
	"cartwheel/store/client"
)

// contextEncoding is how contexts are written on the command line.
var contextEncoding = base64.RawURLEncoding

func getCommand(g *globalFlags) *cobra.Command {
	var c consistencyFlags
	cmd := &cobra.Command{
		Use:   "get KEY...",
		Short: "Print the value of a key, or of several",
		Args:  cobra.ArbitraryArgs,
		Long: "Print the value of a key. If there are siblings, print each on its own line. Several keys are read at the\n" +
			"same time, independently, and printed as a table. The value of a single key goes to a file or pipe\n" +
			"byte for byte; everywhere else control characters are escaped.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return g.readAndPrintMany(cmd, c, args)
			}

			res, err := g.readAndPrint(cmd, c, args[0], func(res store.ReadResult) error {
				// The note comes first, because a value may not end its line.
				if len(res.Siblings) > 1 {
					fmt.Fprintf(cmd.ErrOrStderr(), "%d siblings: concurrent writes. 'cartwheelctl "+
						"siblings %s' shows them, a put with --merge replaces them\n",
						len(res.Siblings), plaintext.QuoteIfNeeded(args[0]))
				}

				live, end := client.Live(res.Siblings), ""
				if g.isTerminal || len(live) > 1 {
					end = "\n"
				}
				for _, s := range live {
					if _, err := fmt.Fprintf(g.rawStdout, "%s%s", s.Value, end); err != nil {
						return fmt.Errorf("print the value: %w", err)
					}
				}
				return nil
			})
			if err == nil && !slices.ContainsFunc(res.Siblings, func(s store.Sibling) bool {
				return !s.Tombstone
			}) {
				err = fmt.Errorf("%q has %w: it was never written, or was deleted", args[0], errNoValue)
			}
			return err
		},
	}
	c.registerRead(cmd)
	return cmd
}

// readAndPrintMany prints the values of several keys. A key that could not be read, or has no
// value, does not keep the others from being printed.
func (g *globalFlags) readAndPrintMany(cmd *cobra.Command, c consistencyFlags, keys []string) error {
	o, err := c.readOptions()
	switch {
	case err != nil:
		return err
	case len(keys) == 0:
		return fmt.Errorf("%w: want %s", errUsage, cmd.UseLine())
	case len(o.Floor) > 0:
		return fmt.Errorf("%w: --floor applies to one key, got %d", errUsage, len(keys))
	}

	var named []store.Key
	for _, k := range keys {
		named = append(named, store.Key(k))
	}

	return g.withClient(func(cl *client.Client) error {
		var errs []error
		rows := [][]string{{"KEY", "VALUE"}}
		for i, got := range cl.GetMany(cmd.Context(), named, o) {
			live := client.Live(got.Siblings)
			switch {
			case got.Err != nil:
				errs = append(errs, got.Err)
				continue
			case len(live) == 0:
				errs = append(errs, fmt.Errorf("%q has %w", keys[i], errNoValue))
			}
			if g.json {
				errs = append(errs,
					printJSON(cmd.OutOrStdout(), newKeyJSON(keys[i], got.Siblings, got.Context, got.Meta)))
			}
			for _, s := range live {
				rows = append(rows, []string{plaintext.QuoteIfNeeded(keys[i]), valueText(s)})
			}
		}

		if !g.json && len(rows) > 1 {
			errs = append(errs, printTable(cmd.OutOrStdout(), rows))
		}
		return errors.Join(errs...)
	})
}

func siblingsCommand(g *globalFlags) *cobra.Command {
	var c consistencyFlags
	cmd := &cobra.Command{
		Use:   "siblings KEY",
		Short: "Show all versions of a key, their context and who answered",
		Args:  requireArgs("KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			_, err := g.readAndPrint(cmd, c, args[0], func(res store.ReadResult) error {
				return showKeyState(cmd.OutOrStdout(), res.Siblings, res.Context, res.Meta)
			})
			return err
		},
	}
	c.registerRead(cmd)
	return cmd
}

// readAndPrint gets a key and prints it, as JSON or with f.
func (g *globalFlags) readAndPrint(
	cmd *cobra.Command, c consistencyFlags, key string, f func(store.ReadResult) error,
) (res store.ReadResult, err error) {
	o, err := c.readOptions()
	if err != nil {
		return store.ReadResult{}, err
	}

	err = g.withClient(func(cl *client.Client) error {
		if res, err = cl.Get(cmd.Context(), store.Key(key), o); err != nil {
			return err
		}
		if g.json {
			return printJSON(cmd.OutOrStdout(), newKeyJSON(key, res.Siblings, res.Context, res.Meta))
		}
		return f(res)
	})
	return res, err
}

// causalContextFlags are the flags that choose which versions a write supersedes.
type causalContextFlags struct {
	token string
	merge bool
}

func (p *causalContextFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&p.token, "context", "",
		"supersede the versions that this context covers; reads and writes print a context")
	cmd.Flags().BoolVar(&p.merge, "merge", false,
		"read the key first, and supersede all versions that the read returns")
}

// causalContext returns the context for the write.
func (p *causalContextFlags) causalContext(
	cmd *cobra.Command, c *client.Client, key store.Key, o store.WriteOptions,
) (store.Context, error) {
	switch {
	case p.merge && p.token != "":
		return nil, fmt.Errorf("%w: --context and --merge exclude each other", errUsage)
	case p.merge:
		res, err := c.Get(cmd.Context(), key, store.ReadOptions{Mode: o.Mode})
		return res.Context, err
	}
	token, err := contextEncoding.DecodeString(p.token)
	if err != nil {
		return nil, fmt.Errorf("%w: --context: %w", store.ErrBadContext, err)
	}
	return token, nil
}

func putCommand(g *globalFlags) *cobra.Command {
	var c consistencyFlags
	var p causalContextFlags
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "put KEY VALUE",
		Short: "Write a value",
		Args:  requireArgs("KEY", "VALUE"),
		Long: "Write a value. With --context it supersedes the versions that the context covers, with --merge all current ones.\n" +
			"Without either it supersedes nothing, and existing versions stay as siblings.\n" +
			"A key has up to 1 KiB, a value up to 1 MiB. The VALUE - is read from standard input.",
		RunE: func(cmd *cobra.Command, args []string) error {
			value := []byte(args[1])
			if args[1] == "-" {
				var err error
				// one byte more than allowed, so that the client refuses it
				most := int64(store.ValueSizeBytesMax + 1)
				if value, err = io.ReadAll(io.LimitReader(cmd.InOrStdin(), most)); err != nil {
					return fmt.Errorf("read the value: %w", err)
				}
			}
			return g.writeAndPrint(cmd, c, p, args[0], func(
				cl *client.Client, past store.Context, o store.WriteOptions,
			) (store.WriteResult, error) {
				o.TTL = ttl
				return cl.Put(cmd.Context(), store.Key(args[0]), value, past, o)
			})
		},
	}

	c.registerWrite(cmd)
	p.register(cmd)
	cmd.Flags().DurationVar(&ttl, "ttl", 0, "how long the value lives, such as 30m; 0: for ever")
	return cmd
}

func deleteCommand(g *globalFlags) *cobra.Command {
	var c consistencyFlags
	var p causalContextFlags
	cmd := &cobra.Command{
		Use:   "delete KEY",
		Short: "Delete the versions of a key that a context covers",
		Args:  requireArgs("KEY"),
		Long: "Delete the versions of a key that --context covers, or, with --merge, all current ones. Concurrent writes\n" +
			"survive the delete.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if p.token == "" && !p.merge {
				return fmt.Errorf("%w: a delete removes what has been seen: pass the --context that 'cartwheelctl siblings %s' prints, or --merge", errUsage, args[0])
			}
			return g.writeAndPrint(cmd, c, p, args[0], func(
				cl *client.Client, past store.Context, o store.WriteOptions,
			) (store.WriteResult, error) {
				return cl.Delete(cmd.Context(), store.Key(args[0]), past, o)
			})
		},
	}

	c.registerWrite(cmd)
	p.register(cmd)
	return cmd
}

func (g *globalFlags) writeAndPrint(
	cmd *cobra.Command,
	c consistencyFlags,
	p causalContextFlags,
	key string,
	f func(*client.Client, store.Context, store.WriteOptions) (store.WriteResult, error),
) error {
	o, err := c.writeOptions()
	if err != nil {
		return err
	}

	return g.withClient(func(cl *client.Client) error {
		token, err := p.causalContext(cmd, cl, store.Key(key), o)
		if err != nil {
			return err
		}
		res, err := f(cl, token, o)
		if err != nil {
			return err
		}
		if g.json {
			return printJSON(cmd.OutOrStdout(), newKeyJSON(key, res.Siblings, res.Context, res.Meta))
		}
		return showKeyState(cmd.OutOrStdout(), res.Siblings, res.Context, res.Meta)
	})
}

// showKeyState prints siblings, their context, and how the request was served.
func showKeyState(w io.Writer, siblings []store.Sibling, c store.Context, m store.Meta) error {
	if len(siblings) == 0 {
		fmt.Fprintln(w, "no versions")
	} else {
		rows := [][]string{{"VALUE", "WRITE"}}
		for _, s := range siblings {
			rows = append(rows, []string{valueText(s), s.WriteID.String()})
		}
		if err := printTable(w, rows); err != nil {
			return err
		}
	}

	fmt.Fprintf(w, "context %s\n\n%s\n", contextEncoding.EncodeToString(c), formatMeta(m))
	if len(m.Replies) == 0 {
		return nil
	}
	return printTable(w, replyRows(m))
}

func formatMeta(m store.Meta) string {
	parts := []string{
		fmt.Sprintf("partition %d, coordinated by %s in %v",
			m.Partition, m.Coordinator, m.Total.Round(time.Microsecond)),
		fmt.Sprintf("%d of n=%d answered, %d wanted", m.Owners+m.StandIns, m.N, m.Need),
	}
	if m.StandIns > 0 {
		parts = append(parts, fmt.Sprintf("%d of them fallback nodes", m.StandIns))
	}
	if m.Forwarded {
		parts = append(parts, "forwarded")
	}

	if m.Degraded {
		parts = append(parts, "degraded: too few owners took part")
	}
	if m.Hinted > 0 {
		parts = append(parts, fmt.Sprintf("%d hinted", m.Hinted))
	}
	if m.Repairs > 0 {
		parts = append(parts, fmt.Sprintf("%d repaired", m.Repairs))
	}
	return strings.Join(parts, ", ")
}

func replyRows(m store.Meta) [][]string {
	rows := [][]string{{"REPLICA", "STANDS FOR", "STATE", "TIME"}}
	for _, r := range m.Replies {
		rows = append(rows, []string{
			string(r.Node), orDash(string(r.For)), r.State.String(),
			r.RTT.Round(time.Microsecond).String(),
		})
	}
	return rows
}

// valueText returns a value on one line.
func valueText(s store.Sibling) string {
	switch {
	case s.Tombstone:
		return "(deleted)"
	case len(s.Value) > 200:
		return fmt.Sprintf("%s... (%d bytes)", valueText(store.Sibling{Value: s.Value[:200]}), len(s.Value))
	}
	return plaintext.QuoteIfNeeded(string(s.Value))
}

// isServerError reports whether an error came from a node, and not from a failed connection.
func isServerError(err error) bool {
	return !errors.Is(err, store.ErrDown) && !client.IsUnreachable(err)
}
