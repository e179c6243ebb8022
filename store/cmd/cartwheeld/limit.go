package main

import (
	"log/slog"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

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
}

// limitListener returns a listener that accepts connections while fewer than most are open.
// Listeners may share the count.
func limitListener(l net.Listener, open *atomic.Int64, most int, log *slog.Logger) net.Listener {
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
		if l.open.Add(1) <= l.limit {
			end := sync.OnceFunc(func() { l.open.Add(-1) })
			return &countedConn{Conn: machine.Socket(conn), end: end}, nil
		}
		l.open.Add(-1)
		l.refuse(conn)
	}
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
	end func()
}

func (c *countedConn) Close() error {
	c.end()
	return c.Conn.Close()
}
