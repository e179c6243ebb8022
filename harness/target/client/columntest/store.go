package columntest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"cartwheel/harness"
)

// Options describe the store. Nodes is required.
type Options struct {
	Nodes []harness.NodeID
	// Send reports whether a packet gets from one node to another, or to or from
	// [harness.Clients]. By default all packets arrive.
	Send func(from, to harness.NodeID) bool
	// Startup is how long a node refuses connections, after [New] and [Store.Restart].
	Startup time.Duration
	// Handoff is how long a coordinator keeps a hint for a replica that it can reach again.
	Handoff time.Duration
	// Schema contains the CREATE TABLE statements of the CQL tables.
	Schema string
	// Scylla makes lightweight transactions return the old values even if they were applied.
	Scylla bool
	// Unsafe makes Alternator read and write in two steps, as its isolation "unsafe_rmw" does.
	Unsafe bool
	// Stored, if set, is called after each write, possibly concurrently. If it returns an error,
	// the write stays applied, but the client gets that [Code]. Any other error closes the
	// connection.
	Stored func() error
}

// A Code is an error of the CQL protocol.
type Code int

// The errors that the store can send.
const (
	ServerError  Code = 0x0000
	Protocol     Code = 0x000A
	Unavailable  Code = 0x1000
	Overloaded   Code = 0x1001
	WriteTimeout Code = 0x1100
	WriteFailure Code = 0x1500
	Syntax       Code = 0x2000
	Invalid      Code = 0x2200
)

// Error returns the number.
func (c Code) Error() string { return fmt.Sprintf("error %#04x", int(c)) }

// latency is the round-trip time between a coordinator and its replicas.
const latency = 5 * time.Millisecond

// A Store is a fake cluster.
type Store struct {
	o       Options
	tables  map[string]table
	serving sync.WaitGroup

	mu            sync.Mutex                    // guards the fields below; never held while waiting
	writes        map[string][]*replicatedWrite // by table and key, in the order of their timestamps
	startedAt     map[harness.NodeID]time.Time  // when each node was last started
	unreachableAt map[harness.Link]time.Time    // when a node last failed to reach another
}

// A row maps column names to values. Null columns are omitted.
type row map[string]any

// A replicatedWrite is a change of a row, and the nodes that have it.
type replicatedWrite struct {
	change      func(row)
	coordinator harness.NodeID // the coordinator, which keeps hints
	holders     map[harness.NodeID]bool
}

// New returns a store without rows.
func New(o Options) *Store {
	if o.Send == nil {
		o.Send = func(harness.NodeID, harness.NodeID) bool { return true }
	}
	if o.Stored == nil {
		o.Stored = func() error { return nil }
	}

	s := &Store{
		o: o, tables: parseSchema(o.Schema), writes: make(map[string][]*replicatedWrite),
		startedAt: make(map[harness.NodeID]time.Time), unreachableAt: make(map[harness.Link]time.Time),
	}
	for _, n := range o.Nodes {
		s.Restart(n)
	}
	return s
}

// Restart makes a node start again, which takes [Options.Startup]. It keeps its data.
func (s *Store) Restart(n harness.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.startedAt[n] = time.Now()
}

// isStarting reports whether a node's process runs without serving yet.
func (s *Store) isStarting(n harness.NodeID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.startedAt[n]) < s.o.Startup
}

// Close waits until clients have closed all their connections.
func (s *Store) Close() { s.serving.Wait() }

// nodeAtAddress returns the node that the first label of a host name selects, if it accepts
// connections.
func (s *Store) nodeAtAddress(address string) (harness.NodeID, error) {
	host, _, err := net.SplitHostPort(address)
	name, _, _ := strings.Cut(host, ".")
	if err != nil || !slices.Contains(s.o.Nodes, harness.NodeID(name)) {
		return "", fmt.Errorf("there is no node at %q", address)
	}
	if s.isStarting(harness.NodeID(name)) {
		return "", &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	return harness.NodeID(name), nil
}

func (s *Store) quorum() int { return len(s.o.Nodes)/2 + 1 }

// reachableFrom lists the nodes that a node can reach, beginning with itself.
func (s *Store) reachableFrom(coordinator harness.NodeID) []harness.NodeID {
	all := []harness.NodeID{coordinator}
	for _, n := range s.o.Nodes {
		switch {
		case n == coordinator:
		case s.o.Send(coordinator, n) && s.o.Send(n, coordinator) && !s.isStarting(n) && !s.isStarting(coordinator):
			all = append(all, n)
		default:
			s.mu.Lock()
			s.unreachableAt[harness.Link{From: coordinator, To: n}] = time.Now()
			s.mu.Unlock()
		}
	}
	return all
}

// nodesWithHintsDelivered lists the reachable nodes to which a node has already delivered its
// hints. The caller holds mu.
func (s *Store) nodesWithHintsDelivered(coordinator harness.NodeID, reached []harness.NodeID) []harness.NodeID {
	return slices.DeleteFunc(slices.Clone(reached), func(n harness.NodeID) bool {
		return time.Since(s.unreachableAt[harness.Link{From: coordinator, To: n}]) < s.o.Handoff
	})
}

// errConditionFailed means that the condition of a conditional write was not met.
var errConditionFailed = errors.New("the condition does not hold")

// readAndUpdateRow reads a row from the given number of replicas, and returns it. It atomically
// applies change if the row meets the condition. Both functions may be nil.
func (s *Store) readAndUpdateRow(
	coordinator harness.NodeID, key string, replicas int, condition func(row) bool, change func(row),
) (row, error) {
	travel, cancel := context.WithTimeout(context.Background(), latency)
	defer cancel()

	<-travel.Done()
	reach := make(map[harness.NodeID][]harness.NodeID)
	hinted := make(map[harness.NodeID][]harness.NodeID)
	for _, n := range s.o.Nodes {
		reach[n] = s.reachableFrom(n)
	}
	if len(reach[coordinator]) < replicas {
		return nil, Unavailable
	}

	s.mu.Lock()
	old, asked := row{}, reach[coordinator][:replicas]
	for n := range reach {
		hinted[n] = s.nodesWithHintsDelivered(n, reach[n])
	}

	for _, w := range s.writes[key] {
		w.replicateTo(hinted[w.coordinator])
		if slices.ContainsFunc(asked, func(n harness.NodeID) bool { return w.holders[n] }) {
			w.change(old)
		}
	}

	holds := condition == nil || condition(old)
	if holds && change != nil {
		w := &replicatedWrite{change, coordinator, make(map[harness.NodeID]bool)}
		w.replicateTo(reach[coordinator])
		s.writes[key] = append(s.writes[key], w)
	}
	s.mu.Unlock()

	switch {
	case !holds:
		return old, errConditionFailed
	case change != nil:
		return old, s.o.Stored()
	}
	return old, nil
}

func (w *replicatedWrite) replicateTo(to []harness.NodeID) {
	for _, n := range to {
		w.holders[n] = true
	}
}

// union returns the elements of two sets, sorted.
func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}
