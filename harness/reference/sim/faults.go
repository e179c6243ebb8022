package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/history/trace"
	"cartwheel/harness/reference/sim/wire"
)

// Cut blocks the links: all packets on them are dropped from now on.
func (c *Cluster) Cut(ctx context.Context, fault string, links []harness.Link) error {
	net, err := c.networkIfPartitionValid(ctx, links)
	if err != nil {
		return fmt.Errorf("cut %s: %w", fault, err)
	}
	net.Block(fault, links)
	c.trace.recordEvent(trace.Line{Event: trace.Block, Fault: fault, Links: links})
	return nil
}

// Mend unblocks the links of one fault.
func (c *Cluster) Mend(_ context.Context, fault string) error {
	c.mu.Lock()
	net := c.net
	c.mu.Unlock()
	if net == nil {
		return fmt.Errorf("heal %s: %w", fault, ErrStopped)
	}
	net.Unblock(fault)
	c.trace.recordEvent(trace.Line{Event: trace.Unblock, Fault: fault})
	return nil
}

// Dropped counts the packets that a fault has dropped, including retransmissions.
func (c *Cluster) Dropped(_ context.Context, fault string) (map[harness.Link]uint64, error) {
	c.mu.Lock()
	net := c.net
	c.mu.Unlock()
	if net == nil {
		return nil, fmt.Errorf("count drops of %s: %w", fault, ErrStopped)
	}
	counts := net.Dropped(fault)
	if counts == nil {
		return nil, fmt.Errorf("count drops of %s: no such fault is active", fault)
	}
	return counts, nil
}

// Probe sends echo packets over the links concurrently, and reports which links are open.
func (c *Cluster) Probe(ctx context.Context, links []harness.Link) (map[harness.Link]bool, error) {
	net, err := c.networkIfPartitionValid(ctx, links)
	if err != nil {
		return nil, fmt.Errorf("probe: %w", err)
	}

	open, errs := make([]bool, len(links)), make([]error, len(links))
	var echoes sync.WaitGroup
	for i, l := range links {
		echoes.Go(func() { open[i], errs[i] = net.Probe(ctx, l) })
	}

	echoes.Wait()
	got := make(map[harness.Link]bool, len(links))
	for i, l := range links {
		if errs[i] != nil {
			return nil, fmt.Errorf("probe %s->%s: %w", l.From, l.To, errs[i])
		}
		got[l] = open[i]
	}
	return got, nil
}

// networkIfPartitionValid is like networkIfLinksValid, but also accepts links from or to the
// clients.
func (c *Cluster) networkIfPartitionValid(ctx context.Context, links []harness.Link) (*wire.Net, error) {
	var inside []harness.Link
	for _, l := range links {
		ends := []harness.NodeID{l.From, l.To}
		i := slices.Index(ends, harness.Clients)
		if i < 0 || l.From == l.To {
			inside = append(inside, l)
			continue
		}
		if _, _, err := c.findMachine(ends[1-i]); err != nil {
			return nil, err
		}
	}
	return c.networkIfLinksValid(ctx, inside)
}

// networkIfLinksValid returns the network, or an error unless the cluster is running and every link
// connects two of its nodes.
func (c *Cluster) networkIfLinksValid(ctx context.Context, links []harness.Link) (*wire.Net, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.net == nil {
		return nil, ErrStopped
	}

	for _, l := range links {
		for _, end := range []harness.NodeID{l.From, l.To} {
			if !c.hasMachine(end) {
				return nil, c.missingNodeError(end)
			}
		}
		if l.From == l.To {
			return nil, fmt.Errorf("a link from %s to itself", l.From)
		}
	}
	return c.net, nil
}

// Pause stops the node, and holds back all messages from and to it, until Resume. Pausing a dead
// node is an error.
func (c *Cluster) Pause(ctx context.Context, n harness.NodeID) error {
	return c.withMachine(ctx, "pause", n, func(net *wire.Net, v *machine) error {
		if v.currentProcess() == nil {
			return fmt.Errorf("%s is dead", n)
		}
		net.Freeze(n)
		c.recordEvent(trace.Pause, n, "")
		return nil
	})
}

// Resume ends a pause, and releases the held messages.
func (c *Cluster) Resume(ctx context.Context, n harness.NodeID) error {
	return c.withMachine(ctx, "resume", n, func(net *wire.Net, _ *machine) error {
		net.Thaw(n)
		c.recordEvent(trace.Resume, n, "")
		return nil
	})
}

// Paused reports whether the node is paused.
func (c *Cluster) Paused(ctx context.Context, n harness.NodeID) (paused bool, err error) {
	err = c.withMachine(ctx, "look at", n, func(net *wire.Net, _ *machine) error {
		paused = net.Frozen(n)
		return nil
	})
	return paused, err
}

// Kill simulates a power loss: the node's process ends, and its unsynced data is lost. It also
// ends a pause. Killing a dead node is not an error.
func (c *Cluster) Kill(ctx context.Context, n harness.NodeID) error {
	defer c.lockLifecycle()()
	return c.withMachine(ctx, "kill", n, func(_ *wire.Net, v *machine) error {
		v.killByPowerLoss()
		return nil
	})
}

// Terminate shuts the node down gracefully, without losing data. Terminating a dead node does
// nothing; terminating a paused one is an error.
func (c *Cluster) Terminate(ctx context.Context, n harness.NodeID) error {
	defer c.lockLifecycle()()
	return c.withMachine(ctx, "terminate", n, func(net *wire.Net, v *machine) error {
		if net.Frozen(n) {
			return errors.New("it is paused")
		}
		return v.stop()
	})
}

// Restart starts a new process on the node's existing disk. Restarting a running node does
// nothing.
func (c *Cluster) Restart(ctx context.Context, n harness.NodeID) error {
	defer c.lockLifecycle()()
	return c.withMachine(ctx, "restart", n, func(_ *wire.Net, v *machine) error { return v.start(ctx) })
}

// Alive reports whether the node's process is running.
func (c *Cluster) Alive(ctx context.Context, n harness.NodeID) (alive bool, err error) {
	err = c.withMachine(ctx, "look at", n, func(_ *wire.Net, v *machine) error {
		alive = v.currentProcess() != nil || v.restarting.Load()
		return nil
	})
	return alive, err
}

// withMachine applies do to a node of a running cluster, and adds what and the node to any error.
func (c *Cluster) withMachine(
	ctx context.Context, what string, n harness.NodeID, do func(*wire.Net, *machine) error,
) error {
	err := ctx.Err()
	if err == nil {
		var net *wire.Net
		var v *machine
		if net, v, err = c.findMachine(n); err == nil {
			err = do(net, v)
		}
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", what, n, err)
	}
	return nil
}
