package hint

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/placement"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// fakePeers is a fake of all other nodes: their data and their reachability.
type fakePeers struct {
	mu          sync.Mutex
	down        map[store.NodeID]bool  // according to the failure detector
	cut         map[store.NodeID]bool  // requests are lost
	refuse      map[store.Key]error    // the error to return for a key
	held        map[string]version.Set // by node and key
	inFlight    map[store.NodeID]int
	inFlightMax int
	calls       int
	onMerge     func(to store.NodeID, key store.Key)
	slow        map[store.Key]bool // requests for these keys time out
	owners      []store.NodeID     // of every partition
	dies        int                // if set, requests after this many fail immediately
}

func newFakePeers() *fakePeers {
	return &fakePeers{
		down: map[store.NodeID]bool{}, cut: map[store.NodeID]bool{}, refuse: map[store.Key]error{},
		held: map[string]version.Set{}, inFlight: map[store.NodeID]int{}, slow: map[store.Key]bool{},
		owners: []store.NodeID{"n1", "n2", "n3"},
	}
}

// history returns a settled layout in which the owners own every partition.
func (p *fakePeers) history(t *testing.T) transition.History {
	t.Helper()
	var members []store.Member
	for _, n := range p.owners {
		members = append(members, store.Member{ID: n, Address: string(n) + ":1"})
	}
	l, err := ring.New(ring.Options{Members: members, Partitions: 32, Replicas: len(members)})
	if err != nil {
		t.Fatal(err)
	}
	return transition.New(l)
}

func (p *fakePeers) Up(n store.NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.down[n]
}

func (p *fakePeers) setUp(n store.NodeID, up bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.down[n] = !up
}

func (p *fakePeers) setCut(n store.NodeID, cut bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut[n] = cut
}

// Merge takes 10ms, or blocks until the deadline if the link is cut.
func (p *fakePeers) Merge(
	ctx context.Context, _ transition.Stamp, to store.NodeID, key store.Key, hintFor store.NodeID, s version.Set,
) error {
	p.mu.Lock()
	p.calls++
	p.inFlight[to]++
	p.inFlightMax = max(p.inFlightMax, p.inFlight[to])
	cut, refusal, onMerge := p.cut[to] || p.slow[key], p.refuse[key], p.onMerge
	dead := 0 < p.dies && p.dies < p.calls
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		p.inFlight[to]--
		p.mu.Unlock()
	}()

	if dead {
		return io.EOF
	}
	if cut {
		<-ctx.Done()
		return ctx.Err()
	}

	time.Sleep(10 * time.Millisecond)
	if refusal != nil {
		return refusal
	}
	if onMerge != nil {
		onMerge(to, key)
	}
	if hintFor != "" {
		return fmt.Errorf("%w: a hint was delivered as a hint", store.ErrInvalid)
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	at := string(to) + "/" + string(key)
	p.held[at] = version.Merge(p.held[at], s)
	return nil
}

func (p *fakePeers) has(to store.NodeID, key store.Key, s version.Set) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.held[string(to)+"/"+string(key)].Equal(s)
}

func (p *fakePeers) requests() (calls, underMax int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.calls, p.inFlightMax
}

func hashRand(names ...uint64) uint64 {
	h := fnv.New64a()
	fmt.Fprint(h, names)
	return h.Sum64()
}

