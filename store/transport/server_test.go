package transport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/placement"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/rpc"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// A fakeNode fakes all of a server's dependencies, and is also an in-process connection to the
// server.
type fakeNode struct {
	methods map[string]method

	mu     sync.Mutex
	merges []string
	limit  int
	work   func(ctx context.Context) error // runs at the start of every call
}

type method struct {
	impl    any
	handler grpc.MethodHandler
}

func (n *fakeNode) RegisterService(desc *grpc.ServiceDesc, impl any) {
	for _, m := range desc.Methods {
		n.methods["/"+desc.ServiceName+"/"+m.MethodName] = method{impl, m.Handler}
	}
}

func (n *fakeNode) Invoke(ctx context.Context, name string, args, reply any, _ ...grpc.CallOption) error {
	m := n.methods[name]
	if sent, ok := metadata.FromOutgoingContext(ctx); ok {
		ctx = metadata.NewIncomingContext(ctx, sent)
	}

	got, err := m.handler(m.impl, ctx, func(into any) error {
		proto.Merge(into.(proto.Message), args.(proto.Message))
		return nil
	}, nil)

	if ctx.Err() != nil {
		return status.FromContextError(ctx.Err()).Err() // the answer comes too late
	}
	if err != nil {
		return err
	}
	proto.Merge(reply.(proto.Message), got.(proto.Message))
	return nil
}

func (n *fakeNode) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, status.Error(codes.Unimplemented, "unary only")
}

type fakeCoordinator struct{ *fakeNode }

func (f fakeCoordinator) Get(ctx context.Context, _ store.Key, _ store.ReadOptions) (store.ReadResult, error) {
	return store.ReadResult{}, f.work(ctx)
}

func (f fakeCoordinator) Write(ctx context.Context, _ store.Write) (store.WriteResult, error) {
	return store.WriteResult{}, f.work(ctx)
}

func (f fakeCoordinator) Forwarded(ctx context.Context, w store.Write) (store.WriteResult, error) {
	return store.WriteResult{Siblings: []store.Sibling{{
		Value: w.Value, WriteID: w.WriteID,
		Tombstone: w.Tombstone,
	}}}, f.work(ctx)
}

type fakeDisk struct{ *fakeNode }

func (f fakeDisk) Get(ctx context.Context, _ ring.Partition, key store.Key) (version.Set, error) {
	return stateOf(string(key)), f.work(ctx)
}

func (f fakeDisk) Recall(ctx context.Context, p ring.Partition, key store.Key) (version.Set, error) {
	return f.Get(ctx, p, "recalled "+key)
}

func (f fakeDisk) Merge(
	ctx context.Context, _ ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.merges = append(f.merges, fmt.Sprintf("%s for %q: %s", key, hintFor, s.Siblings()[0].Value))
	return true, f.work(ctx)
}

func (f fakeDisk) Buffer(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
) (bool, error) {
	return f.Merge(ctx, p, "buffered "+key, hintFor, s)
}

// TreeRoots returns one tree, for partition 0. Each of the fake's sums encodes its position in the
// tree.
func (f fakeDisk) TreeRoots(owned func(ring.Partition) bool) []merkle.Root {
	if !owned(0) || owned(99) {
		return nil
	}
	return []merkle.Root{{Tree: 0, Sum: merkle.Sum{1}}}
}

func (f fakeDisk) TreeGroups(ring.Partition) merkle.Sums { return merkle.Sums{5: {2}} }

func (f fakeDisk) TreeSegments(_ ring.Partition, group int) merkle.Sums {
	return merkle.Sums{6: {3, byte(group)}}
}

// State returns records of 0.6 MiB, so that two fill a reply. The key "bad" is damaged, and "none"
// does not exist.
func (f fakeDisk) State(ctx context.Context, _ ring.Partition, key store.Key) (storage.State, error) {
	switch key {
	case "bad":
		return storage.State{}, store.ErrCorrupt
	case "none":
		return storage.State{}, nil
	}
	return storage.State{
		Key: key, Set: stateOf(string(key) + strings.Repeat(".", 600<<10)),
		Pruned: prunedOf(key),
	}, f.work(ctx)
}

// prunedOf returns the fake's pruned entries for a key. Every second key has some.
func prunedOf(key store.Key) version.Vector {
	if len(key)%2 == 0 {
		return nil
	}
	return version.Vector{{Node: 9, Epoch: 1, Counter: uint64(len(key))}}
}

