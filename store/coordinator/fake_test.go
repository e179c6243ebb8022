package coordinator_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
	"cartwheel/store/admission"
	"cartwheel/store/coordinator"
	"cartwheel/store/placement"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// A testCluster is a five-node cluster in a synctest bubble: one real coordinator and four fake
// replicas. list is the preference list, with three owners and two fallbacks.
type testCluster struct {
	t     *testing.T
	c     *coordinator.Coordinator
	list  []store.NodeID
	self  store.NodeID
	began time.Time

	placement *placement.Placement

	mu     sync.Mutex
	nodes  map[store.NodeID]*fakeReplica
	stamps []transition.Stamp // layout stamps sent to peers, in order
	// what the peers were asked, in order: "put n2", "hint n4 for n2", "get n3", "forward n1"
	asked []string
	down  map[store.NodeID]bool

	buffered      int  // number of writes that let a peer acknowledge from memory
	localBuffered bool // whether the last local write was buffered

	forward func(to store.NodeID) (store.WriteResult, error)
	// Lists a node's keys.
	keys func(position int, want storage.KeyRange) (storage.KeyPage, error)
}

// A fakeReplica is a fake node. records is keyed by owner: the node's own name maps to its own
// record, and any other name to a hint.
type fakeReplica struct {
	behaviour
	records map[store.NodeID]version.Set
	pruned  version.Vector
	events  uint64
}

// A behaviour is how a node answers.
type behaviour struct {
	delay  time.Duration // time before it answers
	err    error         // the error that it returns
	silent bool          // it never answers: the caller waits for its deadline
	taken  func()        // optional; called after each successful request
}

const key = store.Key("cart:1")

// withCluster runs f in a new cluster. self is the coordinator's position in the preference list.
func withCluster(t *testing.T, self int, f func(t *testing.T, c *testCluster)) {
	t.Helper()
	withClusterAndMemory(t, self, math.MaxInt64, f)
}

func withClusterAndMemory(t *testing.T, self int, memoryBytes int64, f func(t *testing.T, c *testCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var members []store.Member
		for i := 1; i <= 5; i++ {
			members = append(members, store.Member{ID: store.NodeID(fmt.Sprintf("n%d", i))})
			members[i-1].Address = string(members[i-1].ID) + ":1"
		}

		layout, err := ring.New(ring.Options{Members: members, Partitions: 1})
		if err != nil {
			t.Fatal(err)
		}

		c := &testCluster{
			t: t, list: layout.PreferenceList(0), began: time.Now(),
			placement: placement.New(transition.New(layout)),
			nodes:     map[store.NodeID]*fakeReplica{}, down: map[store.NodeID]bool{},
		}

		c.self = c.list[self]
		for i, n := range c.list {
			// Each node is slightly slower than the previous one, which fixes the order of
			// answers.
			c.nodes[n] = &fakeReplica{delay: time.Duration(
				i+1) * time.Millisecond, records: map[store.NodeID]version.Set{}}
		}

		c.nodes[c.self].delay = 0
		c.c, err = coordinator.New(coordinator.Options{
			Self: c.self, Placement: c.placement, Replicas: layout.Replicas(), Local: fakeDisk{c},
			Peers: fakePeers{c}, Detector: c, InFlight: 8, ObjectBuffer: true,
			Memory: admission.NewMemory(memoryBytes, func() time.Duration { return 0 }),
			Now:    func() time.Duration { return time.Since(c.began) },
			Keys: func(
				_ context.Context, _ transition.Stamp, of store.NodeID, want storage.KeyRange,
			) (storage.KeyPage, error) {
				return c.keys(slices.Index(c.list, of), want)
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			if err := c.c.Close(); err != nil {
				t.Error(err)
			}
		}()

		f(t, c)
	})
}

func (c *testCluster) Up(n store.NodeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.down[n]
}

// replicaAt returns the node at a position of the preference list.
func (c *testCluster) replicaAt(i int) *fakeReplica { return c.nodes[c.list[i]] }

// markDown marks nodes as down in the failure detector and makes them stop answering.
func (c *testCluster) markDown(positions ...int) {
	for _, i := range positions {
		c.down[c.list[i]] = true
		c.replicaAt(i).silent = true
	}
}

// callLog returns the log of calls to peers, with positions for node names: "put 1" for "put n4".
func (c *testCluster) callLog() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := strings.Join(c.asked, ", ")
	for i, n := range c.list {
		out = strings.ReplaceAll(out, string(n), fmt.Sprint(i))
	}
	return out
}