func openReplica(t *testing.T, fs vfs.FS) *storage.Replica {
	t.Helper()
	r, err := storage.Open(storage.Options{FS: fs, Dir: "node", Rand: hashRand})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// storeHint stores a hint and returns its state.
func storeHint(t *testing.T, r *storage.Replica, target store.NodeID, key store.Key) version.Set {
	t.Helper()
	if _, err := r.Put(context.Background(), partitionOf(key), key, target,
		storage.Write{Value: []byte(key)}); err != nil {
		t.Fatal(err)
	}

	hints, err := r.Hints(context.Background(), partitionOf(key), key)
	if err != nil {
		t.Fatal(err)
	}

	for _, h := range hints {
		if h.Target == target {
			return h.Set
		}
	}

	t.Fatalf("the hint of %q for %s is not there", key, target)
	return version.Set{}
}

func partitionOf(key store.Key) ring.Partition { return ring.Partition(len(key)) }

func startHandoff(t *testing.T, r *storage.Replica, p *fakePeers) *Handoff {
	t.Helper()
	began := time.Now()
	h, err := Start(Options{
		Self: "n1", Targets: []store.NodeID{"n1", "n2", "n3"}, Hints: r, Peers: p, Detector: p,
		Rand:      hashRand,
		Placement: placement.New(p.history(t)), Now: func() time.Duration { return time.Since(began) },
	})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func hintCount(r *storage.Replica) uint64 { return r.Stats().Hints }

func closeAll(t *testing.T, closers ...interface{ Close() error }) {
	t.Helper()
	for _, c := range closers {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestHintsAreDeliveredAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		r := openReplica(t, fs)
		want := map[store.Key]version.Set{}
		for n := range 150 { // more than two pages
			key := store.Key(fmt.Sprint("key", n))
			want[key] = storeHint(t, r, "n2", key)
		}

		closeAll(t, r)
		r = openReplica(t, fs)
		p := newFakePeers()
		h := startHandoff(t, r, p)
		defer closeAll(t, h, r)

		time.Sleep(5 * time.Second)
		if got := hintCount(r); got != 0 {
			t.Errorf("%d hints are left, want none", got)
		}

		for key, s := range want {
			if !p.has("n2", key, s) {
				t.Errorf("n2 does not hold %q", key)
			}
		}

		if s := h.Stats(); s != (Stats{Delivered: 150, PeakConcurrency: 4, ConcurrencyLimit: 4}) {
			t.Errorf("stats: got %+v, want 150 delivered, four at once", s)
		}
		if calls, under := p.requests(); calls != 150 || under > 4 {
			t.Errorf("%d requests, %d at once, want 150 and at most 4", calls, under)
		}
	})
}

func TestDeliveryWaitsUntilTheOwnerIsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := openReplica(t, vfs.NewMem()), newFakePeers()
		p.setUp("n2", false)
		h := startHandoff(t, r, p)
		defer closeAll(t, h, r)
		s, other := storeHint(t, r, "n2", "k"), storeHint(t, r, "n3", "k")
		time.Sleep(10 * time.Second)
		if calls, _ := p.requests(); calls != 1 || !p.has("n3", "k", other) || hintCount(r) != 1 {
			t.Errorf("%d requests, %d hints held, want n3 alone to be served", calls, hintCount(r))
		}
		p.setUp("n2", true)
		h.Kick("n2")
		h.Kick("n2")
		h.Kick("n9")                      // unknown: ignored
		time.Sleep(20 * time.Millisecond) // far less than an interval
		if !p.has("n2", "k", s) || hintCount(r) != 0 {
			t.Errorf("after the kick: n2 has it %v, %d hints held", p.has("n2", "k", s), hintCount(r))
		}
	})
}

func TestNodeThatDoesNotAnswerIsNotFlooded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := openReplica(t, vfs.NewMem()), newFakePeers()
		for n := range 100 {
			storeHint(t, r, "n2", store.Key(fmt.Sprint("key", n)))
		}
		p.setCut("n2", true)
		h := startHandoff(t, r, p)
		defer closeAll(t, h, r)
		time.Sleep(time.Second + time.Millisecond)
		if calls, _ := p.requests(); calls != 1 || hintCount(r) != 100 || h.Stats().Failed != 1 {
			t.Errorf("first round: %d requests, %d hints held, %+v, want one request that fails and all hints kept",
				calls, hintCount(r), h.Stats())
		}
		p.setCut("n2", false)
		time.Sleep(5 * time.Second)
		if hintCount(r) != 0 {
			t.Errorf("after the heal %d hints are left", hintCount(r))
		}
	})
}

// How many deliveries begin must not depend on which goroutine runs first.
func TestFailureWithoutDelayEndsTheRoundAfterOneWindow(t *testing.T) {
	const page, secondWindow = 64, 2
	for range 20 {
		synctest.Test(t, func(t *testing.T) {
			r, p := openReplica(t, vfs.NewMem()), newFakePeers()
			for n := range page + 10 {
				storeHint(t, r, "n2", store.Key(fmt.Sprint("key", n)))
			}
			p.dies = page
			h := startHandoff(t, r, p)
			defer closeAll(t, h, r)
			time.Sleep(page*10*time.Millisecond + time.Millisecond)
			if calls, _ := p.requests(); calls != page+secondWindow || hintCount(r) != 10 {
				t.Errorf("%d requests and %d hints held, want %d and 10", calls, hintCount(r), page+secondWindow)
			}
		})
	}
}

// A write that is merged into a hint during its delivery also reaches the owner.
func TestHintChangedDuringDeliveryIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := openReplica(t, vfs.NewMem()), newFakePeers()
		storeHint(t, r, "n2", "k")
		var latest version.Set
		var once sync.Once
		p.onMerge = func(to store.NodeID, key store.Key) {
			once.Do(func() { latest = storeHint(t, r, to, key) })
		}
		h := startHandoff(t, r, p)
		defer closeAll(t, h, r)
		time.Sleep(100 * time.Millisecond)
		if hintCount(r) != 1 || h.Stats() != (Stats{Delivered: 1, Kept: 1, PeakConcurrency: 1, ConcurrencyLimit: 4}) {
			t.Errorf("after the first delivery: %d hints held, %+v, want it kept", hintCount(r), h.Stats())
		}
		time.Sleep(time.Second)
		if hintCount(r) != 0 || !p.has("n2", "k", latest) {
			t.Errorf("after the second: %d hints held, n2 has the latest %v", hintCount(r), p.has("n2", "k", latest))
		}
	})
}

func TestRejectedHintDoesNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := openReplica(t, vfs.NewMem()), newFakePeers()
		storeHint(t, r, "n2", "a") // first in order
		s := storeHint(t, r, "n2", "longer")
		p.refuse["a"] = fmt.Errorf("damaged over there: %w", store.ErrCorrupt)
		h := startHandoff(t, r, p)
		defer closeAll(t, h, r)
		time.Sleep(100 * time.Millisecond)
		if !p.has("n2", "longer", s) || hintCount(r) != 1 {
			t.Errorf("n2 has the other %v, %d hints held, want true and the refused one",
				p.has("n2", "longer", s), hintCount(r))
		}
	})
}

// A hint whose delivery times out ends the round, but does not block the hints after it.
func TestSlowHintDoesNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := openReplica(t, vfs.NewMem()), newFakePeers()
		want := map[store.Key]version.Set{}
		for n := range 10 {
			key := store.Key(fmt.Sprint("key", n))
			want[key] = storeHint(t, r, "n2", key)
		}

		p.slow["key0"], p.slow["key3"] = true, true
		h := startHandoff(t, r, p)
		defer closeAll(t, h, r)

		time.Sleep(10 * time.Second)
		for key, s := range want {
			if slow := p.slow[key]; p.has("n2", key, s) == slow {
				t.Errorf("n2 has %q: %v, slow: %v; want only the slow keys missing", key, !slow, slow)
			}
		}
		if s := h.Stats(); hintCount(r) != 2 || s.Delivered != 8 || s.FailedRounds < 2 {
			t.Errorf("%d hints held, %+v, want the two slow ones, and rounds that they ended", hintCount(r), s)
		}
	})
}

// If a hint's target has left or no longer owns the key, all current owners get the hint, because
// its write was acknowledged.
func TestHintForFormerOwnerGoesToCurrentOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := openReplica(t, vfs.NewMem()), newFakePeers()
		p.owners = []store.NodeID{"n1", "n3"}
		left, gone := storeHint(t, r, "n2", "a member still"), storeHint(t, r, "n9", "unknown")
		p.setCut("n3", true)
		h := startHandoff(t, r, p)
		defer closeAll(t, h, r)

		time.Sleep(3 * time.Second)
		if hintCount(r) != 2 || h.Stats().Delivered != 0 {
			t.Errorf("with an owner cut off: %d hints held, %+v, want both kept", hintCount(r), h.Stats())
		}

		p.setCut("n3", false)
		time.Sleep(3 * time.Second)
		for key, s := range map[store.Key]version.Set{"a member still": left, "unknown": gone} {
			own, err := r.Record(t.Context(), partitionOf(key), key)
			if err != nil || !own.Equal(s) || !p.has("n3", key, s) || p.has("n2", key, s) || p.has("n9", key, s) {
				t.Errorf("%q: n1 has %v (%v), want it on n1 and n3 alone", key, own, err)
			}
		}

		if s := h.Stats(); hintCount(r) != 0 || s.Rerouted != 2 {
			t.Errorf("%d hints held, %+v, want none, two rerouted", hintCount(r), s)
		}
	})
}

// replaceN2WithN4 begins a change by which n4 takes the place of n2.
func replaceN2WithN4(h transition.History) (transition.History, error) {
	roles := h.Newest().Layout.Roles()
	n4 := ring.Role{ID: "n4", Address: "n4:1"}
	return h.Commit("n1", 2, []ring.Role{roles[0], roles[2], n4})
}

// While a pending change moves the key away from the target, the hint goes to the owners of both
// layouts. That includes the target, because the change may be aborted.
func TestHintForLeavingOwnerGoesToOwnersOfBothLayouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, f := openReplica(t, vfs.NewMem()), newFakePeers()
		parked := storeHint(t, r, "n2", "k")
		p := placement.New(f.history(t))
		if err := p.Update(replaceN2WithN4); err != nil {
			t.Fatal(err)
		}

		began := time.Now()
		h, err := Start(Options{
			Self: "n1", Targets: []store.NodeID{"n2", "n3", "n4"}, Hints: r, Peers: f, Detector: f,
			Rand:      hashRand,
			Placement: p, Now: func() time.Duration { return time.Since(began) },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer closeAll(t, h, r)

		f.setCut("n4", true)
		time.Sleep(3 * time.Second)
		if hintCount(r) != 1 {
			t.Error("the hint is gone before the new owner has it")
		}

		f.setCut("n4", false)
		time.Sleep(3 * time.Second)
		if hintCount(r) != 0 || !f.has("n2", "k", parked) || !f.has("n3", "k", parked) || !f.has("n4", "k", parked) {
			t.Errorf("%d hints held, owners hold %v", hintCount(r), f.held)
		}
	})
}

