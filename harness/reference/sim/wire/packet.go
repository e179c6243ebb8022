package wire

import (
	"time"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
)

// A packet is a packet in transit.
type packet struct {
	link         harness.Link
	kind         Kind
	method       string
	hash         uint64        // hash of the packet's kind, call and bytes
	callHash     uint64        // hash of the call that it belongs to
	size         int           // bytes
	owner        *Proc         // the sending process; nil for a client or a kernel
	sentAt       time.Duration // time of the first transmission
	tries        int           // transmissions so far
	arrived      bool          // it has reached the receiver's kernel
	forKernel    bool          // the receiver's kernel handles it, even if the process is frozen
	noRetransmit bool          // it is not retransmitted

	// deliver passes the packet to the receiver, and returns its fate and optional follow-up work.
	// That work then runs in the packet's own goroutine.
	deliver     func() (Outcome, func())
	isAbandoned func() bool // reports whether the sender has abandoned it; optional
	onLost      func()      // called when retransmission gives up; optional
}

// send transmits a packet, or queues it while its sender is frozen.
func (n *Net) send(p *packet) {
	p.sentAt = n.now()
	n.transmitUnlessFrozen(p)
}

func (n *Net) transmitUnlessFrozen(p *packet) {
	n.mu.Lock()
	held := n.queueIfFrozen(p, p.link.From)
	n.mu.Unlock()
	if !held {
		n.transmit(p)
	}
}

// queueIfFrozen queues a packet if the process at the given end is frozen, and reports whether it
// did. Packets that a kernel sends or handles are never held. The caller holds n.mu.
func (n *Net) queueIfFrozen(p *packet, at harness.NodeID) bool {
	f := n.frozen[at]
	if f == nil || !p.arrived && p.owner == nil || p.arrived && p.forKernel {
		return false
	}
	f.queue = append(f.queue, p)
	return true
}

// transmit makes one attempt to send the packet, and schedules a retransmission if it is dropped.
func (n *Net) transmit(p *packet) {
	if p.owner != nil && p.owner.isDead() || p.isAbandoned != nil && p.isAbandoned() {
		n.recordFate(p, Orphaned) // its socket was closed when the process died
		return
	}

	p.tries++
	n.mu.Lock()
	var effects packetEffects
	lost := n.dropIfBlocked(p.link, true)
	if !lost {
		effects = n.applyShaping(p.link, p.hash, p.size, true)
	}
	n.mu.Unlock()

	if lost || effects.lost {
		n.retransmit(p)
		return
	}

	d := n.latency(p.link, p.hash, effects.delay)
	if effects.duplicated { // of two duplicates, the kernel keeps the first to arrive
		d = min(d, n.latency(p.link, fate.Hash(p.hash, 'd'), effects.delay))
	}
	time.AfterFunc(d, func() { n.completeTransmission(p) })
}

// retransmit resends a packet with exponential backoff, as TCP does. The pauses have jitter, so
// the packets that a partition held back arrive gradually after the heal.
func (n *Net) retransmit(p *packet) {
	if p.noRetransmit || p.tries > n.opts.RetransmitsMax {
		n.recordFate(p, Lost)
		if p.onLost != nil {
			p.onLost()
		}
		return
	}
	pause := n.opts.RetransmitAfter << (p.tries - 1)
	time.AfterFunc(fate.Between(pause, pause+pause/4, n.decisionHash(p, 'r')), func() { n.transmit(p) })
}

// decisionHash returns the hash for one random decision about a packet at this instant.
func (n *Net) decisionHash(p *packet, decision uint64) uint64 {
	return fate.Hash(n.opts.Seed, decision, hashLink(p.link), uint64(n.now()), p.hash)
}

// completeTransmission completes a transmission, unless the link was blocked while the packet was
// in flight.
func (n *Net) completeTransmission(p *packet) {
	n.mu.Lock()
	lost := n.dropIfBlocked(p.link, true)
	n.mu.Unlock()
	if lost {
		n.retransmit(p)
		return
	}
	p.arrived = true
	n.deliverToProcess(p)
}

// deliverToProcess delivers the packet to the receiving process, or queues it while that is frozen.
func (n *Net) deliverToProcess(p *packet) {
	n.mu.Lock()
	held := n.queueIfFrozen(p, p.link.To)
	n.mu.Unlock()
	if held {
		return
	}
	end, followUp := p.deliver()
	n.recordFate(p, end)
	if followUp != nil {
		followUp()
	}
}
