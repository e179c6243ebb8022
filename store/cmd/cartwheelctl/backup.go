package main

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/ring"
)

// A backupResultJSON is the result of a backup or restore on one member.
type backupResultJSON struct {
	Member store.NodeID `json:"member"`
	// on the member's machine; a file if it is one partition
	Dir   string `json:"dir,omitempty"`
	Bytes int64  `json:"bytes,omitempty"`
	Keys  int    `json:"keys,omitempty"` // only for one partition
	// keys with damaged records; only for one partition
	LeftOut int `json:"left_out,omitempty"`
	// keys that a restore has changed
	Changed int    `json:"changed,omitempty"`
	Error   string `json:"error,omitempty"`
}

// backupTimeout replaces the default of --timeout for a copy, in which a member reads all its
// files. Keepalive still ends the wait for a member that has stopped answering.
const backupTimeout = time.Hour

func backupCommand(g *globalFlags) *cobra.Command {
	partition := -1
	cmd := &cobra.Command{
		Use:   "backup NAME",
		Short: "Back up every member, or one partition, while the cluster serves",
		Args:  requireArgs("a name"),
		Long: "Make every member copy all its data to backups/NAME in its data directory, while it serves.\n" +
			"The copies show slightly different moments. 'cartwheeld --restore DIR' starts a node from one of them.\n" +
			"Anti-entropy then brings the writes that the backup lacks. " +
			"The command fails if a copy is missing or incomplete.\n" +
			"Each member reads its copy for the checksums, so --timeout defaults to an hour.\n\n" +
			"With --partition, only the owners of that partition copy it, each to a file in backups/NAME. 'restore' reads these files.",
		Example: "  cartwheelctl backup monday\n  cartwheelctl backup monday --partition 7",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			var id uint64
			if !cmd.Flags().Changed("partition") {
				if id, err = g.newBackupID(cmd.Context(), args[0]); err != nil {
					return err
				}
				if !cmd.Flags().Changed("timeout") {
					g.timeout = backupTimeout
				}
			}

			backups, err := g.runBackupOrRestore(cmd, partition, func(
				ctx context.Context, a *client.Admin,
			) (backupResultJSON, error) {
				return backUpMember(ctx, a, args[0], id, partition)
			})
			if backups == nil {
				return err
			}

			rows := [][]string{{"MEMBER", "BYTES", "DIRECTORY"}}
			if partition >= 0 {
				rows = [][]string{{"MEMBER", "BYTES", "FILE", "KEYS", "DAMAGED"}}
			}

			for _, b := range backups {
				row := []string{string(b.Member), strconv.FormatInt(b.Bytes, 10), orDash(b.Dir)}
				if b.Dir == "" {
					row = []string{string(b.Member), "-", "none: it failed"}
				} else if partition >= 0 {
					row = append(row, strconv.Itoa(b.Keys), strconv.Itoa(b.LeftOut))
				}
				rows = append(rows, row)
			}
			return errors.Join(err, g.printResult(cmd, backups, rows))
		},
	}
	addPartitionFlag(cmd, &partition)
	return cmd
}

// newBackupID returns the id for the copies of a backup. It refuses a name that is in use, which
// would leave copies from different times under one name.
func (g *globalFlags) newBackupID(ctx context.Context, name string) (uint64, error) {
	var random [8]byte
	_, _ = rand.Read(random[:]) // it never fails
	id := binary.BigEndian.Uint64(random[:])

	answers, err := queryAllStatuses(ctx, g)
	for _, a := range answers {
		if slices.Contains(a.status.Backups, name) {
			return 0, fmt.Errorf("%s has a backup %q already: choose another name", a.member.ID, name)
		}
		if a.err == nil && !a.status.StoresBackupIDs {
			id = 0 // during an upgrade, because the copies must agree
		}
	}
	return id, err
}

