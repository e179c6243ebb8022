package main

import (
	"context"
	"log/slog"
	"time"

	"cartwheel/store/node"
)

// joinWarningDelay is how long a node tries to reach a cluster before it logs a warning.
const joinWarningDelay = 5 * time.Second

// warnIfNoCluster warns if no node of --join has told this one about a cluster after a few seconds.
// The node goes on trying.
func warnIfNoCluster(ctx context.Context, n *node.Node, seeds []string, log *slog.Logger) {
	timeout := time.NewTimer(joinWarningDelay)
	defer timeout.Stop()
	select {
	case <-ctx.Done():
		return
	case <-timeout.C:
	}
	if st, err := n.Status(ctx); err == nil && st.Version.Number == 0 {
		log.Warn("reached no member of a cluster: check that --join has the addresses of running members",
			"join", seeds)
	}
}