func (f fakeDisk) MergeAll(ctx context.Context, _ ring.Partition, states []storage.State) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range states {
		f.merges = append(f.merges, fmt.Sprintf("%s: %s", s.Key, s.Set.Siblings()[0].Value))
		if len(s.Pruned) > 0 {
			f.merges[len(f.merges)-1] += " but " + s.Pruned.String()
		}
	}
	return len(states), f.work(ctx)
}

// TreeLeaves returns two leaves per segment. It omits the first if after is its key.
func (f fakeDisk) TreeLeaves(
	ctx context.Context, _ ring.Partition, seg merkle.Segment, after store.Key, limit int,
) ([]merkle.Leaf, bool, error) {
	f.limit = limit
	leaves := []merkle.Leaf{
		{Key: store.Key(fmt.Sprint(seg, "a")), Sum: merkle.Sum{4}},
		{Key: store.Key(fmt.Sprint(seg, "b")), Sum: merkle.Sum{5}},
	}
	if after == leaves[0].Key {
		leaves = leaves[1:]
	}
	if len(leaves) > limit {
		return leaves[:limit], true, f.work(ctx)
	}
	return leaves, false, f.work(ctx)
}

func stateOf(value string) version.Set {
	dot := version.Dot{Node: 1, Epoch: 1, Counter: 1}
	return version.Set{}.Put(nil, version.Version{Dot: dot, Value: []byte(value)})
}

// A recordingDetector is a failure detector that records the results reported to it.
type recordingDetector struct {
	down  bool
	heard []string
}

