package wire

import (
	"time"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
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
func (call Kind) String() string {
	return [...]string{"request", "reply", "cancel", "reset", "connect", "segment"}[call]
}

// An Outcome is how a packet ended.
type Outcome uint8

// Fates of packets.
const (
	Delivered Outcome = iota
	Ignored           // it arrived after its call or receiver had ended
	Refused           // no process was listening
	Lost              // dropped, even after the last retransmission
	Orphaned          // its sender died before it was sent
)

// String returns the fate's name in lower case.
func (f Outcome) String() string {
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
	Outcome   Outcome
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

// recordFate counts and traces a packet with its final fate. It skips a segment that a dying
// process never sent, because whether gRPC closes a connection before the kernel does is a race.
func (n *Net) recordFate(p *packet, end Outcome) {
	if end == Orphaned && p.kind == Segment && p.tries == 0 {
		return
	}
	now := n.now()
	h := fate.Hash(p.hash, hashLink(p.link), uint64(p.sentAt), uint64(now), uint64(p.tries), uint64(end))

	n.mu.Lock()
	n.tally.Packets++
	n.tally.Sum += h
	n.mu.Unlock()

	if n.opts.Trace != nil {
		n.opts.Trace(Packet{
			Link:      p.link,
			Kind:      p.kind,
			Method:    p.method,
			Call:      p.callHash,
			Name:      p.hash,
			SizeBytes: p.size,
			Sent:      p.sentAt,
			Ended:     now,
			Tries:     p.tries,
			Outcome:   end,
		})
	}
}
