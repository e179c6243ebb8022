package wire

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
)

// unreadBytesMax limits the bytes that one end has sent and the other has not read. HTTP/2's flow
// control stays far below it, so a socket that exceeds it fails instead of blocking.
const unreadBytesMax = 64 << 20

// AbortDelayMax is the longest time until a reader learns that its process has been killed. The readers
// of a process learn that at distinct times, so the scheduler does not decide which call fails first.
const AbortDelayMax = 20 * time.Microsecond

// A Socket is one end of a simulated TCP connection. Bytes arrive in order or not at all. A
// dropped segment is retransmitted, and delays the ones after it. If the sender gives up, its end
// of the connection breaks, and the other end is not notified. Write never blocks, so write
// deadlines have no effect. A Socket is safe for concurrent use.
type Socket struct {
	net   *Net
	hash  uint64       // hash of the connection and this end
	link  harness.Link // from this end to the other
	owner *Proc        // nil: a client outside the cluster

	opened chan struct{} // closed when the connection is established or has failed

	mu                sync.Mutex // never held while waiting
	peer              *Socket    // the other end; nil until the connection request has arrived
	wake              sync.Cond  // wakes readers
	established       bool
	closeErr          error // why the socket is closed or broken; nil while it works
	deadline          time.Time
	readDeadlineTimer *time.Timer // wakes readers at the deadline

	// Sending state.
	last   *segment // the newest segment
	sent   uint64   // segments so far
	unread int      // bytes that the other end has not read

	// Receiving state.
	outOfOrder       map[uint64]*segment // out-of-order segments, by number
	next             uint64              // number of the segment that is to be read next
	releaseScheduled bool                // the next segment has arrived, and a timer will release it
	readable         []byte
	peerClosed       bool // the other end has closed, and all its data has arrived
}

// A segment holds the bytes that a process writes to a socket at one instant. The accepting end's
// first segment is empty, and confirms the connection.
type segment struct {
	number uint64
	at     time.Duration
	bytes  []byte
	end    bool // it is the last segment (FIN)
}

// newSocket returns one end of a connection that is not yet established. It returns false if the
// owner is dead.
func (n *Net) newSocket(link harness.Link, owner *Proc, name uint64) (*Socket, bool) {
	s := &Socket{
		net: n, hash: name, link: link, owner: owner, opened: make(chan struct{}),
		outOfOrder: map[uint64]*segment{},
	}
	s.wake.L = &s.mu
	if owner == nil {
		return s, true
	}
	owner.mu.Lock()
	defer owner.mu.Unlock()

	if owner.stopped {
		return nil, false
	}
	owner.sockets[s] = struct{}{}
	return s, true
}

// Write sends b. Writes at the same instant are combined into one segment.
func (s *Socket) Write(b []byte) (int, error) {
	s.mu.Lock()
	if s.closeErr != nil {
		s.mu.Unlock()
		return 0, s.opError("write", s.closeErr)
	}
	if s.unread += len(b); s.unread > unreadBytesMax {
		s.mu.Unlock()
		s.abort()
		return 0, s.opError("write", syscall.ENOBUFS)
	}

	p := s.enqueue(b, false)
	s.mu.Unlock()

	if p != nil {
		s.net.send(p)
	}
	return len(b), nil
}

// enqueue adds bytes, or the end of the stream, to the outgoing data. It returns the packet to
// send, or nil if the data joined an earlier segment of this instant. The caller holds s.mu.
func (s *Socket) enqueue(b []byte, end bool) *packet {
	now := s.net.now()
	if g := s.last; g != nil && g.at == now && len(g.bytes) > 0 {
		g.bytes, g.end = append(g.bytes, b...), g.end || end
		return nil
	}

	g := &segment{number: s.sent, at: now, bytes: append([]byte(nil), b...), end: end}
	s.last = g
	s.sent++
	p := &packet{
		link:        s.link,
		kind:        Segment,
		callHash:    s.hash,
		owner:       s.owner,
		hash:        fate.Hash(uint64(Segment), s.hash, g.number),
		isAbandoned: s.isBroken,
		onLost:      func() { s.breakSilently(syscall.ETIMEDOUT) },
	}

	p.deliver = func() (Outcome, func()) {
		s.mu.Lock() // another goroutine may have appended to the segment
		arrived, to := *g, s.peer
		s.mu.Unlock()
		p.size = len(arrived.bytes)
		return to.receiveSegment(&arrived)
	}
	return p
}

// isBroken reports whether this end's pending data must be discarded. Data written before a Close
// is still sent.
func (s *Socket) isBroken() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closeErr != nil && s.closeErr != net.ErrClosed
}

// receiveSegment receives a segment. Segments may arrive in any order.
func (s *Socket) receiveSegment(g *segment) (Outcome, func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closeErr == net.ErrClosed && g.end:
		// Both ends have closed. Whether gRPC sent anything before closing is a race inside gRPC,
		// which must not show in the trace.
		return Ignored, nil
	case s.closeErr != nil:
		return Refused, s.sendReset
	}
	s.outOfOrder[g.number] = g
	s.releaseNextSegment()
	return Delivered, nil
}

// segmentGapMax is the longest delay between two queued segments becoming readable.
const segmentGapMax = 200 * time.Microsecond

