package wire

import (
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/fate"
)

// A Kind is the type of a packet.
type Kind uint8

// Kinds of packets.
const (
	Request Kind = iota
	Reply
	Cancel  // the caller has given up
	Reset   // the receiver does not exist or has died
	Connect // requests a connection
	Segment // data on a socket, or its handshake or end
)

// String returns the kind's name in lower case.
func (k Kind) String() string {
	return [...]string{"request", "reply", "cancel", "reset", "connect", "segment"}[k]
}

// A Fate is how a packet ended.
type Fate uint8

// Fates of packets.
const (
	Delivered Fate = iota
	Ignored        // it arrived after its call or receiver had ended
	Refused        // no process was listening
	Lost           // dropped, even after the last retransmission
	Orphaned       // its sender died before it was sent
)

// String returns the fate's name in lower case.
func (f Fate) String() string {
	return [...]string{"delivered", "ignored", "refused", "lost", "orphaned"}[f]
}

// A Packet is an entry of the trace. Times are relative to the network's creation.
type Packet struct {
	Link      harness.Link
	Kind      Kind
	Method    string // full gRPC method name; empty for socket packets
	Call      uint64 // hash of the call or connection that it belongs to
	Name      uint64 // hash of its kind, call and bytes
	SizeBytes int    // of the message, without metadata
	Sent      time.Duration
	Ended     time.Duration // when it was delivered or given up
	Tries     int           // transmissions
	Fate      Fate
}

// A Tally is a checksum of a trace.
type Tally struct {
	Packets uint64 // number of packets whose fate is known
	Sum     uint64 // sum of the packets' hashes, so independent of their order
}

// Tally returns the sums so far.
func (n *Net) Tally() Tally {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.tally
}

// seal counts and traces a packet with its final fate. It skips a segment that a dying process
// never sent, because whether gRPC closes a connection before the kernel does is a race.
func (n *Net) seal(f *flight, end Fate) {
	if end == Orphaned && f.kind == Segment && f.tries == 0 {
		return
	}
	now := n.now()
	h := fate.Hash(f.name, linkName(f.link), uint64(f.sent), uint64(now), uint64(f.tries),
		uint64(end))
	n.mu.Lock()
	n.tally.Packets++
	n.tally.Sum += h
	n.mu.Unlock()
	if n.opts.Trace != nil {
		n.opts.Trace(Packet{
			Link: f.link, Kind: f.kind, Method: f.method, Call: f.call, Name: f.name,
			SizeBytes: f.size,
			Sent:      f.sent, Ended: now, Tries: f.tries, Fate: end,
		})
	}
}