// simulateCall simulates a call to node n: it applies the node's delay or failure, and then runs f.
func (c *testCluster) simulateCall(ctx context.Context, n store.NodeID, what string, f func(*fakeReplica)) error {
	c.mu.Lock()
	r := c.nodes[n]
	b := r.behaviour
	if n != c.self {
		c.asked = append(c.asked, what)
	}
	c.mu.Unlock()

	if b.silent {
		<-ctx.Done()
		return ctx.Err()
	}

	select {
	case <-time.After(b.delay):
	case <-ctx.Done():
		return ctx.Err()
	}

	if b.err != nil {
		return b.err
	}
	c.mu.Lock()
	defer c.mu.Unlock()

	f(r)
	if b.taken != nil {
		b.taken()
	}
	return nil
}

func (c *testCluster) merge(ctx context.Context, n, hintFor store.NodeID, s version.Set) error {
	what, at := "put "+string(n), n
	if hintFor != "" {
		what, at = fmt.Sprintf("hint %s for %s", n, hintFor), hintFor
	}
	return c.simulateCall(ctx, n, what, func(r *fakeReplica) {
		r.records[at] = version.Merge(r.records[at], s)
	})
}

func (c *testCluster) get(ctx context.Context, n store.NodeID) (s version.Set, err error) {
	err = c.simulateCall(ctx, n, "get "+string(n), func(r *fakeReplica) { s = r.mergedRecords() })
	return s, err
}

func (r *fakeReplica) mergedRecords() (s version.Set) {
	for _, record := range r.records {
		s = version.Merge(s, record)
	}
	return s
}

// writeToReplica writes a value to the record of one node only.
func (c *testCluster) writeToReplica(position int, value string) version.Set {
	n := c.list[position]
	r := c.nodes[n]
	r.records[n] = r.applyWrite(position, r.records[n], storage.Write{Value: []byte(value)})
	return r.records[n]
}

func (r *fakeReplica) applyWrite(position int, s version.Set, write storage.Write) version.Set {
	r.events++
	dot := version.Dot{
		Node: uint64(position + 1), Epoch: 1,
		Counter: r.events,
	}
	return s.Put(write.Past, version.Version{
		Dot: dot, Value: write.Value,
		Tombstone: write.Tombstone, WriteID: write.WriteID,
	})
}

// describeData describes a node's data. For the node at position 1, "1:milk" is its own record and
// "2:milk" is a hint for the node at position 2.
func (c *testCluster) describeData(position int) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []string
	for i, owner := range c.list {
		if s := c.replicaAt(position).records[owner]; !s.IsZero() {
			out = append(out, fmt.Sprintf("%d:%s", i, strings.Join(values(s.Siblings()), "+")))
		}
	}
	return strings.Join(out, " ")
}

func values(siblings []store.Sibling) (out []string) {
	for _, s := range siblings {
		if s.Tombstone {
			out = append(out, "†")
		} else {
			out = append(out, string(s.Value))
		}
	}
	slices.Sort(out)
	return out
}

// formatReplies renders a reply list with positions: "0:ok 3/1:ok".
func (c *testCluster) formatReplies(m store.Meta) string {
	var out []string
	for _, r := range m.Replies {
		name := fmt.Sprint(slices.Index(c.list, r.Node))
		if r.For != "" {
			name += fmt.Sprintf("/%d", slices.Index(c.list, r.For))
		}
		out = append(out, name+":"+r.State.String())
	}
	return strings.Join(out, " ")
}