// releaseNextSegment makes the next segment readable if it has arrived, and schedules the following
// one for a distinct later instant. The caller holds s.mu.
func (s *Socket) releaseNextSegment() {
	g := s.outOfOrder[s.next]
	if g == nil || s.releaseScheduled {
		return
	}

	delete(s.outOfOrder, s.next)
	s.next++
	if !s.established {
		s.established = true
		close(s.opened)
	}

	s.readable = append(s.readable, g.bytes...)
	s.peerClosed = s.peerClosed || g.end
	s.wake.Broadcast()
	if s.outOfOrder[s.next] == nil {
		return
	}

	s.releaseScheduled = true
	gap := fate.Between(1, segmentGapMax, fate.Hash(s.net.opts.Seed, 'g', s.hash, s.next, uint64(s.net.now())))
	time.AfterFunc(gap, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.releaseScheduled = false
		s.releaseNextSegment()
	})
}

// Read blocks until something is readable, the other end has closed (io.EOF), the
// connection is broken, or the deadline has passed.
func (s *Socket) Read(b []byte) (int, error) {
	s.mu.Lock()
	for {
		switch {
		case s.closeErr == net.ErrClosed:
		case len(s.readable) > 0 && len(b) > 0:
			n := copy(b, s.readable)
			if s.readable = s.readable[n:]; len(s.readable) == 0 {
				s.readable = nil // release the buffer
			}
			s.mu.Unlock()
			s.peer.acknowledgeRead(n)
			return n, nil
		case s.closeErr == nil && s.peerClosed:
			s.mu.Unlock()
			return 0, io.EOF
		case s.closeErr == nil && !s.deadline.IsZero() && !time.Now().Before(s.deadline):
			s.mu.Unlock()
			return 0, s.opError("read", os.ErrDeadlineExceeded)
		case s.closeErr == nil && len(b) > 0:
			s.wake.Wait()
			continue
		}

		err := s.closeErr
		s.mu.Unlock()

		if err == nil {
			return 0, nil // b is empty
		}
		if errors.Is(err, syscall.ECONNABORTED) {
			time.Sleep(fate.Between(1, AbortDelayMax, fate.Hash(s.hash, 'a')))
		}
		return 0, s.opError("read", err)
	}
}

func (s *Socket) acknowledgeRead(bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unread -= bytes
}

// Close closes this end. The other end reads the remaining data and then io.EOF. If it writes
// again, the connection is reset.
func (s *Socket) Close() error {
	s.mu.Lock()
	if s.closeErr != nil {
		closed := s.closeErr == net.ErrClosed
		s.closeErr = net.ErrClosed
		s.mu.Unlock()
		if closed {
			return s.opError("close", net.ErrClosed)
		}
		return nil
	}

	p := s.enqueue(nil, true)
	s.markClosed(net.ErrClosed)
	s.mu.Unlock()

	s.unregister()
	if p != nil {
		s.net.send(p)
	}
	return nil
}

// abort breaks the socket and sends a reset, as the kernel does when a process dies.
func (s *Socket) abort() {
	if s.breakSilently(syscall.ECONNABORTED) {
		s.sendReset()
	}
}

// breakSilently breaks this end without notifying the other, and reports whether it was still open.
func (s *Socket) breakSilently(cause error) bool {
	s.mu.Lock()
	if s.closeErr != nil {
		s.mu.Unlock()
		return false
	}
	s.markClosed(cause)
	s.mu.Unlock()
	s.unregister()
	return true
}

// markClosed marks the socket as closed or broken, and wakes all waiters. The caller holds s.mu.
func (s *Socket) markClosed(cause error) {
	s.closeErr = cause
	s.outOfOrder = nil
	if !s.established {
		s.established = true
		close(s.opened)
	}
	if s.readDeadlineTimer != nil {
		s.readDeadlineTimer.Stop()
	}
	s.wake.Broadcast()
}

func (s *Socket) unregister() {
	if p := s.owner; p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.sockets, s)
	}
}

// sendReset sends a reset from this end's kernel. A dropped reset is not retransmitted; the next
// incoming segment triggers another.
func (s *Socket) sendReset() {
	s.mu.Lock()
	to := s.peer
	s.mu.Unlock()

	if to == nil {
		return // the peer gets a reset when it answers the connection request
	}

	s.net.send(&packet{
		link:         s.link,
		kind:         Reset,
		callHash:     s.hash,
		noRetransmit: true,
		hash:         fate.Hash(uint64(Reset), s.hash),
		deliver: func() (Outcome, func()) {
			if !to.breakSilently(syscall.ECONNRESET) {
				return Ignored, nil
			}
			return Delivered, nil
		},
	})
}

// SetReadDeadline sets the deadline of current and future Reads. The zero time means no deadline.
func (s *Socket) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.closeErr != nil {
		return s.opError("set", s.closeErr)
	}
	if s.readDeadlineTimer != nil {
		s.readDeadlineTimer.Stop()
		s.readDeadlineTimer = nil
	}

	if s.deadline = t; !t.IsZero() {
		s.readDeadlineTimer = time.AfterFunc(time.Until(t), func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.wake.Broadcast()
		})
	}

	s.wake.Broadcast()
	return nil
}

// SetDeadline is SetReadDeadline, since writes do not block.
func (s *Socket) SetDeadline(t time.Time) error { return s.SetReadDeadline(t) }

// SetWriteDeadline does nothing.
func (s *Socket) SetWriteDeadline(time.Time) error { return nil }

// LocalAddr returns the address of this end's process.
func (s *Socket) LocalAddr() net.Addr { return nodeAddr(s.link.From) }

// RemoteAddr returns the address of the other end's process.
func (s *Socket) RemoteAddr() net.Addr { return nodeAddr(s.link.To) }

func (s *Socket) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "sim", Source: s.LocalAddr(), Addr: s.RemoteAddr(), Err: err}
}

var _ net.Conn = (*Socket)(nil)
