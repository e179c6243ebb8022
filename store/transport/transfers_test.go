package transport

import (
	"context"
	"errors"
	"slices"
	"testing"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/gossip"
	"cartwheel/store/placement"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// An echoGossip answers gossip with the message that it received.
type echoGossip struct{}

func (echoGossip) Receive(_ context.Context, m gossip.Message) (gossip.Message, error) { return m, nil }

func TestFetchAnswersForAsManyKeysAsFit(t *testing.T) {
	p, _, _, _ := newPeersAndServer(t)
	keys := []store.Key{"a", "bad", "none", "x", "y"}
	got, err := p.Fetch(t.Context(), "n2", 0, keys)
	if err != nil || len(got) != 4 {
		t.Fatalf("%d records of %d, %v: want those that fit into an answer", len(got), len(keys), err)
	}
	if got[0].Set.IsZero() || got[0].SizeBytes < 600<<10 || !got[1].Damaged ||
		got[1].SizeBytes > 0 || !got[2].Set.IsZero() || got[2].Damaged || got[3].Set.IsZero() {
		t.Errorf("got %v %v %v, want a damaged record, a missing record and at least 600 KiB",
			got[1], got[2], got[0].SizeBytes)
	}

	if !got[0].Pruned.Equal(prunedOf("a")) || got[1].Pruned != nil || got[2].Pruned != nil ||
		!got[3].Pruned.Equal(prunedOf("x")) {
		t.Errorf("pruned: %v %v %v %v, want entries only for the first and the last key",
			got[0].Pruned, got[1].Pruned, got[2].Pruned, got[3].Pruned)
	}
	if _, err := p.Fetch(t.Context(), "n2", 1, keys[:1]); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("a key of another partition: %v; want ErrInvalid", err)
	}
}

// Owners accept a handover from a removed node, although they refuse its other calls. Other nodes
// refuse the handover.
func TestOnlyOwnersAcceptHandovers(t *testing.T) {
	p, n, s, _ := newPeersAndServer(t)
	state := storage.State{Key: "k", Set: stateOf("v")}
	if err := p.HandOver(t.Context(), "n2", 0, []storage.State{state}); err != nil {
		t.Fatal(err)
	}

	state.Pruned = prunedOf("k")
	p.opts.Self = "stranger"
	if err := p.HandOver(t.Context(), "n2", 0, []storage.State{state}); err != nil {
		t.Errorf("from one who is no member: %v", err)
	}
	if want := []string{"k: v", "k: v but " + prunedOf("k").String()}; !slices.Equal(n.merges, want) {
		t.Errorf("got %q, want %q", n.merges, want)
	}

	s.Self = "n3"
	if err := p.HandOver(t.Context(), "n2", 0, []storage.State{state}); !errors.Is(err, store.ErrNotOwner) {
		t.Errorf("to one who does not own it: %v", err)
	}
}

func TestGossipGoesToAnAddress(t *testing.T) {
	_, n, _, _ := newPeersAndServer(t)
	peers := GossipPeers{Dial: func(m store.Member) grpc.ClientConnInterface {
		if m.Address != "2" {
			return nil
		}
		return n
	}}

	m := gossip.Message{
		From: store.Member{ID: "n1", Address: "1"}, Digest: 7,
		History: transition.History{}.Encode(),
	}

	got, err := peers.Gossip(t.Context(), store.Member{Address: "2"}, m)
	if err != nil || got.From != m.From || got.Digest != 7 || !slices.Equal(got.History, m.History) {
		t.Errorf("got %+v, %v; want %+v", got, err, m)
	}
	if _, err := peers.Gossip(t.Context(), store.Member{Address: "3"}, m); !errors.Is(err, store.ErrDown) {
		t.Errorf("nobody is there: %v; want ErrDown", err)
	}
}

// commitLeave commits a layout without n2, the server's node.
func commitLeave(h transition.History) (transition.History, error) {
	return h.Commit("n1", h.Newest().Number+1, ring.DefaultRoles([]store.Member{
		{ID: "n1", Address: "1"},
		{ID: "n3", Address: "3"},
	}))
}

// A leaving node checks only once that it has no hints. So it must refuse later hints, even from a
// node that does not know that it is leaving.
func TestNodeThatLeavesTakesNoHints(t *testing.T) {
	p, n, s, _ := newPeersAndServer(t)
	changeServerLayout(t, p, s, commitLeave)
	ctx := t.Context()
	for _, merge := range []func(
		context.Context, transition.Stamp, store.NodeID, store.Key, store.NodeID, version.Set,
	) error{p.Merge, p.Buffer} {
		if err := merge(ctx, currentStamp(p), "n2", "k", "n1", stateOf("milk")); !errors.Is(err, store.ErrNotMember) ||
			!store.Definite(err) {
			t.Errorf("a hint: %v, want a definite ErrNotMember", err)
		}
		if err := merge(ctx, currentStamp(p), "n2", "k", "", stateOf("milk")); err != nil {
			t.Errorf("a copy, of which it is an owner till it has left: %v", err)
		}
	}

	if want := []string{`k for "": milk`, `buffered k for "": milk`}; !slices.Equal(n.merges, want) {
		t.Errorf("merged %q, want %q", n.merges, want)
	}
}

// A blockingDisk blocks merges until it is released.
type blockingDisk struct {
	Local
	begun, free chan struct{}
}

func (d blockingDisk) Merge(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, set version.Set,
) (bool, error) {
	close(d.begun)
	<-d.free
	return d.Local.Merge(ctx, p, key, hintFor, set)
}

// A hint that was admitted before the node learned that it is leaving is stored before the node
// acknowledges the change, so that the handover includes it.
func TestChangeWaitsForHintsThatAreBeingStored(t *testing.T) {
	p, _, s, _ := newPeersAndServer(t)
	own := placement.New(p.opts.Placement.Now())
	d := blockingDisk{Local: s.Local, begun: make(chan struct{}), free: make(chan struct{})}
	s.Placement, s.Local = own, d
	stored := make(chan error, 1)
	go func() {
		stored <- p.Merge(context.Background(), currentStamp(p), "n2", "k", "n1", stateOf("milk"))
	}()
	<-d.begun
	if err := own.Update(commitLeave); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := own.WritesEnded(ctx, own.Now().Newest()); !errors.Is(err, context.Canceled) {
		t.Errorf("the layout without n2 may be acked with a hint on its way to its disk: %v", err)
	}

	close(d.free)
	if err := <-stored; err != nil {
		t.Fatal(err)
	}
	if err := own.WritesEnded(t.Context(), own.Now().Newest()); err != nil {
		t.Error(err)
	}
}