func (c *testCluster) put(value string, o store.WriteOptions) (store.WriteResult, error) {
	return c.c.Write(context.Background(), store.Write{
		Key: key, Value: []byte(value),
		WriteID: store.WriteID{1}, Options: o,
	})
}

// fakeDisk is the coordinator's own disk.
type fakeDisk struct{ *testCluster }

func (d fakeDisk) Get(ctx context.Context, _ ring.Partition, _ store.Key) (version.Set, error) {
	return d.get(ctx, d.self)
}

func (d fakeDisk) Recall(ctx context.Context, _ ring.Partition, _ store.Key) (version.Set, error) {
	return d.addPruned(d.get(ctx, d.self))(d.self)
}

func (d fakeDisk) Put(
	ctx context.Context, _ ring.Partition, _ store.Key, hintFor store.NodeID, write storage.Write,
) (s version.Set, err error) {
	at := hintFor
	if at == "" {
		at = d.self
	}

	d.mu.Lock()
	r := d.nodes[d.self]
	var uncertain *storage.WriteError
	if refused := r.err; refused != nil && !errors.As(refused, &uncertain) {
		d.mu.Unlock()
		return s, refused
	}

	d.localBuffered = write.Buffered
	r.records[at] = r.applyWrite(slices.Index(d.list, d.self), r.records[at], write)
	s = r.mergedRecords()
	d.mu.Unlock()

	write.OnResult(s)
	// A disk write cannot be cancelled.
	return s, d.simulateCall(context.WithoutCancel(ctx), d.self, "", func(*fakeReplica) {})
}

func (d fakeDisk) Merge(
	ctx context.Context, _ ring.Partition, _ store.Key, hintFor store.NodeID, s version.Set,
) (bool, error) {
	return true, d.merge(ctx, d.self, hintFor, s)
}

// fakePeers are the other nodes.
type fakePeers struct{ *testCluster }

func (p fakePeers) Get(ctx context.Context, at transition.Stamp, to store.NodeID, _ store.Key) (version.Set, error) {
	p.recordStamp(at)
	return p.get(ctx, to)
}

func (p fakePeers) Recall(ctx context.Context, at transition.Stamp, to store.NodeID, _ store.Key) (version.Set, error) {
	p.recordStamp(at)
	return p.addPruned(p.get(ctx, to))(to)
}

// addPruned adds a replica's pruned vector entries to the state that it returned.
func (c *testCluster) addPruned(s version.Set, err error) func(of store.NodeID) (version.Set, error) {
	return func(of store.NodeID) (version.Set, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		s.Vector = s.Vector.Join(c.nodes[of].pruned)
		return s, err
	}
}

func (p fakePeers) Merge(
	ctx context.Context, at transition.Stamp, to store.NodeID, _ store.Key, hintFor store.NodeID, s version.Set,
) error {
	p.recordStamp(at)
	return p.merge(ctx, to, hintFor, s)
}

func (p fakePeers) Buffer(
	ctx context.Context, at transition.Stamp, to store.NodeID, _ store.Key, hintFor store.NodeID, s version.Set,
) error {
	p.recordStamp(at)
	p.mu.Lock()
	p.buffered++
	p.mu.Unlock()
	return p.merge(ctx, to, hintFor, s)
}

func (c *testCluster) recordStamp(at transition.Stamp) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stamps = append(c.stamps, at)
}

func (p fakePeers) Forward(
	ctx context.Context, to store.NodeID, w store.Write,
) (res store.WriteResult, err error) {
	p.mu.Lock()
	p.asked = append(p.asked, "forward "+string(to))
	p.mu.Unlock()
	return p.testCluster.forward(to)
}
