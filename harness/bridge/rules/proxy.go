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

// A trap is a proxy between a client and its node. It passes on everything until the client sends
// a certain word. The node still gets this word, but from then on the client receives nothing, on
// any connection. If the trap is mute, connections stay open; otherwise they are closed.
type trap struct {
	listener net.Listener
	node     string
	words    [][]byte // the word, as text and in base64
	mute     bool
	sprung   atomic.Bool
	stop     context.CancelFunc
	tasks    sync.WaitGroup
}

// set starts a trap on a loopback address.
func set(ctx context.Context, node, word string, mute bool) (*trap, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("listen for a client: %w", err)
	}
	ctx, stop := context.WithCancel(ctx)
	t := &trap{listener: l, node: node, words: forms(word), mute: mute, stop: stop}
	context.AfterFunc(ctx, func() { _ = l.Close() }) // it ends Accept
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

func (t *trap) address() string { return t.listener.Addr().String() }

// close ends all connections and waits for them.
func (t *trap) close() {
	t.stop()
	t.tasks.Wait()
}

func (t *trap) serve(ctx context.Context, client net.Conn) {
	defer func() { _ = client.Close() }() // data that was held back must not be sent
	if t.sprung.Load() {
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
	context.AfterFunc(over, func() { _, _ = client.Close(), node.Close() }) // it ends both copies
	answers.Go(func() {
		room := make([]byte, 32<<10)
		for {
			n, err := node.Read(room)
			if !t.sprung.Load() {
				// if the client is gone, reading from it fails, too
				_, _ = client.Write(room[:n])
			}
			if err != nil {
				if !t.sprung.Load() {
					cancel()
				}
				return
			}
		}
	})
	t.listen(client, node)
	if t.sprung.Load() {
		if !t.mute {
			_ = client.Close()
		}
		<-ctx.Done() // the node may still be working on the write
	}
}

// listen passes on what the client sends. It returns when the client closes the connection, or
// when the trap is sprung and not mute.
func (t *trap) listen(client, node net.Conn) {
	room, heard := make([]byte, 32<<10), []byte(nil)
	for {
		n, err := client.Read(room)
		heard = append(heard, room[:n]...)
		for _, w := range t.words {
			if bytes.Contains(heard, w) {
				t.sprung.Store(true)
			}
		}
		heard = heard[max(0, len(heard)-len(t.words[0])*2):] // a word may arrive in two parts
		if _, gone := node.Write(room[:n]); err != nil || gone != nil ||
			t.sprung.Load() && !t.mute {
			return
		}
	}
}

// forms returns a word as text and as it may appear inside base64, which depends on its position.
func forms(word string) [][]byte {
	all := [][]byte{[]byte(word)}
	for before := range 3 {
		text := base64.RawStdEncoding.EncodeToString([]byte("..."[:before] + word))
		all = append(all, []byte(text[(before*8+5)/6:(before+len(word))*8/6]))
	}
	return all
}
