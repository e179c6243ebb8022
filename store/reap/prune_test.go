package reap

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// A modelCluster is four nodes with real storage, three of which own a key, and a model of what
// each would hold without pruning. Client requests, messages, hints, crashes and collection steps
// occur in random order.
type modelCluster struct {
	*rand.Rand
	t *testing.T
	h transition.History
	// The three owners, starting with the collecting node, and then a fallback node.
	nodes     []store.NodeID
	disks     map[store.NodeID]*vfs.MemFS
	on        map[store.NodeID]*machine
	unpruned  map[recordID]version.Set // the model: each record without pruning
	inFlight  []message
	seen      []version.Vector // contexts that clients hold
	reaper    *Reaper
	unasked   bool // seeded bug: each owner prunes without confirmation
	impatient bool // seeded bug: the collection does not wait for hints
	puts      int
	mismatch  string // the first difference that was found
}

// A machine holds a node's replica, which is replaced at each restart.
type machine struct{ *storage.Replica }

// A recordID identifies a record: a node's own, or the hint that it holds for another node.
type recordID struct{ node, hintFor store.NodeID }

// A message is a state in flight, together with its unpruned counterpart.
type message struct {
	to         recordID
	set, clear version.Set
	at         uint64 // the layout version under which it was sent
}

const pruneKey = store.Key("k")

