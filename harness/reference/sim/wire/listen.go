package wire

import (
	"context"
	"net"
	"sync"
	"syscall"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
)

// backlogMax is how many connections may wait for Accept, as Linux has it. More are
// refused.
const backlogMax = 4096

// ListenSockets is like Listen, but serves socket connections instead of intercepted calls.
// Closing the listener does not close the connections that it has accepted.
func (p *Proc) ListenSockets() (net.Listener, error) {
	backlog := make(chan *Socket, backlogMax)
	p.mu.Lock()
	p.backlog = backlog
	p.mu.Unlock()
	if err := p.Listen(); err != nil {
		return nil, err
	}
	return &listener{proc: p, backlog: backlog, closed: make(chan struct{})}, nil
}

type listener struct {
	proc    *Proc
	backlog chan *Socket
	once    sync.Once
	closed  chan struct{}
}

// Accept returns the next connection, or an error once the listener is closed or its
// process is dead.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case s := <-l.backlog:
		return s, nil
	case <-l.closed:
	case <-l.proc.ctx.Done():
	}
	return nil, &net.OpError{Op: "accept", Net: "sim", Addr: l.Addr(), Err: net.ErrClosed}
}

func (l *listener) Addr() net.Addr { return nodeAddr(l.proc.id) }

// Close refuses new connections, and resets those in the backlog.
func (l *listener) Close() error {
	l.once.Do(func() {
		close(l.closed)
		l.proc.mu.Lock()
		l.proc.backlog = nil
		l.proc.mu.Unlock()
		for {
			select {
			case s := <-l.backlog:
				s.abort()
			default:
				return
			}
		}
	})
	return nil
}

// Connect opens a socket from a client outside the cluster. For intercepted calls, use [Net.Dial].
func (n *Net) Connect(ctx context.Context, client, to harness.NodeID) (net.Conn, error) {
	return n.connect(ctx, harness.Link{From: client, To: to}, nil)
}

// Connect opens a socket from this process. For intercepted calls, use [Proc.Dial].
func (p *Proc) Connect(ctx context.Context, to harness.NodeID) (net.Conn, error) {
	return p.net.connect(ctx, harness.Link{From: p.id, To: to}, p)
}

// connect opens a connection and waits until it is established. If nothing listens, it is refused
// after a round trip. If there is no response, the request is retransmitted until the sender gives
// up or ctx is done.
func (n *Net) connect(ctx context.Context, link harness.Link, owner *Proc) (net.Conn, error) {
	name := fate.Hash(uint64(Connect), hashLink(link), uint64(n.now()))
	near, ok := n.newSocket(link, owner, fate.Hash(name, 1))
	if !ok {
		return nil, &net.OpError{Op: "dial", Net: "sim", Addr: nodeAddr(link.To), Err: syscall.ENETDOWN}
	}

	n.send(&packet{
		link:        link,
		kind:        Connect,
		callHash:    name,
		hash:        name,
		owner:       owner,
		forKernel:   true,
		deliver:     func() (Outcome, func()) { return n.accept(near, fate.Hash(name, 2)) },
		isAbandoned: near.isBroken,
		onLost:      func() { near.breakSilently(syscall.ETIMEDOUT) },
	})

	select {
	case <-near.opened:
	case <-ctx.Done():
		near.breakSilently(syscall.ECONNABORTED) // a late response will get a reset
		return nil, near.opError("dial", ctx.Err())
	}

	near.mu.Lock()
	err := near.closeErr
	near.mu.Unlock()
	if err != nil {
		return nil, near.opError("dial", err)
	}
	return near, nil
}

// accept handles a connection request, and creates the server's end of the connection.
func (n *Net) accept(near *Socket, name uint64) (Outcome, func()) {
	replyLink := harness.Link{From: near.link.To, To: near.link.From}
	p := n.listeningProc(replyLink.From)
	var far *Socket
	ok := p != nil
	if ok {
		far, ok = n.newSocket(replyLink, p, name)
	}
	if !ok {
		return Refused, func() { n.refuseConnection(near, replyLink, name) }
	}

	near.mu.Lock()
	near.peer = far
	near.mu.Unlock()

	far.mu.Lock()
	far.peer, far.established = near, true
	close(far.opened)
	f := far.enqueue(nil, false)
	f.owner = nil // the kernel responds, even if the process is frozen
	far.mu.Unlock()

	if !p.addToBacklog(far) {
		far.breakSilently(syscall.ECONNREFUSED)
		return Refused, func() { n.refuseConnection(near, replyLink, name) }
	}
	return Delivered, func() { n.send(f) }
}

// addToBacklog puts a connection into the backlog and reports whether there was room in it.
func (p *Proc) addToBacklog(s *Socket) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case p.backlog <- s: // a nil backlog has no room
		return true
	default:
		return false
	}
}

// refuseConnection sends the reset with which a kernel refuses a connection.
func (n *Net) refuseConnection(near *Socket, replyLink harness.Link, name uint64) {
	n.send(&packet{
		link:         replyLink,
		kind:         Reset,
		callHash:     name,
		noRetransmit: true,
		hash:         fate.Hash(uint64(Reset), name),
		deliver: func() (Outcome, func()) {
			if !near.breakSilently(syscall.ECONNREFUSED) {
				return Ignored, nil
			}
			return Delivered, nil
		},
	})
}
