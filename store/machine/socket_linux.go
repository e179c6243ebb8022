package machine

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// Socket returns a connection that reads and writes with raw system calls, which bypass Go's
// scheduler. A connection that is not TCP is returned unchanged.
//
// The scheduler's monitor thread sleeps while the process is idle, which happens thousands of
// times a second even on a busy node. An ordinary system call wakes the monitor, which then checks
// every 20 µs for blocked calls (sysmon in runtime/proc.go). That costs more than the message
// itself. Go's sockets are non-blocking, so the monitor does not need to watch these calls.
func Socket(conn net.Conn) net.Conn {
	if tcp, ok := conn.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			return &rawSocket{Conn: conn, raw: raw}
		}
	}
	return conn
}

type rawSocket struct {
	net.Conn
	raw syscall.RawConn // waits until a call can succeed, and heeds deadlines and Close
}

// syscallBytesMax limits the size of one system call, because the garbage collector cannot stop the
// thread during it.
const syscallBytesMax = 256 << 10

func (s *rawSocket) Read(b []byte) (n int, err error) {
	if len(b) == 0 {
		return 0, nil
	}
	if n, err = s.syscallWhenReady("read", syscall.SYS_READ, s.raw.Read, b); n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (s *rawSocket) Write(b []byte) (n int, err error) {
	for more := 0; n < len(b) && err == nil; n += more {
		more, err = s.syscallWhenReady("write", syscall.SYS_WRITE, s.raw.Write, b[n:])
	}
	return n, err
}

// syscallWhenReady reads or writes once, as soon as the socket is ready.
func (s *rawSocket) syscallWhenReady(
	name string, trap uintptr, when func(func(uintptr) bool) error, b []byte,
) (int, error) {
	var n uintptr
	var code syscall.Errno
	if err := when(func(fd uintptr) bool {
		for code = syscall.EINTR; code == syscall.EINTR; {
			n, _, code = syscall.RawSyscall(trap, fd, uintptr(unsafe.Pointer(&b[0])),
				uintptr(min(len(b), syscallBytesMax)))
		}
		return code != syscall.EAGAIN
	}); err != nil {
		return 0, err
	}

	if code != 0 {
		return 0, &net.OpError{
			Op: name, Net: "tcp", Source: s.LocalAddr(), Addr: s.RemoteAddr(),
			Err: os.NewSyscallError(name, code),
		}
	}
	return int(n), nil
}
