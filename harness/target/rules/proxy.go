package rules

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// A responseDropper is a proxy between a client and its node. It forwards all traffic until the
// client sends a marker. The node still receives that request, but from then on the client
// receives nothing on any connection. If mute is set, connections stay open; otherwise they are
// closed.
type responseDropper struct {
	listener  net.Listener
	node      string
	markers   [][]byte // the marker, as text and in base64
	mute      bool
	triggered atomic.Bool
	stop      context.CancelFunc
	tasks     sync.WaitGroup
}

// startDropper starts a proxy on a loopback address. word is the marker.
func startDropper(ctx context.Context, node, word string, mute bool) (*responseDropper, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for a client: %w", err)
	}

	ctx, stop := context.WithCancel(ctx)
	t := &responseDropper{listener: l, node: node, markers: markerEncodings(word), mute: mute, stop: stop}
	context.AfterFunc(ctx, func() { _ = l.Close() }) // unblocks Accept
	t.tasks.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			t.tasks.Go(func() { t.serve(ctx, client) })
		}
	})
	return t, nil
}

func (t *responseDropper) address() string { return t.listener.Addr().String() }

// close ends all connections and waits for them.
func (t *responseDropper) close() {
	t.stop()
	t.tasks.Wait()
}

func (t *responseDropper) serve(ctx context.Context, client net.Conn) {
	defer func() { _ = client.Close() }() // withheld responses are discarded

	if t.triggered.Load() {
		if t.mute {
			<-ctx.Done()
		}
		return
	}

	node, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", t.node)
	if err != nil {
		return
	}

	over, cancel := context.WithCancel(ctx)
	var answers sync.WaitGroup
	defer answers.Wait()
	defer cancel()

	// stops both directions
	context.AfterFunc(over, func() { _, _ = client.Close(), node.Close() })
	answers.Go(func() {
		buf := make([]byte, 32<<10)
		for {
			n, err := node.Read(buf)
			if !t.triggered.Load() {
				// if the client is gone, reading from it fails, too
				_, _ = client.Write(buf[:n])
			}
			if err != nil {
				if !t.triggered.Load() {
					cancel()
				}
				return
			}
		}
	})

	t.forwardAndDetectMarker(client, node)
	if t.triggered.Load() {
		if !t.mute {
			_ = client.Close()
		}
		<-ctx.Done() // the node may still be working on the write
	}
}

// forwardAndDetectMarker copies data from the client to the node. It returns when the client closes
// the connection, or when the marker was seen and mute is not set.
func (t *responseDropper) forwardAndDetectMarker(client, node net.Conn) {
	buf, recent := make([]byte, 32<<10), []byte(nil)
	for {
		n, err := client.Read(buf)
		recent = append(recent, buf[:n]...)
		for _, w := range t.markers {
			if bytes.Contains(recent, w) {
				t.triggered.Store(true)
			}
		}
		recent = recent[max(0, len(recent)-len(t.markers[0])*2):] // the marker may span two reads
		if _, writeErr := node.Write(buf[:n]); err != nil || writeErr != nil || t.triggered.Load() && !t.mute {
			return
		}
	}
}

// markerEncodings returns a marker as text, and in base64 at each of the three possible alignments.
func markerEncodings(word string) [][]byte {
	all := [][]byte{[]byte(word)}
	for before := range 3 {
		text := base64.RawStdEncoding.EncodeToString([]byte("..."[:before] + word))
		all = append(all, []byte(text[(before*8+5)/6:(before+len(word))*8/6]))
	}
	return all
}
