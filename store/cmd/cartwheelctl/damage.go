package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"cartwheel/store"
	"cartwheel/store/client"
)

// printDamage prints the damage that may need an operator, with the commands that resolve it.
func printDamage(w io.Writer, answers []statusResponse) error {
	var text strings.Builder
	quarantined := map[store.Key][]store.NodeID{}
	for _, a := range answers {
		for _, key := range a.status.Quarantined {
			quarantined[key] = append(quarantined[key], a.member.ID)
		}
		if a.status.Fenced || a.status.Unconfirmed {
			text.WriteString(describeFence(a.member.ID, a.status))
			continue
		}
		for _, dir := range a.status.DamagedDirs {
			fmt.Fprintf(&text, "%s keeps %s, which may have the only copy of some writes: "+
				"see 'cartwheelctl salvage --help'\n", a.member.ID, dir)
		}
	}

	for _, key := range slices.Sorted(maps.Keys(quarantined)) {
		outlook := "if no other owner restores it,"
		if len(quarantined[key]) > 1 {
			outlook = "they cannot restore each other:"
		}
		fmt.Fprintf(&text, "key %q is quarantined on %s; %s see 'cartwheelctl accept-loss --help'\n",
			key, joinNodeIDs(quarantined[key]), outlook)
	}

	_, err := io.WriteString(w, text.String())
	return err
}

// describeFence says why a member serves nothing, and what an operator can do about it.
func describeFence(id store.NodeID, s client.Status) string {
	advice := "Decide about its data:"
	if s.Unconfirmed {
		advice = "To restore a whole cluster, see --new-cluster in 'cartwheeld --help'. " +
			"If no intact member is left, decide about its data:"
	}
	return fmt.Sprintf("%[1]s serves nothing, because %[2]s.\n%[3]s\n"+
		"  cartwheelctl keep-data %[1]s      # deleted values may return\n"+
		"  cartwheelctl discard-data %[1]s   # writes that only %[1]s had are lost\n", id, s.Fault, advice)
}

func salvageCommand(g *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "salvage MEMBER DIRECTORY",
		Short: "Merge the readable records of a damaged directory into the cluster",
		Args:  requireArgs("a member", "a directory"),
		Long: "Make a member merge all readable records of a damaged directory that 'status' names.\n" +
			"Newer values stay, missing ones come back, and anti-entropy copies them to the other owners.\n" +
			"Deleted values come back, too, if their tombstones are gone.\n\n" +
			"The member deletes the directory if it could read all of it. Otherwise the damaged blocks\n" +
			"may hold the only copy of some writes: check your data before you delete it.\n" +
			"A large directory needs a long --timeout.",
		Example: "  cartwheelctl salvage n1 data.damaged --timeout 1h",
		RunE: func(cmd *cobra.Command, args []string) error {
			type salvageJSON struct {
				Read    int  `json:"read"`
				Changed int  `json:"changed"`
				Kept    bool `json:"kept"` // the directory has unreadable parts
			}

			s, err := queryNamedMember(cmd.Context(), g, args[0], func(
				ctx context.Context, a *client.Admin,
			) (s salvageJSON, err error) {
				if s.Read, s.Changed, err = a.Salvage(ctx, args[1]); err != nil {
					return s, err
				}
				status, err := a.Status(ctx)
				if err != nil {
					return s, fmt.Errorf("%w: the records are merged, but the directory may remain: %w", errPartlyDone, err)
				}
				s.Kept = slices.Contains(status.DamagedDirs, args[1])
				return s, nil
			})
			if err != nil {
				return err
			}

			dir := "deleted"
			if s.Kept {
				dir = "kept: parts of it cannot be read"
			}

			return g.printResult(cmd, s, [][]string{
				{"READ", "CHANGED", "DIRECTORY"}, {fmt.Sprint(s.Read), fmt.Sprint(s.Changed), dir},
			})
		},
	}
}

