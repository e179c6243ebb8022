package wire

import (
	"time"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
)

// A freeze is the state of a frozen process.
type freeze struct {
	queue  []*packet     // the packets from and to it
	thawed chan struct{} // closed by Thaw
}

// Freeze stops a process from sending and receiving until Thaw, and none of its calls returns
// before that. Freezing it again has no effect.
func (n *Net) Freeze(id harness.NodeID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.frozen[id] == nil {
		n.frozen[id] = &freeze{thawed: make(chan struct{})}
	}
}

// thawDelayMax is the longest delay before a thawed process handles a queued packet, or continues a
// goroutine.
const thawDelayMax = 3 * time.Millisecond

// Thaw ends a Freeze. The queued packets are released shortly afterwards, at distinct times.
func (n *Net) Thaw(id harness.NodeID) {
	n.mu.Lock()
	f := n.frozen[id]
	if f == nil {
		n.mu.Unlock()
		return
	}
	delete(n.frozen, id)
	n.thawedAt[id] = time.Now()
	n.mu.Unlock()

	close(f.thawed)
	for _, p := range f.queue {
		d := fate.Between(1, thawDelayMax, fate.Hash(n.decisionHash(p, 't'), uint64(p.sentAt)))
		if p.arrived {
			time.AfterFunc(d, func() { n.deliverToProcess(p) })
		} else {
			time.AfterFunc(d, func() { n.transmitUnlessFrozen(p) })
		}
	}
}

// Frozen reports whether the process is frozen.
func (n *Net) Frozen(id harness.NodeID) bool { return n.freezeOf(id) != nil }

// LastFrozen returns the latest time at which the process was frozen: now if it still is, and the
// zero time if it never was.
func (n *Net) LastFrozen(id harness.NodeID) time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.frozen[id] != nil {
		return time.Now()
	}
	return n.thawedAt[id]
}

func (n *Net) freezeOf(id harness.NodeID) *freeze {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.frozen[id]
}

// AwaitThaw blocks while the process is frozen. The caller must hold no mutex. Goroutines that have
// begun to wait at distinct times also continue at distinct times, so the scheduler does not decide
// their order. A nil Proc is a client, which is never frozen.
func (p *Proc) AwaitThaw() {
	if p == nil {
		return
	}
	n := p.net
	for f := n.freezeOf(p.id); f != nil && !p.isDead(); f = n.freezeOf(p.id) {
		began := n.now()
		<-f.thawed
		time.Sleep(fate.Between(1, thawDelayMax, fate.Hash(n.opts.Seed, 'w', uint64(began))))
	}
}
