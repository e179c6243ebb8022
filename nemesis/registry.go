package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// A faultRegistry lists the active faults that stop nodes. Composed nemeses share one, so that none
// mistakes the effect of another for a failure. Its lock guards the fields, and is held whenever a
// nemesis probes or changes a node.
type faultRegistry struct {
	contextLock
	dead          map[harness.NodeID][]string // faults that keep the node dead
	paused        map[harness.NodeID][]string // faults that keep it paused
	kills         map[harness.NodeID]int      // how often each node was killed
	killsBefore   map[string]int              // by custom fault: kills of its nodes before it began
	endedPauses   map[string][]harness.NodeID // by pause fault: its nodes that were killed meanwhile
	exits         toleratedExits
	replacedDisks int // how often a node's data was replaced by older data or none

	running sync.Map // by kind, without the lock: see [composedNemesis.Running]
}

// registryHolder gives a nemesis its registry: the shared one, or else one of its own.
type registryHolder struct {
	once   sync.Once
	shared *faultRegistry
}

// A registryUser is a nemesis that accepts a shared registry before its first use.
type registryUser interface{ useRegistry(*faultRegistry) }

func (p *registryHolder) useRegistry(reg *faultRegistry) { p.shared = reg }

func (p *registryHolder) registry() *faultRegistry {
	p.once.Do(func() {
		if p.shared == nil {
			p.shared = new(faultRegistry)
		}
	})
	return p.shared
}

// markDead notes that a fault keeps the node dead. This ends its pauses, since the next process
// is not paused.
func (reg *faultRegistry) markDead(n harness.NodeID, fault string) {
	if reg.dead == nil {
		reg.dead, reg.endedPauses = map[harness.NodeID][]string{}, map[string][]harness.NodeID{}
	}
	if reg.kills == nil {
		reg.kills = map[harness.NodeID]int{}
	}
	reg.kills[n]++
	reg.dead[n] = append(reg.dead[n], fault)
	for _, pause := range reg.paused[n] {
		reg.endedPauses[pause] = append(reg.endedPauses[pause], n)
	}
	delete(reg.paused, n)
}

// markPaused notes that a fault keeps the node paused.
func (reg *faultRegistry) markPaused(n harness.NodeID, fault string) {
	if reg.paused == nil {
		reg.paused = map[harness.NodeID][]string{}
	}
	reg.paused[n] = append(reg.paused[n], fault)
}

// removeFaultMark removes a fault from a table of the registry. It reports whether the node still
// has another fault in that table.
func removeFaultMark(table map[harness.NodeID][]string, n harness.NodeID, fault string) (held bool) {
	left := slices.DeleteFunc(table[n], func(f string) bool { return f == fault })
	if len(left) == 0 {
		delete(table, n)
		return false
	}
	table[n] = left
	return true
}

func (reg *faultRegistry) isDead(n harness.NodeID) bool   { return len(reg.dead[n]) > 0 }
func (reg *faultRegistry) isPaused(n harness.NodeID) bool { return len(reg.paused[n]) > 0 }

// awaitAnyNode waits up to nodeRestartTimeout until the predicate is true for one of the nodes, and
// releases the lock meanwhile. Plans keep faults apart, but on a busy machine one may be healed
// late.
func (reg *faultRegistry) awaitAnyNode(
	ctx context.Context, nodes []harness.NodeID, condition func(harness.NodeID) bool,
) {
	ctx, cancel := context.WithTimeout(ctx, nodeRestartTimeout)
	defer cancel()
	_ = reg.retry(ctx, func() error {
		if slices.ContainsFunc(nodes, condition) {
			return nil
		}
		return errors.New("other faults hold all of the nodes")
	})
}

// skipDeadNodes returns those of the nodes that no fault keeps dead, and records the others as
// skipped.
func (reg *faultRegistry) skipDeadNodes(
	ctx context.Context, e evidenceRecorder, nodes []harness.NodeID,
) []harness.NodeID {
	reg.awaitAnyNode(ctx, nodes, func(n harness.NodeID) bool { return !reg.isDead(n) })
	var whom []harness.NodeID
	for _, n := range nodes {
		if reg.isDead(n) {
			e.addProbe(phaseBefore,
				fmt.Sprintf("%s dead by %s, left out", n, strings.Join(reg.dead[n], " and ")), true, true)
			continue
		}
		whom = append(whom, n)
	}
	return whom
}

// isRunning reports whether no fault keeps the node from running.
func (reg *faultRegistry) isRunning(n harness.NodeID) bool { return !reg.isDead(n) && !reg.isPaused(n) }

// retry calls do until it succeeds or ctx ends. The caller holds the lock. It is released between
// attempts, because do may depend on another fault being healed.
func (reg *faultRegistry) retry(ctx context.Context, do func() error) error {
	return reg.retryWithPause(ctx, retryInterval, do)
}

// retryWithPause is like retry, with the given pause between attempts.
func (reg *faultRegistry) retryWithPause(ctx context.Context, pause time.Duration, do func() error) error {
	return reg.retryWithBackoff(ctx, pause, pause, do)
}

// retryWithBackoff is like retry, with a pause that doubles from first to longest. It returns the
// error of the last attempt that ctx did not interrupt.
func (reg *faultRegistry) retryWithBackoff(ctx context.Context, first, longest time.Duration, do func() error) error {
	var lastErr error
	for pause := first; ; pause = min(2*pause, longest) {
		err := do()
		if err == nil {
			return nil
		}
		if ctx.Err() == nil || lastErr == nil {
			lastErr = err
		}
		reg.release()
		more := ctxtime.Sleep(ctx, pause)
		_ = reg.acquire(
			context.WithoutCancel(ctx),
		) // cannot fail: the context is never cancelled
		if !more {
			return lastErr
		}
	}
}

// withoutLock releases the lock for one call, so that others need not wait for a slow store.
func (reg *faultRegistry) withoutLock(ctx context.Context, do func() error) error {
	reg.release()
	err := do()
	_ = reg.acquire(context.WithoutCancel(ctx))
	return err
}
