package gossip

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

// A fakeKeeper is a history in memory.
type fakeKeeper struct {
	mu sync.Mutex
	h  transition.History
	g  *Gossip // notified of changes
}

func (k *fakeKeeper) Now() transition.History {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.h
}

func (k *fakeKeeper) Encoded() ([]byte, uint64) {
	b := k.Now().Encode()
	sum := sha256.Sum256(b)
	return b, binary.BigEndian.Uint64(sum[:])
}

func (k *fakeKeeper) Merge(_ context.Context, _ store.Member, other transition.History) (transition.History, error) {
	return k.change(func(h transition.History) (transition.History, error) {
		return transition.Merge(h, other)
	})
}

func (k *fakeKeeper) change(f func(transition.History) (transition.History, error)) (transition.History, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	h, err := f(k.h)
	if err == nil && !bytes.Equal(h.Encode(), k.h.Encode()) {
		k.h = h
		k.g.Changed()
	}
	return k.h, err
}

// A testNetwork is some nodes that gossip, by address.
type testNetwork struct {
	t     *testing.T
	mu    sync.Mutex
	nodes map[string]*fakeKeeper
	cut   map[string]bool // isolated addresses
}

// A fakePeers is one node's fake network connection to the others.
type fakePeers struct {
	w    *testNetwork
	from string
}

func (p fakePeers) Gossip(ctx context.Context, to store.Member, m Message) (Message, error) {
	time.Sleep(time.Millisecond)
	p.w.mu.Lock()
	k, cut := p.w.nodes[to.Address], p.w.cut[to.Address] || p.w.cut[p.from]
	p.w.mu.Unlock()
	if k == nil || cut {
		return Message{}, store.ErrDown
	}
	return k.g.Receive(ctx, m)
}

