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

// A registry lists the active faults that stop nodes. Composed nemeses share one, so that none
// mistakes the effect of another for a failure. Its lock guards the fields, and is held whenever a
// nemesis probes or changes a node.
type registry struct {
	lock
	dead        map[harness.NodeID][]string // faults that keep the node dead
	paused      map[harness.NodeID][]string // faults that keep it paused
	kills       map[harness.NodeID]int      // how often each node was killed
	killsBefore map[string]int              // by custom fault: kills of its nodes before it began
	endedPauses map[string][]harness.NodeID // by pause fault: its nodes that were killed meanwhile
	exits       exits

	running sync.Map // by kind, without the lock: see [composed.Running]
}

// registered gives a nemesis its registry: the shared one, or else one of its own.
type registered struct {
	once sync.Once
	at   *registry
}

// A sharer is a nemesis that accepts a shared registry before its first use.
type sharer interface{ share(*registry) }

func (p *registered) share(reg *registry) { p.at = reg }

func (p *registered) registry() *registry {
	p.once.Do(func() {
		if p.at == nil {
			p.at = new(registry)
		}
	})
	return p.at
}

// markDead notes that a fault keeps the node dead. This ends its pauses, since the next process
// is not paused.
func (reg *registry) markDead(n harness.NodeID, fault string) {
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
func (reg *registry) markPaused(n harness.NodeID, fault string) {
	if reg.paused == nil {
		reg.paused = map[harness.NodeID][]string{}
	}
	reg.paused[n] = append(reg.paused[n], fault)
}

// unmark removes a fault from a table of the registry. It reports whether the node still has
// another fault in that table.
func unmark(table map[harness.NodeID][]string, n harness.NodeID, fault string) (held bool) {
	left := slices.DeleteFunc(table[n], func(f string) bool { return f == fault })
	if len(left) == 0 {
		delete(table, n)
		return false
	}
	table[n] = left
	return true
}

func (reg *registry) isDead(n harness.NodeID) bool   { return len(reg.dead[n]) > 0 }
func (reg *registry) isPaused(n harness.NodeID) bool { return len(reg.paused[n]) > 0 }

// await waits up to beginLimit until the predicate is true for one of the nodes, and releases the
// lock meanwhile. Plans keep faults apart, but on a busy machine one may be healed late.
func (reg *registry) await(
	ctx context.Context,
	nodes []harness.NodeID,
	is func(harness.NodeID) bool,
) {
	ctx, cancel := context.WithTimeout(ctx, beginLimit)
	defer cancel()
	_ = reg.retry(ctx, func() error {
		if slices.ContainsFunc(nodes, is) {
			return nil
		}
		return errors.New("other faults hold all of the nodes")
	})
}

// notDead returns those of the nodes that no fault keeps dead, and records the others as skipped.
func (reg *registry) notDead(
	ctx context.Context,
	e proof,
	nodes []harness.NodeID,
) []harness.NodeID {
	reg.await(ctx, nodes, func(n harness.NodeID) bool { return !reg.isDead(n) })
	var whom []harness.NodeID
	for _, n := range nodes {
		if reg.isDead(n) {
			e.probe(before, fmt.Sprintf("%s dead by %s, left out", n, strings.Join(reg.dead[n],
				" and ")), true, true)
			continue
		}
		whom = append(whom, n)
	}
	return whom
}

// serves reports whether no fault keeps the node from running.
func (reg *registry) serves(n harness.NodeID) bool { return !reg.isDead(n) && !reg.isPaused(n) }

// retry calls do until it succeeds or ctx ends. The caller holds the lock. It is released between
// attempts, because do may depend on another fault being healed.
func (reg *registry) retry(ctx context.Context, do func() error) error {
	return reg.retryPaced(ctx, retryEvery, do)
}

// retryPaced is like retry, with the given pause between attempts. It returns the error of
// the last attempt that ctx did not interrupt.
func (reg *registry) retryPaced(
	ctx context.Context,
	pause time.Duration,
	do func() error,
) error {
	var lastErr error
	for {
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

// unlocked releases the lock for one call, so that others need not wait for a slow store.
func (reg *registry) unlocked(ctx context.Context, do func() error) error {
	reg.release()
	err := do()
	_ = reg.acquire(context.WithoutCancel(ctx))
	return err
}
