package nemesis

import (
	"context"
	"time"

	"cartwheel/harness"
)

// A customFault is one fault that the user's code injects: a [Func] or a [Program]. Its methods are
// called with the registry's lock held.
type customFault interface {
	start(ctx context.Context) error
	stop(ctx context.Context) error
	// expectActive records whether the fault is active, and a problem if that differs from want.
	expectActive(ctx context.Context, e evidenceRecorder, when string, want bool)
}

// stoppedNodesTimeout is how long a custom fault waits for nodes that other faults have stopped.
const stoppedNodesTimeout = 30 * time.Second

// injectCustom starts a fault. It verifies that the fault was not active before and is active
// afterwards, so code that always reports success verifies nothing.
func (reg *faultRegistry) injectCustom(ctx context.Context, e evidenceRecorder, f harness.Fault, c customFault) error {
	if err := reg.lockAndRecordExits(ctx, e, injectStep, f); err != nil {
		return err
	}
	defer reg.release()

	if reg.killsBefore == nil {
		reg.killsBefore = map[string]int{}
	}

	reg.killsBefore[f.ID] = reg.awaitRunning(ctx, f.Nodes)
	c.expectActive(ctx, e, phaseBefore, false)
	if err := c.start(ctx); err != nil {
		return err
	}

	e.Injected = e.now()
	c.expectActive(ctx, e, phaseDuring, true)
	return nil
}

// healCustom stops a fault, even if it failed to start. It verifies that the fault was still active
// before, unless a kill may have ended it, and that it is gone afterwards.
func (reg *faultRegistry) healCustom(ctx context.Context, e evidenceRecorder, f harness.Fault, c customFault) error {
	if err := reg.lockAndRecordExits(ctx, e, healStep, f); err != nil {
		return err
	}
	defer reg.release()

	if reg.awaitRunning(ctx, f.Nodes) == reg.killsBefore[f.ID] && len(e.Problems) == 0 {
		c.expectActive(ctx, e, phaseDuring, true)
	}
	if err := c.stop(ctx); err != nil {
		return err
	}

	e.Healed = e.now()
	if len(e.Problems) == 0 {
		c.expectActive(ctx, e, phaseAfter, false)
	}
	return nil
}

// awaitRunning waits until no other fault stops the nodes, since the user's code may need them to
// run. It returns how often they have been killed so far.
func (reg *faultRegistry) awaitRunning(ctx context.Context, nodes []harness.NodeID) (kills int) {
	ctx, cancel := context.WithTimeout(ctx, stoppedNodesTimeout)
	defer cancel()

	_ = reg.retry(ctx, func() error { // after the limit, the user's code reports what fails
		for _, n := range nodes {
			if !reg.isRunning(n) {
				return errRequiredNodesStopped
			}
		}
		return nil
	})

	for _, n := range nodes {
		kills += reg.kills[n]
	}
	return kills
}
