package coordinator

import (
	"slices"

	"cartwheel/store"
)

// A fallbackPlan decides which node to ask for each owner, and which to ask next if that node
// fails or does not answer in time. The order is:
//
//  1. the owner itself, if it is up
//  2. an unused fallback node of the preference list (sloppy quorums only)
//  3. for a write, the coordinator, which stores a hint on its own disk
//  4. for a write, a node that has already stored the write, which also stores a hint
//
// The methods only append to steps. The request then sends the steps that are new.
type fallbackPlan struct {
	place placement
	mode  store.Mode
	up    func(store.NodeID) bool
	self  store.NodeID // the coordinator of a write; empty for a read, which leaves no hints

	diskFailed bool   // the coordinator's disk has failed and cannot store hints
	steps      []step // in the order they were planned
	// owners for which no node has been found yet
	waiting []store.NodeID

	// hedging is set while a read skips some owners (see hedge.go). No fallback node is asked
	// during that time.
	hedging bool
	spared  []store.NodeID // owners that were not asked yet
}

// A step is a planned message to a node, with its progress.
type step struct {
	ask
	state stepState
}

type stepState uint8

const (
	planned stepState = iota
	sent              // sent, or abandoned before it was sent
	done              // the node answered successfully
)

// begin plans the first ask for an owner.
func (p *fallbackPlan) begin(owner store.NodeID) {
	if p.up(owner) {
		p.add(owner, owner)
	} else {
		p.standIn(owner)
	}
}

func (p *fallbackPlan) add(node, owner store.NodeID) {
	p.steps = append(p.steps, step{ask: ask{node, owner}})
}

// begun records a step that started outside the plan: the coordinator's local write.
func (p *fallbackPlan) begun(a ask) { p.steps = append(p.steps, step{ask: a, state: sent}) }

// done records a successful answer. It retries the waiting owners, because a node that has stored
// a write can also store the hints that no other node accepted.
func (p *fallbackPlan) done(a ask) {
	for i := range p.steps {
		if p.steps[i].ask == a {
			p.steps[i].state = done
		}
	}
	if !p.hedging {
		p.retry()
	}
}

// replace plans a substitute for a node that failed or did not answer in time. It does nothing if
// the owner is already served or a substitute was already planned.
func (p *fallbackPlan) replace(a ask) {
	if p.served(a.owner) || p.latest(a.owner) != a.node {
		return
	}
	if p.hedging {
		p.wait(a.owner)
		return
	}
	p.standIn(a.owner)
}

// more widens a hedged read by one stage. The first call plans the skipped owners, the second
// plans fallbacks for the owners that failed. It returns false if no stage is left.
func (p *fallbackPlan) more() bool {
	switch {
	case !p.hedging:
		return false
	case len(p.spared) > 0:
		for _, o := range p.spared {
			p.begin(o)
		}
		p.spared = nil
	default:
		p.hedging = false
		p.retry()
	}
	return true
}

// loseDisk records that the coordinator's disk has failed, and moves the hints that were planned
// for that disk to other nodes.
func (p *fallbackPlan) loseDisk() {
	p.diskFailed = true
	for i, s := range p.steps {
		if s.state == planned && s.node == p.self {
			p.steps[i].state = sent
			p.replace(s.ask)
		}
	}
}

// retry searches again for a substitute for each waiting owner.
func (p *fallbackPlan) retry() {
	waiting := p.waiting
	p.waiting = nil
	for _, o := range waiting {
		if !p.served(o) {
			p.standIn(o)
		}
	}
}

// standIn plans a message to a substitute for the owner. If there is none, the owner waits.
func (p *fallbackPlan) standIn(owner store.NodeID) {
	if p.mode != store.Strict {
		for _, n := range p.place.fallbacks() {
			if p.up(n) && !p.has(func(s step) bool { return s.node == n }) {
				p.add(n, owner)
				return
			}
		}
	}
	if p.self == "" {
		return
	}
	if !p.diskFailed && !p.asked(p.self, owner) {
		p.add(p.self, owner)
		return
	}
	for _, n := range p.place.list {
		stored := p.has(func(s step) bool { return s.node == n && s.state == done })
		if stored && p.up(n) && !p.place.leaves(n) && !p.asked(n, owner) {
			p.add(n, owner)
			return
		}
	}
	p.wait(owner)
}

func (p *fallbackPlan) wait(owner store.NodeID) {
	if !slices.Contains(p.waiting, owner) {
		p.waiting = append(p.waiting, owner)
	}
}

func (p *fallbackPlan) has(what func(step) bool) bool { return slices.ContainsFunc(p.steps, what) }

func (p *fallbackPlan) asked(node, owner store.NodeID) bool {
	return p.has(func(s step) bool { return s.ask == ask{node, owner} })
}

// served reports whether an owner or one of its substitutes has answered successfully.
func (p *fallbackPlan) served(owner store.NodeID) bool {
	return p.has(func(s step) bool { return s.owner == owner && s.state == done })
}

// latest returns the node most recently planned for an owner, or "" if there is none.
func (p *fallbackPlan) latest(owner store.NodeID) store.NodeID {
	for _, s := range slices.Backward(p.steps) {
		if s.owner == owner {
			return s.node
		}
	}
	return ""
}
