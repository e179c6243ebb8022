package nemesis

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/fault/restart"
)

// A third-party store may exit when its disk fails or its files are damaged. That is correct, so
// the registry lists such a node as dead, and other faults leave it alone.

// damagedFiles is the registry's pseudo fault ID for all permanent damage.
const damagedFiles = "damaged files"

// exits tracks the nodes that are allowed to exit by themselves.
type exits struct {
	causes map[harness.NodeID][]string // fault IDs or damagedFiles; an exit counts for the last
	killer harness.Killer              // to check whether a node has exited
}

// tolerateExit notes that a cause may make a node exit.
func (reg *registry) tolerateExit(n harness.NodeID, cause string, k harness.Killer) {
	if reg.exits.causes == nil {
		reg.exits = exits{map[harness.NodeID][]string{}, k}
	}
	if !slices.Contains(reg.exits.causes[n], cause) {
		reg.exits.causes[n] = append(reg.exits.causes[n], cause)
	}
}

// endExits notes that a cause is gone, so that it no longer keeps the node dead.
func (reg *registry) endExits(n harness.NodeID, cause string) {
	unmark(reg.exits.causes, n, cause)
	unmark(reg.dead, n, cause)
}

func (reg *registry) mayExit(n harness.NodeID) bool { return len(reg.exits.causes[n]) > 0 }

func (reg *registry) markExited(n harness.NodeID) {
	causes := reg.exits.causes[n]
	reg.markDead(n, causes[len(causes)-1])
}

// hold acquires the lock like [lock.hold], and notes which nodes have exited meanwhile.
func (reg *registry) hold(ctx context.Context, e proof, s side, f harness.Fault) error {
	if err := reg.lock.hold(ctx, e, s, f); err != nil {
		return err
	}
	for _, n := range slices.Sorted(maps.Keys(reg.exits.causes)) {
		if alive, err := reg.exits.killer.Alive(ctx, n); err == nil && !alive && !reg.isDead(n) {
			reg.markExited(n)
		}
	}
	return nil
}

// restart starts a node. If the node is allowed to exit and does so immediately, that is not an
// error.
func (reg *registry) restart(ctx context.Context, k harness.Killer, n harness.NodeID) error {
	err := k.Restart(ctx, n)
	if reg.mayExit(n) && errors.Is(err, harness.ErrEnded) {
		reg.markExited(n)
		return nil
	}
	return err
}

// retryStart is [registry.retry] for starting nodes, within the runner's policy if there is one.
func (reg *registry) retryStart(ctx context.Context, start func() error) error {
	policy, ok := restart.From(ctx)
	if !ok {
		return reg.retry(ctx, start)
	}
	return policy.Retry(start, func(pause time.Duration) bool {
		return reg.unlocked(ctx, func() error {
			wait(ctx, pause)
			return ctx.Err()
		}) == nil
	})
}