func (b *recordingDetector) Up(store.NodeID) bool     { return !b.down }
func (b *recordingDetector) Succeeded(n store.NodeID) { b.heard = append(b.heard, "ok") }
func (b *recordingDetector) Failed(n store.NodeID)    { b.heard = append(b.heard, "failed") }
func (b *recordingDetector) takeResults() (heard []string) {
	heard, b.heard = b.heard, nil
	return heard
}
func succeed(context.Context) error         { return nil }
func neverAnswer(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
func failWith(err error) func(context.Context) error {
	return func(context.Context) error { return err }
}

// newPeersAndServer returns a peer client of n1 and the server of n2 that it calls; n3 owns
// nothing.
func newPeersAndServer(t *testing.T) (*Peers, *fakeNode, *Server, *recordingDetector) {
	t.Helper()
	members := []store.Member{{ID: "n1", Address: "1"}, {ID: "n2", Address: "2"}}
	layout, err := ring.New(ring.Options{Members: members, Partitions: 1, Replicas: 2})
	if err != nil {
		t.Fatal(err)
	}

	n := &fakeNode{methods: map[string]method{}, work: succeed}
	placed := placement.New(transition.New(layout))
	s := NewServer(Services{
		Self: "n2", Placement: placed, Coordinator: fakeCoordinator{n},
		Local: fakeDisk{n}, Gossip: echoGossip{},
	})

	s.Register(n)
	b := &recordingDetector{}
	return NewPeers(PeersOptions{
		Self: "n1", Placement: placed, Detector: b,
		Dial: func(id store.NodeID) grpc.ClientConnInterface {
			if id != "n2" {
				return nil
			}
			return n
		},
	}), n, s, b
}

func currentStamp(p *Peers) transition.Stamp { return p.opts.Placement.Now().Stamp() }

func TestPeersReachTheServer(t *testing.T) {
	ctx := context.Background()
	p, n, s, b := newPeersAndServer(t)
	if got, err := p.Get(ctx, currentStamp(p), "n2", "milk"); err != nil || !got.Equal(stateOf("milk")) {
		t.Errorf("get: %v, %v; want milk", got, err)
	}
	if got, err := p.Recall(ctx, currentStamp(p), "n2", "milk"); err != nil || !got.Equal(stateOf("recalled milk")) {
		t.Errorf("recall: %v, %v; want recalled milk", got, err)
	}

	for _, c := range []struct {
		hintFor store.NodeID
		want    error
	}{{"", nil}, {"n1", nil}, {"n2", nil}, {"n3", store.ErrNotOwner}} {
		if err := p.Merge(ctx, currentStamp(p), "n2", "cart", c.hintFor, stateOf("milk")); !errors.Is(err, c.want) {
			t.Errorf("merge for %q: %v, want %v", c.hintFor, err, c.want)
		}
	}

	if err := p.Buffer(ctx, currentStamp(p), "n2", "cart", "n1", stateOf("milk")); err != nil {
		t.Errorf("buffer: %v", err)
	}
	if want := []string{
		`cart for "": milk`, `cart for "n1": milk`, `cart for "": milk`,
		`buffered cart for "n1": milk`,
	}; !slices.Equal(n.merges, want) {
		t.Errorf("merged %q, want %q", n.merges, want)
	}

	for _, tombstone := range []bool{false, true} {
		w := store.Write{Key: "k", WriteID: store.WriteID{5}, Tombstone: tombstone}
		if !tombstone {
			w.Value = []byte("milk")
		}
		res, err := p.Forward(ctx, "n2", w)
		if err != nil || len(res.Siblings) != 1 || string(res.Siblings[0].Value) != string(w.Value) ||
			res.Siblings[0].Tombstone != tombstone {
			t.Errorf("forward: %+v, %v; want only the written version", res, err)
		}
	}

	if err := probe(ctx, p, s.Placement); err != nil {
		t.Error(err)
	}
	if got := b.takeResults(); slices.Contains(got, "failed") {
		t.Errorf("the detector was told %q", got)
	}
}

// Calls for a client request are never throttled, whichever node coordinates it.
func TestOnlyBackgroundCallsAreThrottled(t *testing.T) {
	p, _, s, _ := newPeersAndServer(t)
	arrived, full := 0, error(nil)
	s.Arrived = func(_ context.Context, sizeBytes int) error {
		arrived += sizeBytes
		return full
	}

	for _, c := range []struct {
		request string
		full    error
		want    int // bytes that this call has to get admitted
	}{
		{"r1", nil, 0},
		{"r1", context.Canceled, 0},
		{"", nil, len(stateOf("milk").Encode())},
		{"", context.Canceled, len(stateOf("milk").Encode())},
	} {
		arrived, full = 0, c.full
		err := p.Merge(store.WithRequest(context.Background(), c.request), currentStamp(p),
			"n2", "cart", "", stateOf("milk"))
		if held := c.want > 0 && c.full != nil; arrived != c.want || (err != nil) != held {
			t.Errorf("request %q, gate %v: %d bytes waited, want %d; %v", c.request, c.full, arrived, c.want, err)
		}
	}
}

func TestPeersCompareTrees(t *testing.T) {
	ctx := context.Background()
	p, _, s, _ := newPeersAndServer(t)
	mine := []merkle.Root{{Tree: 0, Sum: merkle.Sum{1}}}
	if equal, roots, err := p.TreeRoots(ctx, "n2", merkle.SumRoots(mine)); !equal || roots != nil || err != nil {
		t.Errorf("equal roots: %v, %v, %v; want true and no roots", equal, roots, err)
	}

	if equal, roots, err := p.TreeRoots(ctx, "n2", merkle.Sum{}); equal || !slices.Equal(roots, mine) || err != nil {
		t.Errorf("other roots: %v, %v, %v; want false, %v", equal, roots, err, mine)
	}
	if sums, err := p.TreeNodes(ctx, "n2", 0, nil); err != nil || !slices.Equal(sums, []merkle.Sums{{5: {2}}}) {
		t.Errorf("groups: %v, %v; want the server's sums of groups", sums, err)
	}
	if sums, err := p.TreeNodes(ctx, "n2", 0, []int{7, 63}); err != nil ||
		!slices.Equal(sums, []merkle.Sums{{6: {3, 7}}, {6: {3, 63}}}) {
		t.Errorf("segments: %v, %v; want the server's sums in groups 7 and 63", sums, err)
	}

	for _, c := range []struct {
		segments []merkle.Segment
		after    store.Key
		limit    int
		want     string
		more     bool
	}{
		{[]merkle.Segment{1, 2}, "", 0, "[1a 1b 2a 2b]", false},
		{[]merkle.Segment{1, 2}, "", 4, "[1a 1b 2a 2b]", false},
		{[]merkle.Segment{1, 2}, "", 3, "[1a 1b 2a]", true},
		{[]merkle.Segment{1, 2}, "", 2, "[1a 1b]", true},
		{[]merkle.Segment{1, 2}, "1a", 2, "[1b 2a]", true},
		{[]merkle.Segment{2}, "2a", 2, "[2b]", false},
		{nil, "", 2, "[]", false},
	} {
		leaves, more, err := p.TreeLeaves(ctx, "n2", 0, c.segments, c.after, c.limit)
		keys := []store.Key{}
		for _, l := range leaves {
			keys = append(keys, l.Key)
		}
		if fmt.Sprint(keys) != c.want || more != c.more || err != nil {
			t.Errorf("leaves of %v behind %q, at most %d: got %v, more %v, %v, want %s, more %v",
				c.segments, c.after, c.limit, keys, more, err, c.want, c.more)
		}
	}

	peer, stamp := peerServer{s: s}, p.currentStamp()
	for name, err := range map[string]error{
		"another format of roots": errorOnly(peer.TreeRoots(ctx,
			&storepb.TreeRootsRequest{Stamp: stamp, Format: merkle.Format + 1, Sum: make([]byte, 16)})),
		"a short sum": errorOnly(
			peer.TreeRoots(ctx, &storepb.TreeRootsRequest{Stamp: stamp, Format: merkle.Format, Sum: []byte{1}})),
		"another format of nodes": errorOnly(
			peer.TreeNodes(ctx, &storepb.TreeNodesRequest{Stamp: stamp, Format: merkle.Format + 1})),
		"no such partition": errorOnly(
			peer.TreeNodes(ctx, &storepb.TreeNodesRequest{Stamp: stamp, Format: merkle.Format, Partition: 1})),
		"no such group": errorOnly(
			peer.TreeNodes(ctx, &storepb.TreeNodesRequest{Stamp: stamp, Format: merkle.Format, Groups: []uint32{64}})),
		"too many groups": errorOnly(peer.TreeNodes(ctx,
			&storepb.TreeNodesRequest{Stamp: stamp, Format: merkle.Format, Groups: make([]uint32, 65)})),
		"another format of leaves": errorOnly(
			peer.TreeLeaves(ctx, &storepb.TreeLeavesRequest{Stamp: stamp, Format: merkle.Format + 1})),
		"no such segment": errorOnly(peer.TreeLeaves(ctx,
			&storepb.TreeLeavesRequest{Stamp: stamp, Format: merkle.Format, Segments: []uint32{4096}})),
	} {
		if err = rpc.Decode(err); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("%s: got %v, want %v", name, err, store.ErrInvalid)
		}
	}
}

