package wire

import (
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/fate"
)

// A flight is a packet in transit.
type flight struct {
	link    harness.Link
	kind    Kind
	method  string
	name    uint64        // hash of the packet's kind, call and bytes
	call    uint64        // hash of the call that it belongs to
	size    int           // bytes
	owner   *Proc         // the sending process; nil for a client or a kernel
	sent    time.Duration // time of the first transmission
	tries   int           // transmissions so far
	arrived bool          // it has reached the receiver's kernel
	kernel  bool          // the receiver's kernel handles it, even if the process is frozen
	once    bool          // it is not retransmitted

	// deliver passes the packet to the receiver, and returns its fate and optional follow-up work.
	// That work then runs in the packet's own goroutine.
	deliver func() (Fate, func())
	gone    func() bool // reports whether the sender has abandoned it; optional
	lost    func()      // called when retransmission gives up; optional
}

// send transmits a packet, or queues it while its sender is frozen.
func (n *Net) send(f *flight) {
	f.sent = n.now()
	n.depart(f)
}

func (n *Net) depart(f *flight) {
	n.mu.Lock()
	held := n.hold(f, f.link.From)
	n.mu.Unlock()
	if !held {
		n.transmit(f)
	}
}

// hold queues a packet if the process at the given end is frozen, and reports whether it did.
// Packets that a kernel sends or handles are never held. The caller holds n.mu.
func (n *Net) hold(f *flight, at harness.NodeID) bool {
	waiting, frozen := n.frozen[at]
	if !frozen || !f.arrived && f.owner == nil || f.arrived && f.kernel {
		return false
	}
	n.frozen[at] = append(waiting, f)
	return true
}

// transmit makes one attempt to send the packet, and schedules a retransmission if it is dropped.
func (n *Net) transmit(f *flight) {
	if f.owner != nil && f.owner.dead() || f.gone != nil && f.gone() {
		n.seal(f, Orphaned) // its socket was closed when the process died
		return
	}
	f.tries++
	n.mu.Lock()
	var effects packetEffects
	lost := n.lose(f.link, true)
	if !lost {
		effects = n.disturb(f.link, f.name, f.size, true)
	}
	n.mu.Unlock()
	if lost || effects.lost {
		n.retransmit(f)
		return
	}
	d := n.latency(f.link, f.name, effects.late)
	if effects.twin { // of two duplicates, the kernel keeps the first to arrive
		d = min(d, n.latency(f.link, fate.Hash(f.name, 'd'), effects.late))
	}
	time.AfterFunc(d, func() { n.arrive(f) })
}

// retransmit resends a packet with exponential backoff, as TCP does. The pauses have jitter, so
// the packets that a partition held back arrive gradually after the heal.
func (n *Net) retransmit(f *flight) {
	if f.once || f.tries > n.opts.RetransmitsMax {
		n.seal(f, Lost)
		if f.lost != nil {
			f.lost()
		}
		return
	}
	pause := n.opts.RetransmitAfter << (f.tries - 1)
	time.AfterFunc(fate.Between(pause, pause+pause/4, n.roll(f, 'r')), func() { n.transmit(f) })
}

// roll returns the hash for one random decision about a packet at this instant.
func (n *Net) roll(f *flight, decision uint64) uint64 {
	return fate.Hash(n.opts.Seed, decision, linkName(f.link), uint64(n.now()), f.name)
}

// arrive completes a transmission, unless the link was blocked while the packet was in flight.
func (n *Net) arrive(f *flight) {
	n.mu.Lock()
	lost := n.lose(f.link, true)
	n.mu.Unlock()
	if lost {
		n.retransmit(f)
		return
	}
	f.arrived = true
	n.hand(f)
}

// hand delivers the packet to the receiving process, or queues it while that is frozen.
func (n *Net) hand(f *flight) {
	n.mu.Lock()
	held := n.hold(f, f.link.To)
	n.mu.Unlock()
	if held {
		return
	}
	end, then := f.deliver()
	n.seal(f, end)
	if then != nil {
		then()
	}
}

// Freeze stops a process from sending and receiving until Thaw. Freezing it again has no effect.
func (n *Net) Freeze(id harness.NodeID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, ok := n.frozen[id]; !ok {
		n.frozen[id] = []*flight{}
	}
}

// thawTime is the longest delay before a thawed process handles a queued packet.
const thawTime = 3 * time.Millisecond

// Thaw ends a Freeze. The queued packets are released shortly afterwards, at distinct times.
func (n *Net) Thaw(id harness.NodeID) {
	n.mu.Lock()
	waiting := n.frozen[id]
	delete(n.frozen, id)
	n.mu.Unlock()
	for _, f := range waiting {
		d := fate.Between(1, thawTime, fate.Hash(n.roll(f, 't'), uint64(f.sent)))
		if f.arrived {
			time.AfterFunc(d, func() { n.hand(f) })
		} else {
			time.AfterFunc(d, func() { n.depart(f) })
		}
	}
}

// Frozen reports whether the process is frozen.
func (n *Net) Frozen(id harness.NodeID) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, ok := n.frozen[id]
	return ok
}
