package reference

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// A fakeNode is a fake server with answers that the test sets.
type fakeNode struct {
	storepb.UnimplementedKVServer
	storepb.UnimplementedAdminServer
	status  *storepb.StatusReply
	replica *storepb.ReadReplicaReply
	put     func(*storepb.PutRequest) (*storepb.PutReply, error)
	delete  func(*storepb.DeleteRequest) (*storepb.PutReply, error)
	hints   []*storepb.HintStatsReply_Target
}

func (n *fakeNode) HintStats(context.Context, *storepb.HintStatsRequest) (*storepb.HintStatsReply, error) {
	return &storepb.HintStatsReply{Targets: n.hints}, nil
}

func (n *fakeNode) Status(context.Context, *storepb.StatusRequest) (*storepb.StatusReply, error) {
	return n.status, nil
}

func (n *fakeNode) ReadReplica(_ context.Context, r *storepb.ReadReplicaRequest) (*storepb.ReadReplicaReply, error) {
	if n.replica == nil {
		return nil, status.Errorf(codes.Internal, "no copy of %q", r.GetKey())
	}
	return n.replica, nil
}

func (n *fakeNode) Put(_ context.Context, r *storepb.PutRequest) (*storepb.PutReply, error) {
	return n.put(r)
}

func (n *fakeNode) Delete(_ context.Context, r *storepb.DeleteRequest) (*storepb.PutReply, error) {
	return n.delete(r)
}

// fakeCluster is a cluster of such nodes behind real sockets. A nil node is down.
type fakeCluster struct {
	names     []harness.NodeID
	addresses map[harness.NodeID]string
}

func (c *fakeCluster) World() string                   { return "test" }
func (c *fakeCluster) Nodes() []harness.NodeID         { return c.names }
func (c *fakeCluster) Address(n harness.NodeID) string { return c.addresses[n] }
func (c *fakeCluster) Start(context.Context) error     { return nil }
func (c *fakeCluster) Stop(context.Context) error      { return nil }

func start(t *testing.T, nodes ...*fakeNode) *fakeCluster {
	t.Helper()
	c := &fakeCluster{addresses: map[harness.NodeID]string{}}
	for i, n := range nodes {
		id := harness.NodeID("n" + string(rune('1'+i)))
		c.names = append(c.names, id)
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}

		c.addresses[id] = l.Addr().String()
		if n == nil {
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			continue
		}

		s := grpc.NewServer(rpc.ServerOptions()...)
		storepb.RegisterKVServer(s, n)
		storepb.RegisterAdminServer(s, n)
		var wg sync.WaitGroup // one per server, so each cleanup waits only for its own
		wg.Go(func() { _ = s.Serve(l) })
		t.Cleanup(func() { s.Stop(); wg.Wait() })
	}
	return c
}