func errorOnly[T any](_ T, err error) error { return err }

// A node of another cluster, or with an unexpected id, is treated as down.
func TestPingFindsNodesThatDoNotBelong(t *testing.T) {
	p, _, s, _ := newPeersAndServer(t)
	other, err := ring.New(ring.Options{
		Members:    []store.Member{{ID: "n1", Address: "1"}},
		Partitions: 1, Replicas: 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := probe(context.Background(), p, placement.New(transition.New(other))); err == nil {
		t.Error("a node of another cluster passed")
	}

	s.Self = "n4"
	if err := probe(context.Background(), p, s.Placement); err == nil {
		t.Error("a node of another name passed")
	}
}

func TestCallResultsAreReportedToDetector(t *testing.T) {
	for _, c := range []struct {
		name   string
		work   func(context.Context) error
		cancel time.Duration // when the caller cancels; 0: never
		want   string
	}{
		{name: "an answer", work: succeed, want: "ok"},
		{name: "an error is an answer", work: failWith(store.ErrCorrupt), want: "ok"},
		{name: "so is a missed quorum", work: failWith(&store.QuorumError{Sent: 1}), want: "ok"},
		{name: "silence", work: neverAnswer, want: "failed"},
		{name: "a caller that gave up says nothing", work: neverAnswer, cancel: 10 * time.Millisecond, want: ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, n, _, b := newPeersAndServer(t)
				n.work = c.work
				ctx, cancel := context.WithCancel(context.Background())
				defer cancel()

				if c.cancel > 0 {
					defer time.AfterFunc(c.cancel, cancel).Stop()
				}

				for _, call := range []func() error{
					func() error { _, err := p.Get(ctx, currentStamp(p), "n2", "k"); return err },
					func() error { _, err := p.Forward(ctx, "n2", store.Write{Key: "k"}); return err },
				} {
					err := call()
					if (err == nil) != (c.name == "an answer") {
						t.Errorf("got %v, want success only if the peer answers", err)
					}
					if got := fmt.Sprint(b.takeResults()); got != fmt.Sprint(
						[]string(slices.DeleteFunc([]string{c.want}, func(s string) bool {
							return s == ""
						}))) {
						t.Errorf("the detector was told %s, want %q", got, c.want)
					}
				}
			})
		})
	}
}

