package docker

import (
	"context"
	"slices"
	"time"

	"github.com/docker/docker/api/types/container"

	"cartwheel/nemesis/inject"
)

// listenTimeout limits the wait for a store to listen. A slower start is not an error: callers keep
// waiting.
const listenTimeout = 5 * time.Second

// awaitListening waits until a newly started store listens or exits. If it exits, the error says
// why.
func (p *podFactory) awaitListening(ctx context.Context, nodePod *pod) error {
	brief, enough := context.WithTimeout(ctx, listenTimeout)
	defer enough()

	ended, broken := p.cli.ContainerWait(brief, nodePod.storeContainer(), container.WaitConditionNotRunning)
	for begun := time.Now(); brief.Err() == nil; {
		if sockets, err := nodePod.clientPortSockets(brief); len(sockets) > 0 || err != nil {
			break // the container's state is checked below
		}

		select {
		case <-ended:
			enough()
		case err := <-broken: // also at the end of brief
			p.opts.Logger.Debug("stopped waiting for the store to exit", "err", err)
			enough()
		case <-time.After(10*time.Millisecond + time.Since(begun)/10): // a slow start needs the CPU
		}
	}

	if err := ctx.Err(); err != nil {
		return err
	}
	return checkStillRunning(ctx, p.cli, nodePod.storeContainer())
}

// clientPortSockets returns the inodes of the sockets that listen at the store's port for clients.
func (p *pod) clientPortSockets(ctx context.Context) (inodes []string, err error) {
	listeners, err := p.Inspector.Listeners(ctx)
	for _, l := range listeners {
		if l.Port == p.port() {
			inodes = append(inodes, l.Inode)
		}
	}
	return inodes, err
}

// listOpenPorts returns the TCP ports on which others can reach a network namespace, sorted.
func listOpenPorts(ctx context.Context, namespace *inject.Inspector) (ports []int, err error) {
	listeners, err := namespace.Listeners(ctx)
	for _, l := range listeners {
		if !l.Loopback {
			ports = append(ports, l.Port)
		}
	}

	slices.Sort(ports)
	return slices.Compact(ports), wrapError(err, "list its ports")
}
