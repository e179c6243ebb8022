package wire

import (
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
)

// Options configure a network's behavior when no fault is active.
type Options struct {
	Seed       uint64        // determines all random decisions
	LatencyMin time.Duration // one way, fastest packet; default 500us
	LatencyMax time.Duration // one way, slowest packet; default 5ms
	// MessageBytesMax is the size limit of a request or reply; default 4 MiB, as in gRPC.
	MessageBytesMax int
	// RoundArrivalsTo, if set, rounds arrival times up to its multiples, so that packets arrive
	// simultaneously.
	RoundArrivalsTo time.Duration
	// RetransmitsMax is how often a dropped packet is resent. The default is 3, the last of them
	// 1.4 to 1.8s after the first transmission.
	RetransmitsMax int
	// RetransmitAfter is the pause before the first retransmission, which doubles each time;
	// default 200ms, as in Linux.
	RetransmitAfter time.Duration
	// MarkNotSent, if set, wraps the error of a call that definitely reached no process because
	// nothing was listening. Real client libraries mark such errors too.
	MarkNotSent func(error) error
	// UnhashedMethods are those whose replies are not deterministic. Their bytes are left out of the
	// packet's hash.
	UnhashedMethods []string
	// GroupOf, if set, returns the group that a process belongs to, or "". Blocking a group's link
	// blocks that link for all its members.
	GroupOf func(harness.NodeID) harness.NodeID
	// Trace, if set, is called with every packet once its fate is known. It is called
	// concurrently, and must not block.
	Trace func(Packet)
	// Message, if set, is called with every request, reply and reset before it is sent; for a
	// request, in the caller's goroutine. It is called concurrently, and must not block.
	Message func(Message)
}

func (o Options) withDefaults() Options {
	if o.LatencyMin == 0 {
		o.LatencyMin = 500 * time.Microsecond
	}
	if o.LatencyMax == 0 {
		o.LatencyMax = max(5*time.Millisecond, o.LatencyMin)
	}
	if o.MessageBytesMax == 0 {
		o.MessageBytesMax = 4 << 20
	}

	if o.RetransmitsMax == 0 {
		// The store closes a connection if nothing is acknowledged for a second.
		o.RetransmitsMax = 3
	}
	if o.RetransmitAfter == 0 {
		o.RetransmitAfter = 200 * time.Millisecond
	}
	return o
}

// A Net connects processes. It is safe for concurrent use.
type Net struct {
	opts  Options
	epoch time.Time // the times in hashes are relative to this

	mu       sync.Mutex // never held while waiting
	procs    map[harness.NodeID]*Proc
	cuts     map[string]*partition
	shapes   map[string]*shaping
	shaped   map[harness.Link][]*shaping // shapes by link, sorted by fault
	frozen   map[harness.NodeID]*freeze
	thawedAt map[harness.NodeID]time.Time // the end of each process's last freeze
	tally    Tally
}

// New makes a network without processes. Its clock starts now.
func New(o Options) *Net {
	return &Net{
		opts:     o.withDefaults(),
		epoch:    time.Now(),
		procs:    map[harness.NodeID]*Proc{},
		cuts:     map[string]*partition{},
		shapes:   map[string]*shaping{},
		shaped:   map[harness.Link][]*shaping{},
		frozen:   map[harness.NodeID]*freeze{},
		thawedAt: map[harness.NodeID]time.Time{},
	}
}

// now returns the time since the network was created.
func (n *Net) now() time.Duration { return time.Since(n.epoch) }

// latency returns the transit time of the packet with this hash if it is sent now, including the
// extra delay late.
func (n *Net) latency(l harness.Link, name uint64, late time.Duration) time.Duration {
	now := n.now()
	h := fate.Hash(n.opts.Seed, 'l', hashLink(l), uint64(now), name)
	d := fate.Between(n.opts.LatencyMin, n.opts.LatencyMax, h) + late
	if r := n.opts.RoundArrivalsTo; r > 0 {
		d = (now+d+r-1)/r*r - now
	}
	return d
}

func hashLink(l harness.Link) uint64 {
	return fate.Hash(fate.String(string(l.From)), fate.String(string(l.To)))
}