func newModelCluster(t *testing.T, seed uint64) *modelCluster {
	t.Helper()
	c := &modelCluster{
		Rand: rand.New(rand.NewPCG(seed, 0)), t: t,
		disks: map[store.NodeID]*vfs.MemFS{}, on: map[store.NodeID]*machine{},
		unpruned: map[recordID]version.Set{},
	}

	var members []store.Member
	for _, n := range []store.NodeID{"n1", "n2", "n3", "n4"} {
		members = append(members, store.Member{ID: n, Address: string(n) + ":1"})
	}

	l, err := ring.New(ring.Options{Members: members, Partitions: 1, Replicas: 3})
	if err != nil {
		t.Fatal(err)
	}

	c.h, c.nodes = transition.New(l), l.PreferenceList(0)
	for _, n := range c.nodes {
		c.disks[n], c.on[n] = vfs.NewCrashableMem(), &machine{}
		c.open(n, 0)
	}

	c.reaper, err = Start(Options{
		Self: c.nodes[0], Placement: c, Keeper: c, Local: c.on[c.nodes[0]], Peers: directPeers{nil, c},
		Clock: tomorrowClock{}, Rand: func(...uint64) uint64 { return 0 },
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

type tomorrowClock struct{}

func (tomorrowClock) Now() time.Time { return time.Unix(86400, 0) }

type todayClock struct{}

func (todayClock) Now() time.Time { return time.Unix(0, 0) }

func (mc *modelCluster) open(n store.NodeID, life uint64) {
	r, err := storage.Open(storage.Options{
		FS: mc.disks[n], Dir: "d", Self: n, Clock: todayClock{},
		Rand: func(names ...uint64) uint64 {
			h := fnv.New64a()
			fmt.Fprint(h, n, life, names)
			return h.Sum64()
		},
	})
	if err != nil {
		mc.t.Fatal(err)
	}
	mc.on[n].Replica = r
}

func (mc *modelCluster) close() {
	for _, n := range mc.nodes {
		if mc.on[n].Stats().ForgottenEvents > 0 {
			mc.t.Errorf("%s wrongly reports forgotten events", n)
		}
		mc.must(mc.on[n].Close())
	}
	mc.must(mc.reaper.Close())
}

func (mc *modelCluster) must(err error) {
	mc.t.Helper()
	if err != nil {
		mc.t.Fatal(err)
	}
}

func (mc *modelCluster) Now() transition.History                              { return mc.h }
func (mc *modelCluster) JoinsEnded(context.Context, transition.Version) error { return nil }

func (mc *modelCluster) Change(
	_ context.Context, change func(transition.History) (transition.History, error),
) (transition.History, error) {
	h, err := change(mc.h)
	if err == nil {
		mc.h = h
	}
	return h, err
}

// directPeers implements Peers by calling the other nodes' storage. It supports only pruning.
type directPeers struct {
	Peers
	*modelCluster
}

func (d directPeers) ConfirmRetired(
	ctx context.Context, _ transition.Stamp, of store.NodeID, p ring.Partition, asked []storage.Retired,
) ([]storage.Retired, error) {
	return d.on[of].ConfirmRetired(ctx, p, asked)
}

func (d directPeers) Prune(
	ctx context.Context, _ transition.Stamp, on store.NodeID, p ring.Partition, known []storage.Retired,
) (int, error) {
	if d.IntN(4) == 0 {
		return 0, errors.New("lost")
	}
	return d.on[on].Prune(ctx, p, known)
}

func (d directPeers) Ready(_ context.Context, _ transition.Stamp, is store.NodeID) (string, error) {
	if d.on[is].HintsHeld() > 0 && !d.impatient {
		return "hints", nil
	}
	return "", nil
}

// record returns what is stored in a place.
func (mc *modelCluster) record(at recordID) (s version.Set) {
	mc.t.Helper()
	if at.hintFor == "" {
		s, err := mc.on[at.node].Record(mc.t.Context(), 0, pruneKey)
		mc.must(err)
		return s
	}

	hints, err := mc.on[at.node].Hints(mc.t.Context(), 0, pruneKey)
	mc.must(err)
	for _, h := range hints {
		if h.Target == at.hintFor {
			return h.Set
		}
	}
	return version.Set{}
}

func (mc *modelCluster) merge(to recordID, set, unpruned version.Set) {
	_, err := mc.on[to.node].Merge(mc.t.Context(), 0, pruneKey, to.hintFor, set)
	mc.must(err)
	mc.unpruned[to] = version.Merge(mc.unpruned[to], unpruned)
}

// put makes a client write. Its context is usually current, and sometimes stale or empty.
func (mc *modelCluster) put() {
	at := recordID{node: mc.nodes[mc.IntN(3)]}
	if mc.IntN(4) == 0 {
		at = recordID{node: mc.nodes[3], hintFor: at.node}
	}

	var past version.Vector
	switch n := mc.IntN(8); {
	case n > 2:
		past = mc.unpruned[at].Vector
		if n > 5 {
			past = mc.record(at).Vector
		}
	case n > 0 && len(mc.seen) > 0:
		past = mc.seen[mc.IntN(len(mc.seen))]
	}

	mc.puts++
	id := store.WriteID{byte(mc.puts), byte(mc.puts >> 8), 1}
	_, err := mc.on[at.node].Put(mc.t.Context(), 0, pruneKey, at.hintFor, storage.Write{
		Past:  past,
		Value: []byte("v"), WriteID: id,
	})
	if errors.Is(err, store.ErrSiblings) {
		return
	}

	mc.must(err)
	now := mc.record(at)
	i := slices.IndexFunc(now.Versions, func(v version.Version) bool { return v.WriteID == id })
	mc.unpruned[at] = mc.unpruned[at].Put(past, now.Versions[i])

	for _, o := range mc.nodes[:3] {
		to := recordID{node: o}
		if mc.IntN(4) == 0 && at.hintFor == "" {
			to = recordID{mc.nodes[3], o}
		}
		if o != at.node && o != at.hintFor {
			mc.inFlight = append(mc.inFlight, message{to, now, mc.unpruned[at], mc.h.Newest().Number})
		}
	}
}

func (mc *modelCluster) randomStep() {
	a, b := mc.nodes[mc.IntN(3)], mc.nodes[mc.IntN(3)]
	switch n := mc.IntN(20); {
	case n < 5:
		mc.put()
	case n < 9 && len(mc.inFlight) > 0:
		i := mc.IntN(len(mc.inFlight))
		if m := mc.inFlight[i]; mc.IntN(4) > 0 {
			mc.merge(m.to, m.set, m.clear)
		}
		mc.inFlight = slices.Delete(mc.inFlight, i, i+1)
	case n < 11: // anti-entropy
		if s := mc.record(recordID{node: a}); !s.IsZero() {
			mc.merge(recordID{node: b}, s, mc.unpruned[recordID{node: a}])
		}
	case n == 11 && !mc.impatient: // a hint is delivered
		hints, err := mc.on[mc.nodes[3]].Hints(mc.t.Context(), 0, pruneKey)
		mc.must(err)
		for _, h := range hints {
			at := recordID{mc.nodes[3], h.Target}
			mc.merge(recordID{node: h.Target}, h.Set, mc.unpruned[at])
			_, err := mc.on[mc.nodes[3]].DropHint(mc.t.Context(), h)
			mc.must(err)
			delete(mc.unpruned, at) // the hint did not change during delivery
		}
	case n == 12:
		n := mc.nodes[mc.IntN(4)]
		mc.disks[n] = mc.disks[n].CrashClone(vfs.CrashCloneCfg{})
		mc.must(mc.on[n].Close())
		mc.open(n, uint64(mc.puts))
	case n == 13:
		mc.read(a, b)
	default:
		mc.collect()
	}
}

// read makes a client read from two owners and sometimes from the fallback node.
func (mc *modelCluster) read(a, b store.NodeID) {
	var got, want version.Set
	for _, n := range []store.NodeID{a, b, mc.nodes[3-mc.IntN(2)]} {
		s, err := mc.on[n].Get(mc.t.Context(), 0, pruneKey)
		mc.must(err)
		got = version.Merge(got, s)
		for at, c := range mc.unpruned {
			if at.node == n {
				want = version.Merge(want, c)
			}
		}
	}
	mc.compare("a read", got, want)
	mc.seen = append(mc.seen, got.Vector)
}

// collect takes the next step of a collection.
func (mc *modelCluster) collect() {
	if mc.unasked {
		n := mc.nodes[mc.IntN(3)]
		found, _, err := mc.on[n].Retired(mc.t.Context(), 0, 3, "", 10)
		mc.must(err)
		_, err = mc.on[n].Prune(mc.t.Context(), 0, found)
		mc.must(err)
		return
	}
	switch {
	case !mc.h.Settled(): // after a sweep, earlier messages have arrived or are refused
		for range 3 {
			for _, n := range mc.h.Waits() {
				next := mc.h.Next(n)
				mc.h = mc.h.Acked(n, next.Ack).Synced(n, next.Sync).SyncAcked(n, next.SyncAck)
			}
		}
		mc.inFlight = slices.DeleteFunc(mc.inFlight, func(m message) bool {
			return m.at < mc.h.Oldest().Number
		})
	case len(mc.reaper.round.batches) == 0:
		_, err := mc.reaper.gatherAndStartSweep(mc.t.Context())
		mc.must(err)
	default:
		_ = mc.reaper.advanceRound(mc.t.Context()) // a blocked or failed step is retried later
	}
}

func (mc *modelCluster) compare(what string, got, want version.Set) {
	if !slices.Equal(dots(got), dots(want)) {
		mc.recordMismatch("%s shows %v of %v, had nothing been pruned %v of %v",
			what, dots(got), got.Vector, dots(want), want.Vector)
	}
	if !want.Vector.Includes(got.Vector) {
		mc.recordMismatch("%s claims %v, had nothing been pruned %v", what, got.Vector, want.Vector)
	}
}

func (mc *modelCluster) recordMismatch(format string, args ...any) {
	if mc.mismatch == "" {
		mc.mismatch = fmt.Sprintf(format, args...)
	}
}

func dots(s version.Set) (out []version.Dot) {
	for _, v := range s.Versions {
		out = append(out, v.Dot)
	}
	return out
}

// check compares every record with the model, and checks every context that a client has seen as a
// session floor.
func (mc *modelCluster) check() {
	mc.t.Helper()
	var recalled, unpruned version.Vector
	for at, want := range mc.unpruned {
		mc.compare(fmt.Sprintf("%s for %q", at.node, at.hintFor), mc.record(at), want)
	}

	for _, o := range mc.nodes[:3] {
		s, err := mc.on[o].Recall(mc.t.Context(), 0, pruneKey)
		mc.must(err)
		recalled, unpruned = recalled.Join(s.Vector), unpruned.Join(mc.unpruned[recordID{node: o}].Vector)
	}

	for _, floor := range mc.seen {
		if got, want := recalled.Includes(floor), unpruned.Includes(floor); got != want {
			mc.recordMismatch("a session that has seen %v: served %t, had nothing been pruned %t; recalled %v",
				floor, got, want, recalled)
		}
	}
}

// runSeed runs one seed. It returns the first difference from the model, and the number of pruned
// vector entries.
func runSeed(t *testing.T, seed uint64, change func(c *modelCluster)) (wrong string, pruned uint64) {
	c := newModelCluster(t, seed)
	defer c.close()
	change(c)
	for i := 0; i < 250 && c.mismatch == ""; i++ {
		c.randomStep()
		c.check()
	}
	return c.mismatch, c.reaper.Stats().Pruned
}

// In any interleaving, a store that prunes returns the same versions and serves the same sessions
// as one that does not.
func TestPruningIsInvisibleToClients(t *testing.T) {
	all := uint64(0)
	for _, seed := range seeds(20) {
		wrong, pruned := runSeed(t, seed, func(*modelCluster) {})
		if wrong != "" {
			t.Errorf("seed %d: %s", seed, wrong)
		}
		all += pruned
	}
	t.Logf("%d entries pruned", all)
	if all < 50 {
		t.Errorf("%d entries pruned in all prove too little", all)
	}
}

// Skipping a step of the protocol must cause a failure: old versions reappear, or sessions are
// refused.
func TestEveryPruningStepIsNecessary(t *testing.T) {
	for name, without := range map[string]func(*modelCluster){
		"nobody is asked":          func(c *modelCluster) { c.unasked = true },
		"hints are not waited for": func(c *modelCluster) { c.impatient = true },
	} {
		found := slices.ContainsFunc(seeds(60), func(seed uint64) bool {
			wrong, _ := runSeed(t, seed, without)
			return wrong != ""
		})
		if !found {
			t.Errorf("%s: nothing differs", name)
		}
	}
}

func seeds(n int) (out []uint64) {
	for seed := range uint64(n) {
		out = append(out, seed)
	}
	return out
}
