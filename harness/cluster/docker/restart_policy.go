package docker

import (
	"cmp"
	"context"
	"sync"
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
			s.awaitsPeers = err == nil
			for _, other := range members {
				if err == nil && other != s && start.checkListening(ctx, other) != nil {
					err = pendingf("it listens, but %s does not", other.Name)
				}
			}
			return cmp.Or(ctx.Err(), err)
		}), "node %s", s.Name)
	})
}

const (
	loopingExitsMin = 5           // after which a service counts as exiting in a loop
	exitLoopMax     = time.Minute // how long such loops may be all that happens
	// patientStartupAbove is the default limit for a start. A higher one is always waited for.
	patientStartupAbove = 5 * time.Minute
)

// exitLoops finds a start that cannot succeed. A service may keep exiting until another one is up,
// so its loop is hopeless only if no other service is still starting.
type exitLoops struct {
	mu           sync.Mutex
	lastProgress time.Time // when a service was last seen starting, outside of a loop
}

// observe takes a service that is pending, and reports whether its loop is hopeless.
func (l *exitLoops) observe(s *startingService) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	isLooping := s.exits >= loopingExitsMin
	if l.lastProgress.IsZero() || !isLooping && !s.awaitsPeers {
		l.lastProgress = time.Now()
	}
	return isLooping && time.Since(l.lastProgress) > exitLoopMax
}