// backUpMember copies all data of a member, or one partition if that is not negative. It returns an
// incomplete copy together with an error.
func backUpMember(
	ctx context.Context, a *client.Admin, name string, id uint64, partition int,
) (b backupResultJSON, err error) {
	status, err := a.Status(ctx)
	if err != nil {
		return b, err
	}

	if partition < 0 {
		b.Dir, b.Bytes, err = a.BackupWithID(ctx, name, id)
	} else {
		var f client.Archive
		f, err = a.Archive(ctx, name, ring.Partition(partition))
		b = backupResultJSON{Dir: f.File, Bytes: f.SizeBytes, Keys: f.Keys, LeftOut: f.LeftOut}
	}

	switch {
	case err != nil:
		return b, err
	case b.LeftOut > 0:
		return b, fmt.Errorf("the copy lacks %d keys, whose records are damaged", b.LeftOut)
	case status.Damage != "":
		return b, fmt.Errorf("the copy is incomplete, because the member is restoring: %s", status.Damage)
	}
	return b, nil
}

func restoreCommand(g *globalFlags) *cobra.Command {
	partition := -1
	cmd := &cobra.Command{
		Use:   "restore NAME --partition P",
		Short: "Merge a backup of one partition into the data of its owners",
		Args:  requireArgs("a name"),
		Long: "Make each owner of a partition merge the file that 'backup NAME --partition P' has written to its data directory.\n" +
			"Newer values stay, missing ones come back, and anti-entropy copies them to the other owners. You may copy the files to\n" +
			"backups/NAME in the data directory of another machine or cluster, if that has the same number of partitions.\n" +
			"Deleted values come back, too, if their tombstones are gone.",
		Example: "  cartwheelctl restore monday --partition 7",
		RunE: func(cmd *cobra.Command, args []string) error {
			if partition < 0 {
				return fmt.Errorf(
					"%w: restore needs --partition; a whole backup is restored by 'cartwheeld --restore DIR'", errUsage)
			}

			restored, err := g.runBackupOrRestore(cmd, partition, func(
				ctx context.Context, a *client.Admin,
			) (b backupResultJSON, err error) {
				b.Keys, b.Changed, err = a.Restore(ctx, args[0], ring.Partition(partition))
				return b, err
			})
			if restored == nil {
				return err
			}

			rows := [][]string{{"MEMBER", "KEYS", "CHANGED", "TROUBLE"}}
			for _, b := range restored {
				row := []string{string(b.Member), strconv.Itoa(b.Keys), strconv.Itoa(b.Changed), "-"}
				if b.Error != "" {
					row = []string{string(b.Member), "-", "-", b.Error}
				}
				rows = append(rows, row)
				if b.Error == "" {
					err = nil // one owner is enough: the others get the data from it
				}
			}
			return errors.Join(err, g.printResult(cmd, restored, rows))
		},
	}
	addPartitionFlag(cmd, &partition)
	return cmd
}

func addPartitionFlag(cmd *cobra.Command, partition *int) {
	cmd.Flags().IntVar(partition, "partition", -1, "number of a partition, as 'cartwheelctl ring KEY' shows it")
}

// runBackupOrRestore asks all members, or the owners of a partition, and joins their errors.
func (g *globalFlags) runBackupOrRestore(
	cmd *cobra.Command, partition int, query func(context.Context, *client.Admin) (backupResultJSON, error),
) (out []backupResultJSON, err error) {
	if cmd.Flags().Changed("partition") && (partition < 0 || partition >= ring.PartitionsMax) {
		return nil, fmt.Errorf("%w: --partition is %d, want a number from 0", errUsage, partition)
	}

	answers, _, err := queryAllMembers(cmd.Context(), g, query)
	if err != nil {
		return nil, err
	}

	var failed []error
	for _, a := range answers {
		if errors.Is(a.err, store.ErrNotOwner) {
			continue
		}
		a.answer.Member = a.member.ID
		if a.err != nil {
			a.answer.Error = a.err.Error()
			failed = append(failed, fmt.Errorf("%s: %w", a.member.ID, a.err))
		}
		out = append(out, a.answer)
	}
	return out, markPartlyDone(errors.Join(failed...), answers)
}

// printResult prints a result as JSON or as a table.
func (g *globalFlags) printResult(cmd *cobra.Command, list any, rows [][]string) error {
	if g.json {
		return printJSON(cmd.OutOrStdout(), list)
	}
	return printTable(cmd.OutOrStdout(), rows)
}

// printLine prints a result as JSON or as a line of text.
func (g *globalFlags) printLine(cmd *cobra.Command, result any, format string, args ...any) error {
	return g.printResult(cmd, result, [][]string{{fmt.Sprintf(format, args...)}})
}
