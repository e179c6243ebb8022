package nemesis

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// A third-party store may exit when its disk fails or its files are damaged. That is correct, so
// the registry lists such a node as dead, and other faults leave it alone.

// The registry's pseudo fault IDs for nodes that no fault keeps dead.
const (
	exitCauseDamagedFiles = "damaged files"  // all permanent damage
	exitCauseFailedStart  = "does not start" // see [faultRegistry.retryStart]
)

// toleratedExits tracks the nodes that are allowed to exit by themselves.
type toleratedExits struct {
	causes map[harness.NodeID][]string // fault IDs; an exit counts for the last
	killer harness.Killer              // to check whether a node has exited
}

// tolerateExit notes that a cause may make a node exit.
func (reg *faultRegistry) tolerateExit(n harness.NodeID, cause string, k harness.Killer) {
	if reg.exits.causes == nil {
		reg.exits = toleratedExits{map[harness.NodeID][]string{}, k}
	}
	if !slices.Contains(reg.exits.causes[n], cause) {
		reg.exits.causes[n] = append(reg.exits.causes[n], cause)
	}
}

// stopToleratingExit notes that a cause is gone, so that it no longer keeps the node dead.
func (reg *faultRegistry) stopToleratingExit(n harness.NodeID, cause string) {
	removeFaultMark(reg.exits.causes, n, cause)
	removeFaultMark(reg.dead, n, cause)
}

func (reg *faultRegistry) mayExit(n harness.NodeID) bool { return len(reg.exits.causes[n]) > 0 }

func (reg *faultRegistry) markExited(n harness.NodeID) {
	causes := reg.exits.causes[n]
	reg.markDead(n, causes[len(causes)-1])
}

// lockAndRecordExits acquires the lock like [contextLock.acquireForStep], and notes which nodes
// have exited meanwhile.
func (reg *faultRegistry) lockAndRecordExits(
	ctx context.Context, e evidenceRecorder, s faultStep, f harness.Fault,
) error {
	if err := reg.contextLock.acquireForStep(ctx, e, s, f); err != nil {
		return err
	}
	for _, n := range slices.Sorted(maps.Keys(reg.exits.causes)) {
		if alive, err := reg.exits.killer.Alive(ctx, n); err == nil && !alive && !reg.isDead(n) {
			reg.markExited(n)
		}
	}
	return nil
}

// retryStart calls start for each node until it succeeds, within the runner's policy if there is
// one, and then calls started. It tries each before it retries any, because a node may exit for lack
// of its peers. The calls of start may be concurrent, so they must not change the registry. After an
// error, down has the nodes that did not start.
//
// If a node is allowed to exit and does so immediately, that is not an error.
//
// A node that exits at each start until the policy gives up is no error: the fault is gone, and the
// checkers decide what it means that the store does not run.
func (reg *faultRegistry) retryStart(
	ctx context.Context, k harness.Killer, nodes []harness.NodeID, policy *harness.RestartPolicy,
	start func(harness.NodeID) error, started func(harness.NodeID),
) (down []harness.NodeID, err error) {
	down = slices.Clone(nodes)
	failures := make(map[harness.NodeID]error)
	startAll := func() (errs error) {
		for i, err := range forEachNode(down, startsInAnyOrder(k), start) {
			n := down[i]
			if reg.mayExit(n) && errors.Is(err, harness.ErrEnded) {
				reg.markExited(n)
				err = nil
			}
			if failures[n], errs = err, errors.Join(errs, err); err == nil {
				started(n)
			}
		}

		down = slices.DeleteFunc(down, func(n harness.NodeID) bool { return failures[n] == nil })
		return errs
	}

	if policy == nil {
		err = reg.retry(ctx, startAll)
		return down, err
	}

	err = retryWithin(policy, startAll, func(pause time.Duration) bool {
		return reg.withoutLock(ctx, func() error {
			ctxtime.Sleep(ctx, pause)
			return ctx.Err()
		}) == nil
	})

	other := func(n harness.NodeID) bool { return !errors.Is(failures[n], harness.ErrEnded) }
	if ctx.Err() != nil || policy.Interrupted() || slices.ContainsFunc(down, other) {
		return down, err
	}

	for _, n := range down {
		reg.tolerateExit(n, exitCauseFailedStart, k)
		reg.markExited(n)
	}
	return nil, nil
}
