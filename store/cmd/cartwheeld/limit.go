package main

import (
	"context"
	"log/slog"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"cartwheel/store/machine"
)

// A limitedListener closes connections above a limit. The client then notices at once and can try
// another node. If the listener only stopped accepting, the client would wait.
type limitedListener struct {
	net.Listener
	limit       int64
	log         *slog.Logger
	open        *atomic.Int64
	logThrottle oncePerSecond // of log lines
	// evicts makes room for a new connection by closing an idle one. The server must run
	// trackCalls.
	evicts bool
	conns  sync.Map // the open connections, as keys of type *countedConn
}

// idleBeforeEviction is how long a connection must have had no call before it may be closed for a
// new one. Other nodes call more often, and an evicted client reconnects for its next call.
const idleBeforeEviction = 5 * time.Second

// limitListener returns a listener that accepts connections while fewer than most are open.
// Listeners may share the count.
func limitListener(l net.Listener, open *atomic.Int64, most int, log *slog.Logger) *limitedListener {
	return &limitedListener{Listener: l, open: open, limit: int64(most), log: log}
}

// adminDebugConnsMax limits the port for operators and that for metrics. Each has its own count,
// so that they answer when clients have used up --connections-max.
const adminDebugConnsMax = 256

// fitConnectionLimits lowers the limits of connections to fit the number of files that the process
// may open. Pebble fails without free descriptors, so connections get little more than half of
// them.
func (s *settings) fitConnectionLimits(files uint64, log *slog.Logger) {
	s.adminDebugConnLimit = int(min(adminDebugConnsMax, files/16))
	if uint64(s.connectionsMax) > files/2 {
		s.connectionsMax = int(files / 2)
		log.Warn("lowered --connections-max to half of the limit of open files",
			"connections_max", s.connectionsMax, "ulimit_n", files)
	}
}

// openFilesLimit returns how many files the process may open.
func openFilesLimit() uint64 {
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return math.MaxUint64
	}
	return files.Cur
}

// A oncePerSecond limits how often something is logged.
type oncePerSecond struct{ last atomic.Int64 }

func (o *oncePerSecond) allow() bool {
	now := time.Now().Unix()
	return o.last.Swap(now) != now
}

func (l *limitedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.open.Add(1) <= l.limit || l.evicts && l.evictIdlest() {
			c := &countedConn{Conn: machine.Socket(conn), accepted: time.Now()}
			c.end = sync.OnceFunc(func() {
				l.conns.Delete(c)
				l.open.Add(-1)
			})
			l.conns.Store(c, nil)
			return c, nil
		}
		l.open.Add(-1)
		l.refuse(conn)
	}
}

// evictIdlest closes the connection that has been idle longest. It reports whether there was one.
func (l *limitedListener) evictIdlest() bool {
	var idlest *countedConn
	longest := idleBeforeEviction
	for key := range l.conns.Range {
		c := key.(*countedConn)
		if idle := c.idleTime(); idle >= longest {
			idlest, longest = c, idle
		}
	}
	if idlest == nil {
		return false
	}

	err := idlest.Close()
	if l.logThrottle.allow() {
		l.log.Warn("closed an idle connection: there are too many",
			"from", idlest.RemoteAddr().String(), "idle", longest, "connections_max", l.limit, "err", err)
	}
	return true
}

// refuse closes a connection. It logs this at most once a second.
func (l *limitedListener) refuse(conn net.Conn) {
	err := conn.Close()
	if l.logThrottle.allow() {
		l.log.Warn("refused a connection: there are too many",
			"from", conn.RemoteAddr().String(), "to", l.Addr().String(), "connections_max", l.limit, "err", err)
	}
}

// A countedConn is subtracted from the count when it is closed.
type countedConn struct {
	net.Conn
	end      func()
	accepted time.Time
	calls    atomic.Int64 // running now
	lastCall atomic.Int64 // when the last call ended, in nanoseconds since accepted
}

func (c *countedConn) idleTime() time.Duration {
	if c.calls.Load() > 0 {
		return 0
	}
	return time.Since(c.accepted) - time.Duration(c.lastCall.Load())
}

// A connAddr leads from a call to its connection, of which gRPC shows only the addresses.
type connAddr struct {
	net.Addr
	conn *countedConn
}

func (c *countedConn) LocalAddr() net.Addr { return connAddr{c.Conn.LocalAddr(), c} }

// trackCalls is an interceptor that records when connections are in use. Their bytes do not show
// that, because idle clients answer pings.
func trackCalls(ctx context.Context, request any, _ *grpc.UnaryServerInfo, serve grpc.UnaryHandler) (any, error) {
	if p, ok := peer.FromContext(ctx); ok {
		if at, ok := p.LocalAddr.(connAddr); ok {
			at.conn.calls.Add(1)
			defer func() {
				at.conn.lastCall.Store(int64(time.Since(at.conn.accepted)))
				at.conn.calls.Add(-1)
			}()
		}
	}
	return serve(ctx, request)
}

func (c *countedConn) Close() error {
	c.end()
	return c.Conn.Close()
}
