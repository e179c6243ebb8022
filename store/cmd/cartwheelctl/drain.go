package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/store"
	"cartwheel/store/client"
)

// drainPollInterval is the pause between two checks of the requests under way.
const drainPollInterval = 100 * time.Millisecond

// A drainJSON is the progress of draining a node.
type drainJSON struct {
	Node     store.NodeID `json:"node"`
	Draining bool         `json:"draining"`
	InFlight uint64       `json:"in_flight"`
}

func drainCommand(g *globalFlags) *cobra.Command {
	var undo bool
	var within time.Duration
	cmd := &cobra.Command{
		Use:   "drain",
		Short: "Make a node refuse new client requests, and wait until it has finished the current ones",
		Args:  requireArgs(),
		Long: "Make the node of --server refuse new client requests. Clients then use other nodes, and its health becomes\n" +
			"NOT_SERVING. It still serves as a replica, so no fallback node replaces it. The command waits until the node has finished its\n" +
			"current requests. You can then stop it without clients noticing. A restart or --undo ends this.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(g.servers) != 1 {
				return fmt.Errorf("%w: drain applies to one node: give one --server", errUsage)
			}

			ctx, cancel := context.WithTimeout(cmd.Context(), within)
			defer cancel()

			return g.withAdmin(ctx, func(ctx context.Context, a *client.Admin) error {
				d, err := waitUntilDrained(ctx, a, undo)
				if err != nil {
					return err
				}
				if undo {
					return g.printLine(cmd, drainJSON(d), "%s takes requests again", d.Node)
				}
				return g.printLine(cmd, drainJSON(d), "%s is drained: it may be stopped", d.Node)
			})
		},
	}

	cmd.Flags().BoolVar(&undo, "undo", false, "let the node accept client requests again")
	cmd.Flags().DurationVar(&within, "within", 30*time.Second,
		"how long to wait for current requests; the node refuses new ones even if this time is over")
	return cmd
}

// waitUntilDrained waits until no request is under way.
func waitUntilDrained(ctx context.Context, a *client.Admin, undo bool) (client.Drain, error) {
	poll := time.NewTicker(drainPollInterval)
	defer poll.Stop()

	for {
		d, err := a.Drain(ctx, undo)
		if err != nil || undo || d.InFlight == 0 {
			return d, err
		}
		select {
		case <-ctx.Done():
			return d, fmt.Errorf("%w: %s takes no new requests, and %d are still under way: %w",
				errPartlyDone, d.Node, d.InFlight, context.Cause(ctx))
		case <-poll.C:
		}
	}
}
