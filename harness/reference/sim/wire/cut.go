package wire

import (
	"cmp"
	"context"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
)

// A partition holds the links that one fault blocks, and their counts of dropped packets.
type partition struct {
	links   map[harness.Link]bool
	dropped map[harness.Link]uint64
}

// Block drops every packet on the links from now on, including those in flight. Faults may overlap.
// A second Block for the same fault adds links.
func (n *Net) Block(fault string, links []harness.Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.cuts[fault]
	if p == nil {
		p = &partition{links: map[harness.Link]bool{}, dropped: map[harness.Link]uint64{}}
		n.cuts[fault] = p
	}
	for _, l := range links {
		p.links[l] = true
	}
}

// Unblock unblocks one fault's links and discards its counts. It ignores an unknown fault.
func (n *Net) Unblock(fault string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.cuts, fault)
}

// Dropped counts the packets that the fault has dropped, including retransmissions but not probes.
// It returns nil for an unknown fault.
func (n *Net) Dropped(fault string) map[harness.Link]uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.cuts[fault]
	if p == nil {
		return nil
	}
	out := make(map[harness.Link]uint64, len(p.links))
	for l := range p.links {
		out[l] = p.dropped[l]
	}
	return out
}

// dropIfBlocked reports whether the link is blocked. If count is set, every fault that blocks it
// counts the packet. The caller holds n.mu.
func (n *Net) dropIfBlocked(l harness.Link, count bool) (lost bool) {
	if len(n.cuts) == 0 {
		return false
	}
	l = n.linkBetweenGroups(l)
	for _, p := range n.cuts {
		if p.links[l] {
			lost = true
			if count {
				p.dropped[l]++
			}
		}
	}
	return lost
}

// linkBetweenGroups replaces each end of a link by its group, if it has one; see Options.Crowd.
func (n *Net) linkBetweenGroups(l harness.Link) harness.Link {
	if n.opts.GroupOf == nil {
		return l
	}
	return harness.Link{From: cmp.Or(n.opts.GroupOf(l.From), l.From), To: cmp.Or(n.opts.GroupOf(l.To), l.To)}
}

// echoesPerProbe is the number of echoes per probe, so that a lossy link is not mistaken for a
// blocked one.
const echoesPerProbe = 3

// Probe sends up to three echoes over the link, one after the other, and reports whether one
// arrived. Kernels handle echoes, so the process at the other end need not be running.
func (n *Net) Probe(ctx context.Context, l harness.Link) (bool, error) {
	for i := range uint64(echoesPerProbe) {
		n.mu.Lock()
		name := fate.Hash('p', i)
		effects, lost := n.applyShaping(l, name, 0, false), n.dropIfBlocked(l, false)
		n.mu.Unlock()

		lost = lost || effects.lost
		timer := time.NewTimer(n.latency(l, name, effects.delay))
		select {
		case <-ctx.Done():
			timer.Stop()
			return false, ctx.Err()
		case <-timer.C:
		}

		n.mu.Lock()
		lost = lost || n.dropIfBlocked(l, false)
		n.mu.Unlock()

		if !lost {
			return true, nil
		}
	}
	return false, nil
}
