package machine

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"syscall"
	"testing"

	"golang.org/x/net/nettest"
)

// connPair returns the two ends of a TCP connection on loopback.
func connPair(t *testing.T) (near, far net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	if near, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if far, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); far.Close() })
	return near, far
}

func TestSocketIsAConnection(t *testing.T) {
	nettest.TestConn(t, func() (_, _ net.Conn, stop func(), _ error) {
		near, far := connPair(t)
		return Socket(near), Socket(far), func() { near.Close(); far.Close() }, nil
	})
}

func TestWriteLargerThanAllBuffersArrivesWhole(t *testing.T) {
	near, far := connPair(t)
	sent := make([]byte, 16<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent) // it never fails
	written := make(chan int)
	go func() {
		n, _ := Socket(near).Write(sent)
		near.Close()
		written <- n
	}()
	got, err := io.ReadAll(Socket(far))
	if n := <-written; err != nil || n != len(sent) || !bytes.Equal(got, sent) {
		t.Errorf("of %d bytes %d were written and %d read: %v; want all, unchanged", len(sent), n, len(got), err)
	}
}

func TestResetIsNotReportedAsEOF(t *testing.T) {
	near, far := connPair(t)
	if err := errors.Join(far.(*net.TCPConn).SetLinger(0), far.Close()); err != nil {
		t.Fatal(err)
	}
	s := Socket(near)
	if _, err := s.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("read: %v, want ECONNRESET", err)
	}
	if n, err := s.Write([]byte("x")); n != 0 || !errors.Is(err, syscall.EPIPE) {
		t.Errorf("wrote %d: %v, want 0 bytes and EPIPE", n, err)
	}
}
