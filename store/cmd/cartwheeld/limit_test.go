package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/peer"
)

func TestConnectionAboveLimitIsClosed(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer inner.Close()

	l := limitListener(inner, new(atomic.Int64), 2, slog.New(slog.DiscardHandler))
	accepted := make(chan net.Conn, 8)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			accepted <- c
		}
	}()

	dial := func() net.Conn {
		t.Helper()
		c, err := net.Dial("tcp", inner.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}

	dial()
	dial()
	first, second := <-accepted, <-accepted
	third := dial()
	if err := third.SetReadDeadline(time.Now().Add(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := third.Read(make([]byte, 1)); err == nil || errors.Is(err, io.ErrNoProgress) || isTimeout(err) {
		t.Fatalf("the third connection was not closed: %v", err)
	}

	// Closing a connection twice frees only one slot.
	first.Close()
	first.Close()
	dial()
	<-accepted

	fifth := dial()
	if err := fifth.SetReadDeadline(time.Now().Add(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := fifth.Read(make([]byte, 1)); err == nil || isTimeout(err) {
		t.Fatalf("the connection after two was not closed: %v", err)
	}
	second.Close()
}

// A pipeListener accepts the connections that are sent to it.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l:
		return conn, nil
	default:
		return nil, net.ErrClosed
	}
}

func (pipeListener) Close() error   { return nil }
func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func TestFullListenerEvictsOnlyTheIdlestConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pipes := make(pipeListener, 1)
		l := limitListener(pipes, new(atomic.Int64), 3, slog.New(slog.DiscardHandler))
		l.evicts = true
		connect := func() net.Conn { // nil if it is refused
			conn, _ := net.Pipe()
			pipes <- conn
			conn, _ = l.Accept()
			return conn
		}
		call := func(conn net.Conn, length time.Duration) {
			ctx := peer.NewContext(t.Context(), &peer.Peer{LocalAddr: conn.LocalAddr()})
			_, _ = trackCalls(ctx, nil, nil, func(context.Context, any) (any, error) {
				time.Sleep(length)
				return nil, nil
			})
		}
		busy, recent, idle := connect(), connect(), connect()
		var calls sync.WaitGroup
		defer calls.Wait()
		calls.Go(func() { call(busy, time.Minute) })
		call(recent, time.Second)

		for _, step := range []struct {
			after time.Duration
			want  string
		}{
			{3 * time.Second, "accepted false; open: busy true, recent true, idle true"},
			{3 * time.Second, "accepted true; open: busy true, recent true, idle false"},
			{0, "accepted true; open: busy true, recent false, idle false"},
			{0, "accepted false; open: busy true, recent false, idle false"},
		} {
			time.Sleep(step.after)
			isOpen := func(conn net.Conn) bool { return conn.SetDeadline(time.Time{}) == nil }
			got := fmt.Sprintf("accepted %t; open: busy %t, recent %t, idle %t",
				connect() != nil, isOpen(busy), isOpen(recent), isOpen(idle))
			if got != step.want || l.open.Load() != 3 {
				t.Errorf("got %s, with a count of %d; want %s, with 3", got, l.open.Load(), step.want)
			}
		}
	})
}

func isTimeout(err error) bool {
	t, ok := errors.AsType[net.Error](err)
	return ok && t.Timeout()
}
