package hunt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
)

// A fakeStore is a linearizable store on a fake cluster. Its bugs are optional.
type fakeStore struct {
	*fake.Cluster
	custom       []string      // functions that its client lists, and that always fail
	undeletes    string        // a restart brings back the deleted keys that contain this
	hangsAt      time.Time     // from then on it serves nothing
	dropsEmptyIn string        // the build that acknowledges empty values, and forgets them
	valueMax     int           // it refuses longer values, unless this is 0
	restarting   time.Duration // how long it refuses requests after a restart
	// drops decides whether it acknowledges a put and forgets it
	drops func(key string) bool
	// dropsIn is the same for one value of the setting "build"
	dropsIn map[string]func(key string) bool
	// hides decides whether a node still lacks a key
	hides func(n harness.NodeID, key string) bool
	// refuses decides whether a put or a delete fails
	refuses         func(c fakeClient, function, key string) bool
	beforeInterrupt func() // see [fakeStore.huntUntil]
	restarts        atomic.Int32
	pauses          atomic.Int32
	servesAt        atomic.Int64
	cutAt           atomic.Pointer[time.Time]          // nil without a partition
	leads           func(harness.NodeID) (bool, error) // nil: its protocol cannot ask for a leader

	mu              sync.Mutex
	values, deleted map[string]string
}

func newFakeStore() *fakeStore {
	return &fakeStore{Cluster: fake.New(3), values: map[string]string{}, deleted: map[string]string{}}
}

func (s *fakeStore) Restart(ctx context.Context, n harness.NodeID) error {
	s.mu.Lock()
	maps.Copy(s.values, s.deleted)
	s.mu.Unlock()
	s.restarts.Add(1)
	s.servesAt.Store(time.Now().Add(s.restarting).UnixNano())
	return s.Cluster.Restart(ctx, n)
}

func (s *fakeStore) Pause(ctx context.Context, n harness.NodeID) error {
	s.pauses.Add(1)
	return s.Cluster.Pause(ctx, n)
}

func (s *fakeStore) Cut(ctx context.Context, id string, links []harness.Link) error {
	s.cutAt.Store(new(time.Now()))
	return s.Cluster.Cut(ctx, id, links)
}

func (s *fakeStore) Mend(ctx context.Context, id string) error {
	s.cutAt.Store(nil)
	return s.Cluster.Mend(ctx, id)
}

type fakeLeaderProtocol struct {
	thirdparty.Protocol
	store *fakeStore
}

func (p fakeLeaderProtocol) Leads(_ context.Context, h thirdparty.Hello) (bool, error) {
	return p.store.leads(h.Node)
}

type fakeClient struct {
	*fakeStore
	node  harness.NodeID
	build string
}

func (c fakeClient) serve(ctx context.Context, do func()) error {
	time.Sleep(time.Millisecond)
	alive, _ := c.Alive(ctx, c.node)
	paused, _ := c.Paused(ctx, c.node)
	alive = alive && time.Now().UnixNano() >= c.servesAt.Load()
	if !alive || c.build == "broken" || paused || !c.hangsAt.IsZero() && time.Now().After(c.hangsAt) {
		return harness.NotDone(errors.New("connection refused"))
	}

	for _, peer := range c.Nodes() {
		c.Send(c.node, peer)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	do()
	return nil
}

func (c fakeClient) Get(ctx context.Context, key string, _ harness.ReadOptions) (r harness.Reading, err error) {
	err = c.serve(ctx, func() {
		if value, ok := c.values[key]; ok && (c.hides == nil || !c.hides(c.node, key)) {
			r.Siblings = []harness.Sibling{{Value: value}}
		}
	})
	return r, err
}

func (c fakeClient) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	if c.build == "read-only" || c.refuses != nil && c.refuses(c, harness.Put, key) {
		return harness.Reading{}, harness.NotDone(errors.New("read only"))
	}
	if c.valueMax > 0 && len(value) > c.valueMax {
		return harness.Reading{}, harness.NotDone(errors.New("too large"))
	}
	return harness.Reading{}, c.serve(ctx, func() {
		if own := c.dropsIn[c.build]; own != nil && own(key) || c.drops != nil && c.drops(key) {
			return
		}
		if value == "" && c.build == c.dropsEmptyIn {
			return
		}
		c.values[key] = value
		delete(c.deleted, key)
	})
}

func (c fakeClient) Delete(ctx context.Context, key string, _ []byte, _ harness.WriteOptions) (harness.Reading, error) {
	if c.refuses != nil && c.refuses(c, harness.Delete, key) {
		return harness.Reading{}, harness.NotDone(errors.New("bad request"))
	}
	return harness.Reading{}, c.serve(ctx, func() {
		if value, ok := c.values[key]; ok && c.undeletes != "" && strings.Contains(key, c.undeletes) {
			c.deleted[key] = value
		}
		delete(c.values, key)
	})
}

func (fakeClient) Close() error { return nil }

func (s *fakeStore) describe() *target.Store {
	able := harness.Abilities{Can: []string{harness.Get, harness.Put, harness.Delete}}
	able.Can = append(able.Can, s.custom...)
	open := func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
		return fakeClient{s, h.Node, h.Settings["build"]}, nil
	}

	protocol := thirdparty.NewDriverProtocol(able, open)
	if s.leads != nil {
		protocol = fakeLeaderProtocol{protocol, s}
	}
	return &target.Store{
		Name: "fake", Model: harness.Linearizable, Protocol: protocol,
		Settings: []thirdparty.Setting{{Name: "build", Values: []string{"new", "old", "broken", "read-only"}}},
	}
}

// hunt runs a hunt of the store, and returns its result and its output.
func (s *fakeStore) hunt(t *testing.T, h *Hunt, nemesis string, seeds int) (result.Result, string) {
	t.Helper()
	r, out, err := s.huntUntil(t.Context(), t, h, nemesis, seeds, "")
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return r, out
}

// huntUntil is like hunt, but interrupts the hunt when it prints a text, unless that is empty.
func (s *fakeStore) huntUntil(
	ctx context.Context, t *testing.T, h *Hunt, nemesis string, seeds int, text string,
) (result.Result, string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	h.Job.ExternalNodes, h.Job.Store = s, s.describe()
	h.Job.Nemesis, h.Job.Rate = nemesis, cmp.Or(h.Job.Rate, 30)
	var out strings.Builder
	h.Progressf = func(format string, args ...any) {
		fmt.Fprintf(&out, format+"\n", args...)
		if text != "" && strings.Contains(out.String(), text) {
			if s.beforeInterrupt != nil && ctx.Err() == nil {
				s.beforeInterrupt()
			}
			cancel()
		}
	}

	if h.Workloads == nil {
		h.Workloads = []string{"all"}
	}

	h.Seeds, h.Parts, h.Folder = seeds, 1, cmp.Or(h.Folder, t.TempDir())
	_, err := h.RunPart(ctx)
	r, unread := result.Merge(h.Folder, false)
	return r, out.String(), errors.Join(err, unread)
}