func TestReadyMeansThatTheRightNodeTakesWrites(t *testing.T) {
	for _, c := range []struct {
		name string
		node *fakeNode
		want string
	}{
		{name: "ready", node: &fakeNode{status: &storepb.StatusReply{Node: "n1"}}},
		{name: "down", want: "ask n1"},
		{
			name: "another node", node: &fakeNode{status: &storepb.StatusReply{Node: "n2"}},
			want: `calls itself "n2"`,
		},
		{name: "fail stop", node: &fakeNode{status: &storepb.StatusReply{
			Node:  "n1",
			Fault: "disk full",
		}}, want: "disk full"},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := NewTarget().Ready(t.Context(), start(t, c.node), "n1")
			if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
	if err := NewTarget().Ready(t.Context(), &fakeCluster{}, "n1"); err == nil ||
		!strings.Contains(err.Error(), "no address") {
		t.Errorf("a node without an address: got %v", err)
	}
}

func TestReadReplicaReturnsTheNodesCopy(t *testing.T) {
	id := store.WriteID{7}
	copied := &storepb.ReadReplicaReply{
		Node: "n2", Owner: true, Context: []byte("token"), State: []byte("bytes"),
		Owners:   []string{"n3", "n1", "n2"},
		Versions: []*storepb.Version{{Value: []byte("v"), WriteId: id[:]}},
	}

	c := start(t, nil, &fakeNode{replica: copied})
	got, err := NewTarget().ReadReplica(t.Context(), c, "n2", "k")
	if err != nil || len(got.Siblings) != 1 || got.Siblings[0] != (harness.Sibling{
		Value: "v",
		Write: id.String(),
	}) || string(got.Token) != "token" || got.State != digest([]byte("bytes")) {
		t.Errorf("got %+v, %v; want the node's sibling, token and digest", got, err)
	}

	owners, err := NewTarget().Replicas(t.Context(), c, "k") // n1 is down, so n2 answers
	if err != nil || len(owners) != 3 || owners[0] != "n3" || owners[1] != "n1" || owners[2] != "n2" {
		t.Errorf("owners: got %v, %v; want n3, n1, n2", owners, err)
	}
	if _, err := NewTarget().Replicas(t.Context(), start(t, nil, nil), "k"); err == nil {
		t.Error("nobody answered, but there are owners")
	}
}

func TestQuietWhenEveryNodeIsSettled(t *testing.T) {
	settled := &fakeNode{status: &storepb.StatusReply{Settled: true}}
	for _, c := range []struct {
		name  string
		other *fakeNode
		want  string // the reason that Quiet returns
		bad   bool
	}{
		{name: "all", other: settled},
		{name: "hints", other: &fakeNode{status: &storepb.StatusReply{Hints: 3}}, want: "n2: 3 hints wait"},
		{
			name: "requests", other: &fakeNode{status: &storepb.StatusReply{InFlight: 1}},
			want: "n2: 1 requests under way",
		},
		{
			name:  "believes down",
			other: &fakeNode{status: &storepb.StatusReply{Peers: []*storepb.PeerStatus{{Node: "n1"}}}},
			want:  "n2: believes n1 down",
		},
		{
			name: "not compared since",
			want: "n2: has not compared equal with n1 since its last change",
			other: &fakeNode{status: &storepb.StatusReply{
				WriteAgeNanos: 5,
				Peers:         []*storepb.PeerStatus{{Node: "n1", Up: true, Compared: true, CleanAgeNanos: 5}},
			}},
		},
		{
			name: "fault", other: &fakeNode{status: &storepb.StatusReply{Fault: "disk full"}},
			want: "n2: takes no writes: disk full",
		},
		{name: "no reason given", other: &fakeNode{status: &storepb.StatusReply{}}, want: "n2: not settled"},
		{name: "down", bad: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := NewTarget().PendingWork(t.Context(), start(t, settled, c.other), nil)
			if got != c.want || (err != nil) != c.bad {
				t.Errorf("got %q, %v; want %q", got, err, c.want)
			}
		})
	}
}

// A put's error decides whether the history records it as failed or as indeterminate.
func TestPutErrorIsRecordedAsDefiniteOrIndeterminate(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()

	for _, c := range []struct {
		name string
		node *fakeNode
		kind harness.Kind
	}{
		{
			name: "written", kind: harness.OK,
			node: &fakeNode{put: func(r *storepb.PutRequest) (*storepb.PutReply, error) {
				return &storepb.PutReply{
					Versions: []*storepb.Version{{WriteId: r.GetWriteId(), ValueElided: true}},
					Context:  []byte("t"),
					Meta:     &storepb.Meta{Coordinator: "n1"},
				}, nil
			}},
		},
		{name: "never left", kind: harness.Fail},
		{
			name: "an error not marked definite", kind: harness.Info,
			node: &fakeNode{put: func(*storepb.PutRequest) (*storepb.PutReply, error) {
				return nil, status.Error(codes.Unavailable, "connection broken")
			}},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			client, err := NewTarget().Open(ctx, start(t, c.node), "n1")
			if err != nil {
				t.Fatal(err)
			}
			defer func() {
				if err := client.Close(); err != nil {
					t.Error(err)
				}
			}()
			got := harness.Perform(ctx, client, harness.Op{F: harness.Put, Key: "k", Value: "v"},
				harness.ReadOptions{}, harness.WriteOptions{})
			if got.Kind != c.kind {
				t.Errorf("got %s (%s), want %s", got.Kind, got.Error, c.kind)
			}
			if c.kind == harness.OK && (len(got.Siblings) != 1 || got.Siblings[0].Value != "v" || got.Meta == nil) {
				t.Errorf("got %+v, want the value v with metadata", got)
			}
		})
	}
}