func keepDataCommand(g *globalFlags) *cobra.Command {
	return unfenceCommand(g, (*client.Admin).KeepFencedData, "kept", &cobra.Command{
		Use:   "keep-data MEMBER",
		Short: "Keep the fenced data of a member, although deleted values may return",
		Long: "Make a member that 'status' shows as fenced or unconfirmed serve the data on its disk.\n" +
			"No write is lost, but values that were deleted since its backup or snapshot may return.",
	})
}

func discardDataCommand(g *globalFlags) *cobra.Command {
	return unfenceCommand(g, (*client.Admin).DiscardFencedData, "discarded", &cobra.Command{
		Use:   "discard-data MEMBER",
		Short: "Discard the fenced data of a member, although it may have the only copy of some writes",
		Long: "Make a member that 'status' shows as fenced or unconfirmed continue with what the other owners have.\n" +
			"No deleted value returns, but writes that only its disk had are lost.\n" +
			"The files stay in data.discarded and hints.discarded, in its data directory, until you delete them.",
	})
}

// unfenceCommand completes a command that decides about fenced data.
func unfenceCommand(
	g *globalFlags, decide func(*client.Admin, context.Context) error, done string, cmd *cobra.Command,
) *cobra.Command {
	cmd.Args, cmd.Example = requireArgs("a member"), "  cartwheelctl "+cmd.Name()+" n1"
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		query := func(ctx context.Context, a *client.Admin) (any, error) { return nil, decide(a, ctx) }
		if _, err := queryNamedMember(cmd.Context(), g, args[0], query); err != nil {
			return err
		}
		return g.printLine(cmd, map[string]string{done: args[0]}, "%s has %s its fenced data", args[0], done)
	}
	return cmd
}

func acceptLossCommand(g *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "accept-loss KEY",
		Short: "End the quarantine of a damaged key that its owners cannot restore",
		Args:  requireArgs("a key"),
		Long: "End the quarantine of a key on every member. Use it if the key is damaged on several owners,\n" +
			"or on the only owner that had it: 'status' then keeps showing it.\n\n" +
			"The key continues with the copies of the other owners and the writes since the damage, so it\n" +
			"may have an older value, or none. Writes that only the damaged copies had are lost.\n\n" +
			"If KEY itself is not quarantined, it is read as 'status' shows keys, with escapes.",
		Example: "  cartwheelctl accept-loss cart:1\n" + `  cartwheelctl accept-loss '"id\x00\x01"'`,
		RunE: func(cmd *cobra.Command, args []string) error {
			var key store.Key
			for _, key = range literalAndUnquotedKeys(args[0]) {
				if found, err := acceptLoss(cmd, g, key); found || err != nil {
					return err
				}
			}
			return fmt.Errorf("no member has quarantined %q", key)
		},
	}
}

// literalAndUnquotedKeys returns the keys that an argument may mean: itself, and then the key that
// [printDamage] shows like this. A shell may have removed the quotes.
func literalAndUnquotedKeys(arg string) []store.Key {
	text, err := strconv.Unquote(`"` + arg + `"`)
	if strings.HasPrefix(arg, `"`) {
		text, err = strconv.Unquote(arg)
	}
	switch {
	case err != nil || text == arg || text == "":
		return []store.Key{store.Key(arg)}
	case len(arg) > store.KeySizeBytesMax: // its escapes make it too long
		return []store.Key{store.Key(text)}
	}
	return []store.Key{store.Key(arg), store.Key(text)}
}

// acceptLoss ends a key's quarantine on all members. It reports whether any had one.
func acceptLoss(cmd *cobra.Command, g *globalFlags, key store.Key) (found bool, err error) {
	answers, _, err := queryAllMembers(cmd.Context(), g, func(ctx context.Context, a *client.Admin) (bool, error) {
		return a.AcceptLoss(ctx, key)
	})
	if err != nil {
		return false, err
	}

	var released []store.NodeID
	for _, a := range answers {
		if a.answer {
			released = append(released, a.member.ID)
		}
	}

	err = markPartlyDone(joinMemberErrors(answers), answers)
	if len(released) == 0 {
		return false, err
	}
	return true, errors.Join(err, g.printResult(cmd, map[string]any{"released": released},
		[][]string{{fmt.Sprintf("ended the quarantine of %q on %s", key, joinNodeIDs(released))}}))
}
