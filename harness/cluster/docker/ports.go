package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"cartwheel/internal/ctxtime"
)

// Docker Desktop forwards ports outside of its engine, so they may show only some time after a
// container has started (moby/moby issue 42860). Testcontainers waits as long for them.
const (
	defaultPublishWait = 10 * time.Second
	publishPollPause   = 50 * time.Millisecond
)

// errPortNotPublished is worth one more try with a new container, which gets other ports.
var errPortNotPublished = errors.New("the engine has not published port")

// awaitPublishedPorts returns the address at which this machine reaches each of some ports of a
// container that has been started.
func (p *podFactory) awaitPublishedPorts(ctx context.Context, id string, ports []int) (map[int]string, error) {
	for began := time.Now(); ; {
		state, err := p.cli.ContainerInspect(ctx, id)
		if err != nil {
			return nil, fmt.Errorf("inspect container: %w", err)
		}

		addresses := map[int]string{}
		for i := 0; i < len(ports) && state.NetworkSettings != nil; i++ {
			for _, b := range state.NetworkSettings.Ports[tcpPort(ports[i])] {
				if b.HostPort != "" {
					addresses[ports[i]] = cmp.Or(addresses[ports[i]], net.JoinHostPort(p.opts.Bind, b.HostPort))
				}
			}
		}

		missing := slices.IndexFunc(ports, func(port int) bool { return addresses[port] == "" })
		switch {
		case missing < 0:
			return addresses, nil
		case time.Since(began) > cmp.Or(p.publishWait, defaultPublishWait):
			return nil, fmt.Errorf("%w %d; if this recurs, restart the engine", errPortNotPublished, ports[missing])
		case !ctxtime.Sleep(ctx, publishPollPause):
			return nil, context.Cause(ctx)
		}
	}
}
