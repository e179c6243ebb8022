package docker

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/client"

	"cartwheel/harness"
	"cartwheel/harness/runner/monitor"
)

const (
	// killEventLagMax is how long after a signal the engine may report that it has sent it.
	killEventLagMax = time.Second
	// destroyEventWait is how long the event about a missing container may take to arrive.
	destroyEventWait = 5 * time.Second
)

// A removalWatch finds the containers of a run that somebody else has removed. The engine's list
// says which are missing, and its events say since when. A nil watch ignores expect and forget.
type removalWatch struct {
	cli       *client.Client
	stop      func()
	following sync.WaitGroup

	mu       sync.Mutex
	expected map[string]*expectedContainer // by ID
}

// An expectedContainer is one that the run has created or attached to.
type expectedContainer struct {
	id, name string
	node     harness.NodeID
	spec     containerSpec // zero for a user's container

	isForgotten bool // the run removes it itself

	// By the engine's clock: the first signal that may have ended its last process, and its end.
	signaledAt, destroyedAt time.Time
	destroyed               chan struct{} // closed when destroyedAt is set
}

// removalStart includes the exit that "docker rm -f" or "docker compose down" causes with a signal.
// An exit without a signal is the store's own.
func (c expectedContainer) removalStart() time.Time { return cmp.Or(c.signaledAt, c.destroyedAt) }

// watchRemovals follows the engine's events until close is called.
func watchRemovals(ctx context.Context, cli *client.Client) *removalWatch {
	w := &removalWatch{cli: cli, expected: map[string]*expectedContainer{}}
	ctx, w.stop = context.WithCancel(context.WithoutCancel(ctx))

	wanted := filters.NewArgs(filters.Arg("type", string(events.ContainerEventType)))
	for _, action := range []events.Action{events.ActionStart, events.ActionKill, events.ActionDestroy} {
		wanted.Add("event", string(action))
	}

	w.following.Go(func() {
		messages, errs := cli.Events(ctx, events.ListOptions{Filters: wanted})
		for {
			select {
			case <-errs: //nolint:errcheck // later removals are still found, but have no time
				return
			case m := <-messages:
				w.noteEvent(m)
			}
		}
	})
	return w
}

func (w *removalWatch) close() {
	w.stop()
	w.following.Wait()
}

func (w *removalWatch) noteEvent(m events.Message) {
	w.mu.Lock()
	defer w.mu.Unlock()

	const sigcont, sigstop = "18", "19" // on Linux, wherever this process runs
	c, at, signal := w.expected[m.Actor.ID], time.Unix(0, m.TimeNano), m.Actor.Attributes["signal"]
	switch {
	case c == nil || !c.destroyedAt.IsZero():
	case m.Action == events.ActionStart:
		c.signaledAt = time.Time{}
	case m.Action == events.ActionKill && c.signaledAt.IsZero() && signal != sigcont && signal != sigstop:
		c.signaledAt = at.Add(-killEventLagMax)
	case m.Action == events.ActionDestroy:
		c.destroyedAt = at
		close(c.destroyed)
	}
}

func (w *removalWatch) expect(c expectedContainer) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	c.destroyed = make(chan struct{})
	w.expected[c.id] = &c
}

// forget must precede the run's own removal of a container. Call undo if somebody else was first.
func (w *removalWatch) forget(idOrName string) (undo func()) {
	if w == nil {
		return func() {}
	}

	found := w.selectExpected(func(c expectedContainer) bool {
		return (c.id == idOrName || c.name == idOrName) && c.destroyedAt.IsZero()
	})
	mark := func(isForgotten bool) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, c := range found {
			w.expected[c.id].isForgotten = isForgotten
		}
	}
	mark(true)
	return func() { mark(false) }
}

// selectExpected returns copies of the expected containers that match, sorted by name.
func (w *removalWatch) selectExpected(match func(expectedContainer) bool) (found []expectedContainer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.expected {
		if !c.isForgotten && match(*c) {
			found = append(found, *c)
		}
	}
	slices.SortFunc(found, func(a, b expectedContainer) int { return cmp.Compare(a.name, b.name) })
	return found
}

// findRemoved returns the containers that are gone or being removed. If the engine does not answer,
// it returns those that the events have shown.
func (w *removalWatch) findRemoved(ctx context.Context) []expectedContainer {
	ids, missing := filters.NewArgs(), map[string]bool{}
	for _, c := range w.selectExpected(func(expectedContainer) bool { return true }) {
		ids.Add("id", c.id)
		missing[c.id] = true
	}

	listed, err := w.cli.ContainerList(ctx, container.ListOptions{All: true, Filters: ids})
	for _, c := range listed {
		missing[c.ID] = c.State == container.StateRemoving || c.State == container.StateDead
	}
	isRemoved := func(c expectedContainer) bool { return err == nil && missing[c.id] || !c.destroyedAt.IsZero() }

	ctx, cancel := context.WithTimeout(ctx, destroyEventWait)
	defer cancel()
	for _, c := range w.selectExpected(isRemoved) {
		select {
		case <-c.destroyed:
		case <-ctx.Done():
		}
	}
	return w.selectExpected(isRemoved)
}

// removals implements [monitor.Sources.Removals].
func (c *Cluster) removals(ctx context.Context) (all []monitor.Removal) {
	r, err := c.runningState()
	if err != nil {
		return nil
	}
	for _, gone := range r.factory.removals.findRemoved(ctx) {
		all = append(all, monitor.Removal{Container: gone.name, Node: gone.node, Time: gone.removalStart()})
	}
	return all
}

// replaceRemovedSidecars creates the sidecars of attached nodes again that somebody has removed.
// Their faults may still be active, and a node is restored through its sidecars.
func (p *podFactory) replaceRemovedSidecars(ctx context.Context) (errs error) {
	for _, c := range p.removals.findRemoved(ctx) {
		if c.spec.config == nil || c.spec.config.Labels[labelAttached] == "" {
			continue
		}

		// The node may be gone too, or another sidecar may have taken over.
		_, err := p.createContainer(ctx, peer{node: c.node}, c.spec.config.Labels[labelRole], c.spec)
		if !errdefs.IsNotFound(err) && !errdefs.IsConflict(err) {
			errs = errors.Join(errs, err)
		}
	}
	return errs
}