// A delete's write id is recorded even after an error. It is the only way to match a tombstone to
// one of several indeterminate deletes.
func TestDeleteRecordsItsWriteIDEvenAfterAnError(t *testing.T) {
	for _, broken := range []error{nil, status.Error(codes.Unavailable, "connection broken")} {
		var asked store.WriteID
		n := &fakeNode{delete: func(r *storepb.DeleteRequest) (*storepb.PutReply, error) {
			copy(asked[:], r.GetWriteId())
			return &storepb.PutReply{Versions: []*storepb.Version{{
				Tombstone: true,
				WriteId:   r.GetWriteId(),
			}}}, broken
		}}

		client, err := NewTarget().Open(t.Context(), start(t, n), "n1")
		if err != nil {
			t.Fatal(err)
		}

		got := harness.Perform(t.Context(), client, harness.Op{
			F: harness.Delete, Key: "k",
			Context: []byte("c"),
		}, harness.ReadOptions{}, harness.WriteOptions{})
		if got.Write == "" || got.Write != asked.String() || (got.Kind == harness.OK) != (broken == nil) {
			t.Errorf("got %+v, asked as %s; want that write ID, and ok only without an error", got, asked)
		}
		if err := client.Close(); err != nil {
			t.Error(err)
		}
	}
}

// A clusterWithAdminPorts has separate admin addresses.
type clusterWithAdminPorts struct {
	*fakeCluster
	admin map[harness.NodeID]string
}

func (a clusterWithAdminPorts) AdminAddress(n harness.NodeID) string { return a.admin[n] }

// Clients never use the admin address. The harness always uses it if there is one.
func TestOnlyTheHarnessUsesTheAdminAddress(t *testing.T) {
	front, back := &fakeNode{status: &storepb.StatusReply{Node: "n1", Fault: "asked among clients"}},
		&fakeNode{status: &storepb.StatusReply{Node: "n1"}}
	c, elsewhere := start(t, front), start(t, back)
	apart := clusterWithAdminPorts{c, elsewhere.addresses}
	if err := NewTarget().Ready(t.Context(), apart, "n1"); err != nil {
		t.Errorf("asked at the clients' address: %v", err)
	}
	if err := NewTarget().Ready(t.Context(), clusterWithAdminPorts{c, nil}, "n1"); err == nil ||
		!strings.Contains(err.Error(), "asked among clients") {
		t.Errorf("without a way of its own: %v", err)
	}

	conn, err := NewTarget().Open(t.Context(), clusterWithAdminPorts{&fakeCluster{}, elsewhere.addresses}, "n1")
	if err == nil {
		_ = conn.Close()
		t.Error("a client got in by the harness's way")
	}
}

// A clusterWithConns brings its own connections, numbered by client.
type clusterWithConns struct {
	fakeCluster
	asked []int
}

func (c *clusterWithConns) Conn(client int, _ harness.NodeID) (grpc.ClientConnInterface, error) {
	c.asked = append(c.asked, client)
	return nil, nil
}

func TestClientsAreNumberedInTheOrderOfOpening(t *testing.T) {
	c := &clusterWithConns{}
	target := NewSeededTarget(func(names ...uint64) uint64 { return names[0] })
	for range 3 {
		if _, err := target.Open(t.Context(), c, "n1"); err != nil {
			t.Fatal(err)
		}
	}
	if len(c.asked) != 3 || c.asked[0] != 0 || c.asked[1] != 1 || c.asked[2] != 2 {
		t.Errorf("got %v, want 0 1 2", c.asked)
	}
	if got := target.writeIDSource(2)(9); got != 2 {
		t.Errorf("client 2 draws by the name %d first, want its own", got)
	}
}
