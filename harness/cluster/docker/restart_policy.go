package docker

import (
	"cmp"
	"context"
	"time"

	"cartwheel/harness"
)

// restartsOnStartupExit reports whether all nodes are started again if they exit while the cluster
// starts.
func (o Options) restartsOnStartupExit() bool { return o.Custom != nil && o.Custom.RestartFor > 0 }

// startWithRestarts starts the stores of pods that have no [Project], and restarts those that exit
// until all of them listen.
func (p *podFactory) startWithRestarts(ctx context.Context, pods map[harness.NodeID]*pod) error {
	limit := p.opts.Custom.RestartFor
	start := &projectStarter{podFactory: p, limit: limit, deadline: time.Now().Add(limit)}

	var members []*startingService
	for _, self := range p.peers {
		service := &Service{Name: string(self.node), Node: self.node, Port: p.opts.Port}
		members = append(members, &startingService{
			Service: service, id: pods[self.node].storeContainer(), pod: pods[self.node],
		})
	}

	return forEachConcurrently(members, func(s *startingService) error {
		if err := p.startContainer(ctx, s.id); err != nil {
			return wrapError(err, "node %s", s.Name)
		}

		// A node may open its port, and then exit because a peer has not opened its own.
		return wrapError(start.pollWhilePending(ctx, s, func() error {
			err := start.checkListening(ctx, s)
			for _, other := range members {
				if err == nil && other != s && start.checkListening(ctx, other) != nil {
					err = pendingf("it listens, but %s does not", other.Name)
				}
			}
			return cmp.Or(ctx.Err(), err)
		}), "node %s", s.Name)
	})
}
