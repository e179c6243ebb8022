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
	isUp  func(store.NodeID) bool
	self  store.NodeID // the coordinator of a write; empty for a read, which leaves no hints

	diskFailed bool       // the coordinator's disk has failed and cannot store hints
	steps      []planStep // in the order they were planned
	// owners for which no node has been found yet
	waiting []store.NodeID

	// hedging is set while a read skips some owners (see hedge.go). No fallback node is asked
	// during that time.
	hedging        bool
	deferredOwners []store.NodeID // owners that were not asked yet
}

// A planStep is a planned message to a node, with its progress.
type planStep struct {
	replicaRequest
	state stepState
}

type stepState uint8

const (
	stepPlanned stepState = iota
	stepSent              // sent, or abandoned before it was sent
	stepDone              // the node answered successfully
)

// planOwner plans the first request for an owner.
func (p *fallbackPlan) planOwner(owner store.NodeID) {
	if p.isUp(owner) {
		p.addStep(owner, owner)
	} else {
		p.planFallback(owner)
	}
}

func (p *fallbackPlan) addStep(node, owner store.NodeID) {
	p.steps = append(p.steps, planStep{replicaRequest: replicaRequest{node, owner}})
}

// addSentStep records a step that started outside the plan: the coordinator's local write.
func (p *fallbackPlan) addSentStep(req replicaRequest) {
	p.steps = append(p.steps, planStep{replicaRequest: req, state: stepSent})
}

// markDone records a successful answer. It retries the waiting owners, because a node that has
// stored a write can also store the hints that no other node accepted.
func (p *fallbackPlan) markDone(req replicaRequest) {
	for i := range p.steps {
		if p.steps[i].replicaRequest == req {
			p.steps[i].state = stepDone
		}
	}
	if !p.hedging {
		p.retryUnassigned()
	}
}

// replaceNode plans a substitute for a node that failed or did not answer in time. It does nothing
// if the owner is already served or a substitute was already planned.
func (p *fallbackPlan) replaceNode(req replicaRequest) {
	if p.isServed(req.owner) || p.lastPlannedNode(req.owner) != req.node {
		return
	}
	if p.hedging {
		p.markUnassigned(req.owner)
		return
	}
	p.planFallback(req.owner)
}

// widen widens a hedged read by one stage. The first call plans the skipped owners, the second
// plans fallbacks for the owners that failed. It returns false if no stage is left.
func (p *fallbackPlan) widen() bool {
	switch {
	case !p.hedging:
		return false
	case len(p.deferredOwners) > 0:
		for _, o := range p.deferredOwners {
			p.planOwner(o)
		}
		p.deferredOwners = nil
	default:
		p.hedging = false
		p.retryUnassigned()
	}
	return true
}

// markDiskFailed records that the coordinator's disk has failed, and moves the hints that were
// planned for that disk to other nodes.
func (p *fallbackPlan) markDiskFailed() {
	p.diskFailed = true
	for i, s := range p.steps {
		if s.state == stepPlanned && s.node == p.self {
			p.steps[i].state = stepSent
			p.replaceNode(s.replicaRequest)
		}
	}
}

// retryUnassigned searches again for a substitute for each waiting owner.
func (p *fallbackPlan) retryUnassigned() {
	waiting := p.waiting
	p.waiting = nil
	for _, o := range waiting {
		if !p.isServed(o) {
			p.planFallback(o)
		}
	}
}

// planFallback plans a message to a substitute for the owner. If there is none, the owner waits.
func (p *fallbackPlan) planFallback(owner store.NodeID) {
	if p.mode != store.Strict {
		for _, n := range p.place.fallbacks() {
			if p.isUp(n) && !p.hasStep(func(s planStep) bool { return s.node == n }) {
				p.addStep(n, owner)
				return
			}
		}
	}

	if p.self == "" {
		return
	}
	if !p.diskFailed && !p.isPlanned(p.self, owner) {
		p.addStep(p.self, owner)
		return
	}

	for _, n := range p.place.list {
		stored := p.hasStep(func(s planStep) bool { return s.node == n && s.state == stepDone })
		if stored && p.isUp(n) && !p.place.isLeaving(n) && !p.isPlanned(n, owner) {
			p.addStep(n, owner)
			return
		}
	}
	p.markUnassigned(owner)
}

func (p *fallbackPlan) markUnassigned(owner store.NodeID) {
	if !slices.Contains(p.waiting, owner) {
		p.waiting = append(p.waiting, owner)
	}
}

func (p *fallbackPlan) hasStep(what func(planStep) bool) bool {
	return slices.ContainsFunc(p.steps, what)
}

func (p *fallbackPlan) isPlanned(node, owner store.NodeID) bool {
	return p.hasStep(func(s planStep) bool { return s.replicaRequest == replicaRequest{node, owner} })
}

// isServed reports whether an owner or one of its substitutes has answered successfully.
func (p *fallbackPlan) isServed(owner store.NodeID) bool {
	return p.hasStep(func(s planStep) bool { return s.owner == owner && s.state == stepDone })
}

// lastPlannedNode returns the node most recently planned for an owner, or "" if there is none.
func (p *fallbackPlan) lastPlannedNode(owner store.NodeID) store.NodeID {
	for _, s := range slices.Backward(p.steps) {
		if s.owner == owner {
			return s.node
		}
	}
	return ""
}