func (n *testNetwork) start(id store.NodeID, h transition.History, seeds ...string) *fakeKeeper {
	n.t.Helper()
	k := &fakeKeeper{h: h}
	var err error
	k.g, err = Start(Options{
		Self: store.Member{ID: id, Address: address(id)}, Keeper: k, Peers: fakePeers{n, address(id)},
		Seeds: seeds,
		Rand: func(names ...uint64) uint64 {
			f := fnv.New64a()
			fmt.Fprint(f, id, names)
			return f.Sum64()
		},
	})
	if err != nil {
		n.t.Fatal(err)
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	n.nodes[address(id)] = k
	return k
}

func address(id store.NodeID) string { return string(id) + ":7070" }

func withNetwork(t *testing.T, f func(t *testing.T, n *testNetwork)) {
	synctest.Test(t, func(t *testing.T) {
		n := &testNetwork{t: t, nodes: map[string]*fakeKeeper{}, cut: map[string]bool{}}
		f(t, n)
		for _, k := range n.nodes {
			if err := k.g.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

func members(ids ...store.NodeID) (out []store.Member) {
	for _, id := range ids {
		out = append(out, store.Member{ID: id, Address: address(id)})
	}
	return out
}

func initialHistory(t *testing.T, ids ...store.NodeID) transition.History {
	t.Helper()
	l, err := ring.New(ring.Options{Members: members(ids...), Partitions: 4})
	if err != nil {
		t.Fatal(err)
	}
	return transition.New(l)
}

func commit(ids ...store.NodeID) func(h transition.History) (transition.History, error) {
	return func(h transition.History) (transition.History, error) {
		return h.Commit(ids[0], h.Newest().Number+1, ring.DefaultRoles(members(ids...)))
	}
}

// hasSameHistory reports whether two nodes have the same history.
func (k *fakeKeeper) hasSameHistory(other *fakeKeeper) bool {
	_, a := k.Encoded()
	_, b := other.Encoded()
	return a == b
}

func TestJoinSpreadsToAllNodes(t *testing.T) {
	withNetwork(t, func(t *testing.T, n *testNetwork) {
		var nodes []*fakeKeeper
		for _, id := range []store.NodeID{"n1", "n2", "n3", "n4"} {
			nodes = append(nodes, n.start(id, initialHistory(t, "n1", "n2", "n3", "n4")))
		}

		joiner := n.start("n5", transition.History{}, address("n2"), address("n9"))
		time.Sleep(30 * time.Second)
		if !joiner.hasSameHistory(nodes[0]) {
			t.Fatal("the new node has not heard of the cluster")
		}
		if got := nodes[1].g.Waiting(); !slices.Equal(got, members("n5")) {
			t.Errorf("its seed has seen %v waiting", got)
		}

		n.mu.Lock()
		n.cut[address("n3")] = true
		n.mu.Unlock()

		if _, err := nodes[0].change(commit("n1", "n2", "n3", "n4", "n5")); err != nil {
			t.Fatal(err)
		}

		time.Sleep(500 * time.Millisecond)
		for i, k := range []*fakeKeeper{nodes[1], nodes[3], joiner} {
			if !k.hasSameHistory(nodes[0]) {
				t.Errorf("%d has not heard in half a second: it was not pushed", i)
			}
		}
		if len(nodes[1].g.Waiting()) > 0 {
			t.Error("the new node has a role and is still shown waiting")
		}

		time.Sleep(10 * time.Minute) // unreachable members are never dropped
		n.mu.Lock()
		clear(n.cut)
		n.mu.Unlock()

		time.Sleep(30 * time.Second)
		if !nodes[2].hasSameHistory(nodes[0]) {
			t.Error("the node that was cut off has not heard after the heal")
		}

		told := nodes[0].g.Stats().Sent
		time.Sleep(time.Hour)
		if s := nodes[0].g.Stats(); s.Sent != told || s.Rounds < 1000 {
			t.Errorf("nothing is new, but histories were sent: %+v, %d before", s, told)
		}
	})
}

// A node that waits to join contacts every member in turn. An operator can then add it on any
// member, even on one that has restarted.
func TestWaitingNodeContactsEveryMember(t *testing.T) {
	withNetwork(t, func(t *testing.T, n *testNetwork) {
		var nodes []*fakeKeeper
		for _, id := range []store.NodeID{"n1", "n2", "n3", "n4", "n6", "n7", "n8", "n9"} {
			nodes = append(nodes, n.start(id, initialHistory(t, "n1", "n2", "n3", "n4", "n6", "n7", "n8", "n9")))
		}
		joiner := n.start("n5", transition.History{}, address("n2"))
		for range 60 {
			if time.Sleep(100 * time.Millisecond); joiner.hasSameHistory(nodes[0]) {
				break
			}
		}
		// A round takes at most 1.25s.
		time.Sleep(time.Duration(len(nodes)) * 1250 * time.Millisecond)
		for i, k := range nodes {
			if got := k.g.Waiting(); !slices.Equal(got, members("n5")) {
				t.Errorf("%d has seen %v waiting, want n5", i, got)
			}
		}
	})
}

func TestOneExchangeMergesInBothDirections(t *testing.T) {
	withNetwork(t, func(t *testing.T, n *testNetwork) {
		h, err := commit("n1", "n2", "n3")(initialHistory(t, "n1", "n2", "n4"))
		if err != nil {
			t.Fatal(err)
		}
		a := n.start("n1", h.Acked("n1", h.Newest()))
		b := n.start("n2", h.Acked("n2", h.Newest()))
		if err := a.g.exchange(t.Context(), members("n2")[0], false); err != nil {
			t.Fatal(err)
		}
		if !a.hasSameHistory(b) || a.Now().Next("n1").Ack.Number+b.Now().Next("n2").Ack.Number > 0 {
			t.Error("the notes of one have not reached the other")
		}
	})
}

func TestRemovedNodeGetsTheHistoryButIsIgnored(t *testing.T) {
	withNetwork(t, func(t *testing.T, n *testNetwork) {
		h := initialHistory(t, "n1", "n2", "n3", "n4")
		removed, err := h.ForceRemove("n1", 2, "n4")
		if err != nil {
			t.Fatal(err)
		}

		n1, n4 := n.start("n1", removed), n.start("n4", h)
		// The removed node commits a conflicting change.
		if _, err := n4.change(commit("n4", "n2", "n3")); err != nil {
			t.Fatal(err)
		}

		_, before := n1.Encoded()
		time.Sleep(20 * time.Second)
		if _, now := n1.Encoded(); now != before {
			t.Error("a removed node was believed")
		}
		if n4.g.Stats().Received == 0 {
			t.Error("a removed node was not told")
		}
	})
}

func TestForeignClusterIsReportedAndNeverMerged(t *testing.T) {
	withNetwork(t, func(t *testing.T, n *testNetwork) {
		a := n.start("n1", initialHistory(t, "n1", "n2", "n3"))
		b := n.start("m1", initialHistory(t, "m1", "m2", "m3"), address("n1"))
		_, before := a.Encoded()
		time.Sleep(time.Minute)
		if _, now := a.Encoded(); now != before {
			t.Error("histories of two clusters were joined")
		}
		if err := b.g.Forked()["n1"]; !errors.Is(err, transition.ErrForked) || b.g.Stats().Forked != 1 {
			t.Errorf("got %v, want ErrForked, counted once", err)
		}
		a.g.logForeignCluster("m1", transition.ErrForked)
		a.g.logForeignCluster("m1", nil)
		if len(a.g.Forked()) > 0 {
			t.Error("a node that is no longer forked is still listed")
		}
	})
}

func TestGarbageAndWrongAddressesAreErrors(t *testing.T) {
	withNetwork(t, func(t *testing.T, n *testNetwork) {
		a := n.start("n1", initialHistory(t, "n1", "n2", "n3"))
		n.start("n2", initialHistory(t, "n1", "n2", "n3"))
		if err := a.g.exchange(t.Context(), store.Member{ID: "n3", Address: address("n2")}, false); !errors.Is(err,
			store.ErrInvalid) {
			t.Errorf("n2 answered for n3: %v; want ErrInvalid", err)
		}
		for _, m := range []Message{{}, {From: store.Member{ID: "n2"}, History: []byte("no history")}} {
			if _, err := a.g.Receive(t.Context(), m); !errors.Is(err, store.ErrInvalid) {
				t.Errorf("Receive(%+v) = %v, want ErrInvalid", m, err)
			}
		}
	})
}

func TestNewNodeJoinsOnlyTheClusterOfItsSeeds(t *testing.T) {
	withNetwork(t, func(t *testing.T, n *testNetwork) {
		l, err := ring.New(ring.Options{Members: []store.Member{{ID: "n1", Address: address("n1")}}, Replicas: 1})
		if err != nil {
			t.Fatal(err)
		}

		k := n.start("n3", transition.History{}, address("seed"))
		for _, from := range []store.NodeID{"stranger", "seed"} {
			m := Message{From: store.Member{ID: from, Address: address(from)}, History: transition.New(l).Encode()}
			if _, err := k.g.Receive(t.Context(), m); err != nil || k.Now().Joined() != (from == "seed") {
				t.Errorf("after gossip of %s: joined %t, %v", from, k.Now().Joined(), err)
			}
		}
	})
}