// A delivery to an old owner must complete before this node acks the new layout. New owners start
// copying once all nodes have acked, and would miss data that arrives later.
func TestChangeWaitsForDeliveriesUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, f := openReplica(t, vfs.NewMem()), newFakePeers()
		parked := storeHint(t, r, "n2", "k")
		p := placement.New(f.history(t))
		began := time.Now()
		h, err := Start(Options{
			Self: "n1", Targets: []store.NodeID{"n2", "n3"}, Hints: r, Peers: f, Detector: f,
			Rand:      hashRand,
			Placement: p, Now: func() time.Duration { return time.Since(began) },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer closeAll(t, h, r)

		time.Sleep(5 * time.Millisecond) // half of what a delivery takes
		if err := p.Update(replaceN2WithN4); err != nil {
			t.Fatal(err)
		}
		if calls, _ := f.requests(); calls != 1 || f.has("n2", "k", parked) {
			t.Fatalf("%d requests, want one that has not arrived", calls)
		}
		if err := p.WritesEnded(t.Context(), p.Now().Newest()); err != nil {
			t.Fatal(err)
		}
		if !f.has("n2", "k", parked) || h.Stats().DeletedEarly != 0 {
			t.Errorf("the new layout was acked with a hint on its way to an owner of the old, %+v", h.Stats())
		}
	})
}

// A hint may be deleted once its target has it. If the target is not an owner in the newest
// layout, all owners of that layout must have it.
func TestRecipientsAreTheTargetOrTheNewOwners(t *testing.T) {
	p := newFakePeers()
	was := p.history(t)
	roles := was.Newest().Layout.Roles()
	n4 := ring.Role{ID: "n4", Address: "n4:1"}
	leaves, err := was.Commit("n1", 2, []ring.Role{roles[0], roles[2], n4})
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name string
		h    transition.History
		want []store.NodeID
	}{
		{"nothing changes", was, []store.NodeID{"n2"}},
		{"the target leaves", leaves, []store.NodeID{"n1", "n3", "n4"}},
	} {
		if got := slices.Sorted(slices.Values(requiredRecipients(c.h, storage.Hint{
			Target: "n2", Key: "k",
			Partition: 0,
		}))); !slices.Equal(got, c.want) {
			t.Errorf("%s: owed to %v, want %v", c.name, got, c.want)
		}
	}
}

// Watch starts a delivery loop for each new member, and stops the loops of removed members.
func TestTargetsComeAndGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := openReplica(t, vfs.NewMem()), newFakePeers()
		h := startHandoff(t, r, p)
		defer closeAll(t, r)
		h.Watch([]store.NodeID{"n1", "n3"})
		h.Watch([]store.NodeID{"n1", "n2", "n3"})
		p.setUp("n2", false)
		s := storeHint(t, r, "n2", "k")
		time.Sleep(time.Second)
		p.setUp("n2", true)
		h.Kick("n2")
		synctest.Wait()
		time.Sleep(20 * time.Millisecond)
		if !p.has("n2", "k", s) {
			t.Error("a kick of one that came back was not heard")
		}
		closeAll(t, h)
		h.Watch([]store.NodeID{"n4"}) // has no effect after Close
	})
}

func TestCloseEndsADeliveryUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := openReplica(t, vfs.NewMem()), newFakePeers()
		storeHint(t, r, "n2", "k")
		p.setCut("n2", true)
		h := startHandoff(t, r, p)
		synctest.Wait()
		began := time.Now()
		closeAll(t, h, h)
		if acked := time.Since(began); acked > 0 || p.inFlight["n2"] != 0 {
			t.Errorf("close took %v of virtual time, %d deliveries under way", acked, p.inFlight["n2"])
		}
		if hintCount(r) != 1 {
			t.Errorf("%d hints held, want the undelivered one", hintCount(r))
		}
		h.Kick("n2") // has no effect after Close
		closeAll(t, r)
	})
}

func TestOptionsAreCheckedTogether(t *testing.T) {
	_, err := Start(Options{Batch: -1})
	var joined interface{ Unwrap() []error }
	if !errors.Is(err, store.ErrInvalid) || !errors.As(err, &joined) || len(joined.Unwrap()) != 7 {
		t.Errorf("got %v, want seven problems", err)
	}
}
