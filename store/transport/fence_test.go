package transport

import (
	"context"
	"errors"
	"slices"
	"testing"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/placement"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

// changeServerLayout gives the server its own copy of the layout history, and applies change to
// it.
func changeServerLayout(
	t *testing.T, p *Peers, s *Server, change func(transition.History) (transition.History, error),
) {
	t.Helper()
	own := placement.New(p.opts.Placement.Now())
	if err := own.Update(change); err != nil {
		t.Fatal(err)
	}
	s.Placement = own
}

// supersedeLayout adds a settled version with the same members, so that the previous version is no
// longer live.
func supersedeLayout(h transition.History) (transition.History, error) {
	h, err := h.Commit("n2", h.Newest().Number+1, h.Newest().Layout.Roles())
	for _, n := range h.Waits() {
		h = h.Acked(n, h.Newest())
	}
	for _, n := range h.Waits() {
		h = h.Synced(n, h.Newest())
	}
	for _, n := range h.Waits() {
		h = h.SyncAcked(n, h.Newest())
	}
	return h, err
}

// replicaCalls returns every call that a node makes to a replica for client requests and repairs.
func replicaCalls(p *Peers) map[string]func() error {
	ctx := context.Background()
	return map[string]func() error{
		"get":    func() error { _, err := p.Get(ctx, currentStamp(p), "n2", "k"); return err },
		"merge":  func() error { return p.Merge(ctx, currentStamp(p), "n2", "k", "", stateOf("v")) },
		"roots":  func() error { _, _, err := p.TreeRoots(ctx, "n2", [16]byte{}); return err },
		"nodes":  func() error { _, err := p.TreeNodes(ctx, "n2", 0, nil); return err },
		"leaves": func() error { _, _, err := p.TreeLeaves(ctx, "n2", 0, nil, "", 1); return err },
	}
}

func TestRequestWithOutdatedLayoutIsRefused(t *testing.T) {
	p, n, s, _ := newPeersAndServer(t)
	var behind []store.NodeID
	p.opts.Behind = func(peer store.NodeID) { behind = append(behind, peer) }
	changeServerLayout(t, p, s, supersedeLayout)

	for name, call := range replicaCalls(p) {
		behind = nil
		if err := call(); !errors.Is(err, store.ErrWrongRing) || !store.Definite(err) {
			t.Errorf("%s: got %v, want a definite ErrWrongRing", name, err)
		}
		if !slices.Equal(behind, []store.NodeID{"n2"}) {
			t.Errorf("%s: knows less than %v; want n2", name, behind)
		}
	}

	if len(n.merges) > 0 {
		t.Errorf("merged %q, want no merge", n.merges)
	}
}

// A replica trusts a caller with a newer layout, also about who owns the key.
func TestRequestOfANewerLayoutIsServed(t *testing.T) {
	p, n, s, _ := newPeersAndServer(t)
	var behind []store.NodeID
	s.Behind = func(peer store.NodeID) { behind = append(behind, peer) }
	before := p.opts.Placement.Now()
	grown := placement.New(before)
	if err := grown.Update(func(h transition.History) (transition.History, error) {
		return h.Commit("n1", 2, ring.DefaultRoles([]store.Member{
			{ID: "n1", Address: "1"},
			{ID: "n3", Address: "3"},
		}))
	}); err != nil {
		t.Fatal(err)
	}

	p.opts.Placement = grown
	if err := p.Merge(context.Background(), currentStamp(p), "n2", "k", "n3", stateOf("v")); err != nil {
		t.Errorf("a hint for an owner to be: %v", err)
	}
	if len(n.merges) != 1 || !slices.Equal(behind, []store.NodeID{"n1"}) {
		t.Errorf("merged %q, behind %v; want one merge, n1", n.merges, behind)
	}
}

func TestRemovedNodeIsRefusedAndItsRepliesIgnored(t *testing.T) {
	remove := func(who, by store.NodeID) func(transition.History) (transition.History, error) {
		return func(h transition.History) (transition.History, error) {
			l, err := ring.New(ring.Options{Members: []store.Member{
				{ID: "n1", Address: "1"},
				{ID: "n2", Address: "2"},
			}, Partitions: 1, Replicas: 1})
			if err != nil {
				return h, err
			}
			return transition.New(l).ForceRemove(by, 2, who)
		}
	}

	p, _, s, _ := newPeersAndServer(t)
	changeServerLayout(t, p, s, remove("n1", "n2"))
	for name, call := range replicaCalls(p) {
		if err := call(); !errors.Is(err, store.ErrNotMember) {
			t.Errorf("%s of one that was removed: got %v; want ErrNotMember", name, err)
		}
	}

	if _, err := p.Forward(context.Background(), "n2", store.Write{Key: "k"}); !errors.Is(err, store.ErrNotMember) ||
		!store.Definite(err) {
		t.Errorf("forward of one that was removed: %v; want a definite ErrNotMember", err)
	}

	p, n, _, _ := newPeersAndServer(t)
	before := p.opts.Placement.Now()
	own := placement.New(before)
	p.opts.Placement = own
	n.work = func(context.Context) error { // it is removed while it answers
		return own.Update(remove("n2", "n1"))
	}
	if _, err := p.Get(context.Background(), currentStamp(p), "n2", "k"); !errors.Is(err, store.ErrWrongRing) {
		t.Errorf("an answer of one that was removed: %v", err)
	}
	if _, err := p.Get(context.Background(), currentStamp(p), "n2", "k"); !errors.Is(err, store.ErrDown) {
		t.Errorf("after it was removed: %v; want ErrDown", err)
	}

	own = placement.New(before)
	p.opts.Placement = own
	if _, err := p.Forward(context.Background(), "n2", store.Write{Key: "k"}); err == nil || store.Definite(err) {
		t.Errorf("a write that it has done meanwhile: %v; want an unknown outcome", err)
	}
}

func TestNodeThatHasNotJoinedServesNothing(t *testing.T) {
	p, _, s, _ := newPeersAndServer(t)
	s.Placement = placement.New(transition.History{})
	for name, call := range replicaCalls(p) {
		if err := call(); !errors.Is(err, store.ErrNotMember) {
			t.Errorf("%s: got %v, want ErrNotMember", name, err)
		}
	}
	if err := probe(context.Background(), p, p.opts.Placement); err != nil {
		t.Errorf("it is up all the same: %v", err)
	}
}

// A member that has lost its disk restarts at the same address with a new id. It must not answer
// calls for its old id.
func TestNodeRefusesCallsForAnotherID(t *testing.T) {
	p, n, s, b := newPeersAndServer(t)
	dial := p.opts.Dial
	p.opts.Dial = func(id store.NodeID) grpc.ClientConnInterface {
		return WithProtocolHeaders(dial(id), CurrentProtocol, id, 0)
	}
	calls := replicaCalls(p)
	calls["forward"] = func() error {
		_, err := p.Forward(context.Background(), "n2", store.Write{Key: "k"})
		return err
	}

	calls["fetch"] = func() error {
		_, err := p.Fetch(context.Background(), "n2", 0, []store.Key{"k"})
		return err
	}

	calls["hand over"] = func() error {
		return p.HandOver(context.Background(), "n2", 0, []storage.State{{Key: "k", Set: stateOf("v")}})
	}
	calls["ping"] = func() error {
		return probe(context.Background(), p, p.opts.Placement)
	}

	for name, call := range calls {
		s.Self = "n2"
		if err := call(); errors.Is(err, store.ErrElsewhere) {
			t.Errorf("%s of n2 itself: %v, want no ErrElsewhere", name, err)
		}
		n.merges = nil
		b.takeResults()
		s.Self = "n2.2"
		if err := call(); !errors.Is(err, store.ErrElsewhere) || !store.Definite(err) {
			t.Errorf("%s: got %v, want ErrElsewhere, and definite", name, err)
		}
		// the caller of Ping informs the detector itself
		if heard := b.takeResults(); name != "ping" && !slices.Equal(heard, []string{"failed"}) {
			t.Errorf("%s: the detector was told %q, want that n2 has failed", name, heard)
		}
		if len(n.merges) > 0 {
			t.Errorf("%s: merged %q, want no merge", name, n.merges)
		}
	}
}
