package shaper

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"time"

	"cartwheel/harness"
)

// Queue is the number of the packet filter's queue that the shaper serves.
const Queue = 7

// controlSocket is the shaper's control socket. It is an abstract address, which belongs to the
// pod's network namespace and needs no file.
const controlSocket = "@cartwheel-shaper"

// controlTimeout is the timeout for a shaper to start or respond.
const controlTimeout = 10 * time.Second

// A Fault is what one fault does to a link.
type Fault struct {
	Name  string        `json:"name"`
	Shape harness.Shape `json:"shape"` // its Loss is ignored
}

// A Request changes what is done to packets.
type Request struct {
	// Links replaces all active faults. It is keyed by the sender's IP address. Null changes
	// nothing.
	Links map[string][]Fault `json:"links"`
}

// Reply counts the packets that each active fault has changed or delayed since it was injected, by
// the sender's address and the fault's name.
type Reply struct {
	Hit   map[string]map[string]uint64 `json:"hit"`
	Error string                       `json:"error,omitempty"`
}

// SendRequest sends a request to the shaper in this network namespace and returns its counts. It
// waits up to 10 s for a shaper that is starting.
func SendRequest(ctx context.Context, q Request) (Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, controlTimeout)
	defer cancel()

	conn, err := dial(ctx)
	if err != nil {
		return Reply{}, fmt.Errorf("ask the shaper: %w", err)
	}
	defer func() { _ = conn.Close() }()

	deadline, _ := ctx.Deadline()
	var r Reply
	err = errors.Join(conn.SetDeadline(deadline), json.NewEncoder(conn).Encode(q))
	if err == nil {
		err = json.NewDecoder(conn).Decode(&r)
	}
	if err == nil && r.Error != "" {
		err = errors.New(r.Error)
	}
	if err != nil {
		return Reply{}, fmt.Errorf("ask the shaper: %w", err)
	}
	return r, nil
}

// dial connects to the shaper, and retries until it listens.
func dial(ctx context.Context) (net.Conn, error) {
	for {
		conn, err := (&net.Dialer{}).DialContext(ctx, "unix", controlSocket)
		if err == nil {
			return conn, nil
		}
		retry := time.NewTimer(20 * time.Millisecond)
		select {
		case <-retry.C:
		case <-ctx.Done():
			retry.Stop()
			return nil, err
		}
	}
}

// serveControlRequest serves one connection: a request, a reply.
func serveControlRequest(conn net.Conn, t *faultTable) error {
	defer func() { _ = conn.Close() }()
	if err := conn.SetDeadline(time.Now().Add(controlTimeout)); err != nil {
		return err
	}

	var q Request
	if err := json.NewDecoder(conn).Decode(&q); err != nil {
		return fmt.Errorf("read request: %w", err)
	}

	var r Reply
	if err := t.set(q.Links); err != nil {
		r.Error = err.Error()
	}
	r.Hit = t.hitCounts()
	return json.NewEncoder(conn).Encode(r)
}
