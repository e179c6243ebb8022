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
)

// A registry lists the active faults that keep nodes from running. Composed nemeses share
// one, so that none takes the work of another for a failure. Its lock guards the fields, and is
// held whenever a nemesis looks at a node or changes it.
type registry struct {
	lock
	dead        map[harness.NodeID][]string // faults that keep the node dead
	paused      map[harness.NodeID][]string // faults that keep it paused
	kills       map[harness.NodeID]int      // how often each node was killed
	killsBefore map[string]int              // by custom fault: earlier kills of its nodes
	endedPauses map[string][]harness.NodeID // nodes whose pause a kill has ended, by the pause
	exits       exits
}

// registered gives a nemesis its registry: the shared one, or else one of its own.
type registered struct {
	once sync.Once
	at   *registry
}

// A sharer is a nemesis that takes a shared registry, before it is used.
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

// unmark removes a fault from a table of the registry. It reports whether another fault still
// holds the node.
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

// await waits for a while until one of the nodes is as it should be. Others get the lock
// meanwhile. Plans keep faults apart, but on a busy machine one may be healed late.
func (reg *registry) await(
	ctx context.Context,
	nodes []harness.NodeID,
	is func(harness.NodeID) bool,
) {
	ctx, cancel := context.WithTimeout(ctx, beginLimit)
	defer cancel()
	_ = reg.persist(ctx, func() error {
		if slices.ContainsFunc(nodes, is) {
			return nil
		}
		return errors.New("other faults hold all of the nodes")
	})
}

// notDead returns the fault's nodes that no kill holds, and records which were left out.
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

// persist retries until it succeeds or ctx is over. The caller holds the lock. Others get it
// between two tries, since the try may wait for what they heal.
func (reg *registry) persist(ctx context.Context, do func() error) error {
	return reg.persistEvery(ctx, retryEvery, do)
}

// persistEvery is persist with another pause between two tries. It returns the error of the
// last try that ctx did not cut short.
func (reg *registry) persistEvery(
	ctx context.Context,
	pause time.Duration,
	do func() error,
) error {
	var told error
	for {
		err := do()
		if err == nil {
			return nil
		}
		if ctx.Err() == nil || told == nil {
			told = err
		}
		reg.release()
		more := wait(ctx, pause)
		_ = reg.acquire(
			context.WithoutCancel(ctx),
		) // fails only with its context, which has no end
		if !more {
			return told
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
