package docker

import (
	"cmp"
	"context"
	"time"

	"cartwheel/harness"
)

// restartsAtStart reports whether all nodes are started again if they exit while the cluster starts.
func (o Options) restartsAtStart() bool { return o.Custom != nil && o.Custom.RestartFor > 0 }

// startWithRestarts starts the stores of pods that have no [Project], and restarts those that exit
// until all of them listen.
func (p *plan) startWithRestarts(ctx context.Context, pods map[harness.NodeID]*pod) error {
	limit := p.opts.Custom.RestartFor
	start := &projectStart{plan: p, limit: limit, deadline: time.Now().Add(limit)}

	var members []*member
	for _, self := range p.peers {
		service := &Service{Name: string(self.node), Node: self.node, Port: p.opts.Port}
		members = append(members, &member{Service: service, id: pods[self.node].store(), pod: pods[self.node]})
	}

	return each(members, func(m *member) error {
		if err := p.run(ctx, m.id); err != nil {
			return wrap(err, "node %s", m.Name)
		}

		// A node may open its port, and then exit because a peer has not opened its own.
		return wrap(start.watch(ctx, m, func() error {
			err := start.listens(ctx, m)
			for _, other := range members {
				if err == nil && other != m && start.listens(ctx, other) != nil {
					err = pendingf("it listens, but %s does not", other.Name)
				}
			}
			return cmp.Or(ctx.Err(), err)
		}), "node %s", m.Name)
	})
}
