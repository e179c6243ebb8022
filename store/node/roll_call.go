package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/transport"
)

// A rollCall is the step in which a node pings all members before it serves. The answers show
// whether its disk replaces an earlier one, whether its members are in another cluster, and what
// time it is. A node that has started, or has just heard of its cluster, knows none of that.
//
// Members that do not answer within Config.ReplicaTimeout are left out, so a node can start first
// or in a partition. Later pings bring the same facts.
type rollCall struct {
	cluster   uint64
	isDiskNew bool          // the disk has not met all members, so calls of other nodes wait too
	done      chan struct{} // closed when the node may serve
	waiters   atomic.Int64
	cancel    context.CancelFunc

	isAbandoned atomic.Bool // the node was closed before it had its answers, so it must not serve
}

func (r *rollCall) isDone() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// rollCalls owns the goroutines of a node's roll calls.
type rollCalls struct {
	latest atomic.Pointer[rollCall]
	wg     sync.WaitGroup

	mu     sync.Mutex // guards closed, and changes of latest; never held during a wait
	closed bool
}

// Close ends the roll call, and with it the wait of requests.
func (c *rollCalls) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()

	if r := c.latest.Load(); r != nil {
		if !r.isDone() {
			r.isAbandoned.Store(true)
		}
		r.cancel()
	}
	c.wg.Wait()
}

// startRollCall starts a roll call, unless there has been one in the cluster of h.
func (n *Node) startRollCall(h transition.History) {
	c := &n.rollCalls
	c.mu.Lock()
	defer c.mu.Unlock()

	switch earlier := c.latest.Load(); {
	case c.closed, earlier != nil && earlier.cluster == h.Cluster():
		return
	case earlier != nil:
		defer earlier.cancel() // its requests then find the new one
	}

	ctx, cancel := context.WithTimeout(context.Background(), n.config.ReplicaTimeout)
	r := &rollCall{cluster: h.Cluster(), isDiskNew: !n.hasMetAll(h), done: make(chan struct{}), cancel: cancel}
	c.latest.Store(r)

	peers := slices.DeleteFunc(memberIDs(h), func(id store.NodeID) bool { return id == n.config.ID })
	if len(peers) == 0 {
		close(r.done)
		return
	}
	c.wg.Go(func() { n.runRollCall(ctx, r, peers) })
}

// runRollCall asks all peers. It lets the node serve as soon as further answers would change
// nothing.
func (n *Node) runRollCall(ctx context.Context, r *rollCall, peers []store.NodeID) {
	finish := sync.OnceFunc(func() { close(r.done) })
	defer finish()

	// Wait for peers that start a moment later. Until gRPC dials them again, requests would miss
	// them.
	ask := func(ctx context.Context, id store.NodeID) (time.Time, error) {
		pong, err := n.ping(ctx, id, true, grpc.WaitForReady(true))
		return pong.Wall, err
	}

	var asked sync.WaitGroup
	for _, id := range peers {
		asked.Go(func() {
			n.clocks.Poll(ctx, id, ask)
			own, refilled := n.disk.DiskNumbers(n.config.ID)
			isKnownReplacement := own == refilled && !n.isFounding(n.placement.Now())
			if (!r.isDiskNew || isKnownReplacement) && n.clocks.HasMajority() {
				finish()
			}
		})
	}
	asked.Wait()
}

// AwaitRollCall waits until the node has asked its peers what a call depends on. Each call does so
// by itself. A fenced node does not wait, because it refuses in any case.
func (n *Node) AwaitRollCall(ctx context.Context, purpose transport.Purpose) error {
	for n.disk.Fenced() == nil {
		r := n.rollCalls.latest.Load()
		if r.cluster != n.placement.Now().Cluster() { // its roll call is about to start
			return fmt.Errorf("%s has only just heard of its cluster: %w", n.config.ID, store.ErrNotMember)
		}
		if purpose == transport.ToReplicate && !r.isDiskNew {
			return nil
		}

		switch isDone := r.isDone(); {
		case r.isAbandoned.Load():
			return fmt.Errorf("%s was closed before its peers had answered: %w", n.config.ID, store.ErrDown)
		case isDone:
			return nil
		}

		place := int(r.waiters.Add(1))
		select {
		case <-r.done:
		case <-ctx.Done():
		}
		if n.config.Yield != nil {
			n.config.Yield(place)
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%s has just started, and waits for the answers of its peers: %w",
				n.config.ID, store.ErrDown)
		}
	}
	return nil
}

// checkServes returns the error with which the node refuses a call, or nil.
func (n *Node) checkServes(ctx context.Context, purpose transport.Purpose) error {
	switch {
	case purpose == transport.ToGossip && !n.hasPeers(n.placement.Now()):
		return nil // a fenced node learns of its cluster by calling others, but this one knows none
	case purpose == transport.ToGossip, purpose == transport.ToPing:
		return n.disk.CheckNotFenced()
	}

	if err := cmp.Or(n.AwaitRollCall(ctx, purpose), n.disk.CheckNotFenced()); err != nil {
		return err
	}
	if cause := n.conflicts.cause(); cause != nil {
		return fmt.Errorf("%s serves nothing, because %w: %w", n.config.ID, cause, store.ErrReadOnly)
	}
	return nil
}

// ping pings a member, and acts on what it says about itself and this node.
func (n *Node) ping(
	ctx context.Context, to store.NodeID, withClock bool, o ...grpc.CallOption,
) (transport.Pong, error) {
	pong, err := transport.Pinger{
		Self: n.config.ID, Placement: n.placement, Disks: diskWitness{n},
		Dial: func(to store.NodeID) Connection { return n.connInCluster(to, 0) },
	}.Ping(ctx, to, withClock, o...)

	// A fenced node serves no cluster. Silence proves nothing, but a blank node has nothing to come
	// back with.
	hasAnswered := err == nil || pong.Lineage.Cluster != 0 || errors.Is(err, store.ErrReadOnly)
	n.updateConflicts(func(answers map[store.NodeID]transport.Pong) {
		if hasAnswered {
			answers[to] = pong
		} else if answers[to].IsBlank {
			delete(answers, to)
		}
	})
	return pong, err
}