// If a client's short deadline ends a forwarded write, the peer is not reported as failed, and the
// outcome is unknown.
func TestShortClientDeadlineIsNoPeerFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, n, _, b := newPeersAndServer(t)
		n.work = neverAnswer
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Millisecond)
		defer cancel()
		began := time.Now()
		_, err := p.Forward(ctx, "n2", store.Write{Key: "k"})
		if err == nil || store.Definite(err) || time.Since(began) != 5*time.Millisecond {
			t.Errorf("got %v after %v, want an indefinite error after 5ms", err, time.Since(began))
		}
		if got := b.takeResults(); len(got) > 0 {
			t.Errorf("the detector was told %q", got)
		}
	})
}

// A garblingConn answers every write with an invalid write id.
type garblingConn struct{}

func (garblingConn) Invoke(_ context.Context, _ string, _, reply any, _ ...grpc.CallOption) error {
	reply.(*storepb.PutReply).Versions = []*storepb.Version{{WriteId: []byte{1}}}
	return nil
}

func (garblingConn) NewStream(
	context.Context, *grpc.StreamDesc, string, ...grpc.CallOption,
) (grpc.ClientStream, error) {
	return nil, status.Error(codes.Unimplemented, "unary only")
}

// The other node has applied the write. Its invalid reply must not be reported to the client as a
// definite failure.
func TestGarbledReplyLeavesAForwardedWriteUnknown(t *testing.T) {
	p := NewPeers(PeersOptions{
		Self: "n1", Placement: placement.New(transition.History{}),
		Detector: &recordingDetector{}, Dial: func(store.NodeID) grpc.ClientConnInterface {
			return garblingConn{}
		},
	})
	_, err := p.Forward(context.Background(), "n2", store.Write{Key: "k"})
	if err == nil || store.Definite(err) {
		t.Errorf("got %v, which is definite: %t; want an indefinite error", err, store.Definite(err))
	}
}

func TestNothingIsSentToANodeThatIsDown(t *testing.T) {
	p, n, _, b := newPeersAndServer(t)
	b.down = true
	n.work = failWith(errors.New("something odd"))
	for _, to := range []store.NodeID{"n2", "stranger"} {
		if err := p.Merge(context.Background(), currentStamp(p), to, "k",
			"", stateOf("v")); !errors.Is(err, store.ErrDown) || !store.Definite(err) {
			t.Errorf("%s: got %v, want a definite ErrDown", to, err)
		}
	}
	if len(n.merges) > 0 || len(b.takeResults()) > 0 {
		t.Error("it was called, or the detector was told")
	}
}

func TestCloseJoinsHandlersAndRefusesLaterCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, n, s, _ := newPeersAndServer(t)
		release := make(chan struct{})
		n.work = func(context.Context) error { <-release; return nil }
		got := make(chan error, 1)
		go func() { _, err := p.Get(context.Background(), currentStamp(p), "n2", "k"); got <- err }()
		synctest.Wait()
		closed := make(chan error, 1)
		go func() { closed <- s.Close() }()
		synctest.Wait()

		select {
		case err := <-closed:
			t.Errorf("Close returned %v, want it to wait for the handler", err)
		default:
		}

		if _, err := p.Get(context.Background(), currentStamp(p), "n2", "k"); !errors.Is(err, store.ErrClosed) ||
			!store.Definite(err) {
			t.Errorf("a later call got %v", err)
		}

		close(release)
		if err := errors.Join(<-got, <-closed, s.Close()); err != nil {
			t.Error(err)
		}
	})
}

// probe pings n2 as a node with some layout.
func probe(ctx context.Context, p *Peers, placement Placement) error {
	_, err := Pinger{Self: "n1", Placement: placement, Dial: p.opts.Dial}.Ping(ctx, "n2", false)
	return err
}
