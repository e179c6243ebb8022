package dynamotest

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

const (
	replicaCount = 3
	quorum       = replicaCount/2 + 1
	// how long a node waits for the coordinator of a forwarded put before it tries another
	forwardedPutTimeout = 3 * time.Second
	// the age at which a tombstone that all owners have is collected
	tombstoneAge = 3 * time.Second
)

// Bugs that [Options.Mistake] can seed into the store.
const (
	// ShortContext leaves a sibling out of the context, so nobody can replace it.
	ShortContext = "short-context"
	// WideContext leaves a sibling out of the answer, but not out of the context.
	WideContext = "wide-context"
	// Replaces lets a put replace all values, whatever its context.
	Replaces = "replaces"
)

// Options describe the store. Nodes is required.
type Options struct {
	Nodes []harness.NodeID
	// Send reports whether a packet gets from one node to another, or to or from
	// [harness.Clients]. By default all packets arrive.
	Send    func(from, to harness.NodeID) bool
	Notice  time.Duration // until fallback nodes replace an unreachable node
	Handoff time.Duration // from the end of a partition until hinted handoff
	Startup time.Duration // how long a node takes to serve, after [New] and [Store.Restart]
	Mistake string        // default: none
	Secret  string        // the secret key that signs K2V requests
}

// A Store is a fake cluster.
type Store struct {
	o Options

	mu            sync.Mutex // guards the fields below; never held while waiting
	vnodes        map[vnode]map[string]object
	writesByActor map[string]uint64 // writes so far, by actor
	links         map[harness.Link]*linkState
	delayedPuts   []delayedPut
	startedAt     map[harness.NodeID]time.Time // when each node was last started
}

// A vnode is the storage on a host for the keys of an owner. If they differ, the host is a
// fallback node.
type vnode struct{ host, owner harness.NodeID }

// A linkState is the state of the connection between two nodes.
type linkState struct {
	open  bool
	since time.Time
}

// A delayedPut is a put that was forwarded to a node and has not arrived yet.
type delayedPut struct {
	from, to harness.NodeID
	after    time.Time
	do       func()
}

// New returns a store without keys.
func New(o Options) *Store {
	if o.Send == nil {
		o.Send = func(harness.NodeID, harness.NodeID) bool { return true }
	}
	s := &Store{
		o: o, vnodes: make(map[vnode]map[string]object), writesByActor: make(map[string]uint64),
		links: make(map[harness.Link]*linkState), startedAt: make(map[harness.NodeID]time.Time),
	}
	for _, n := range o.Nodes {
		s.Restart(n)
	}
	return s
}

// Waiting returns how many partitions fallback nodes have yet to hand off.
func (s *Store) Waiting() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.runDueBackgroundWork()
	return len(s.fallbackVnodes())
}

// Keys lists the keys of a bucket that have a value.
func (s *Store) Keys(bucket string) (keys []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, all := range s.vnodes {
		for name, o := range all {
			if key, ok := strings.CutPrefix(name, bucket); ok && !o.allDeleted() {
				keys = append(keys, key)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// currentLinkState returns whether two nodes can reach each other now, and since when. The caller
// holds mu.
func (s *Store) currentLinkState(a, b harness.NodeID) linkState {
	if a == b {
		return linkState{open: true}
	}
	if a > b {
		a, b = b, a
	}

	l := s.links[harness.Link{From: a, To: b}]
	if l == nil {
		l = &linkState{open: true}
		s.links[harness.Link{From: a, To: b}] = l
	}

	forth, back := s.o.Send(a, b), s.o.Send(b, a)
	if open := forth && back && s.startupPhaseLocked(a) == phaseServing &&
		s.startupPhaseLocked(b) == phaseServing; open != l.open {
		l.open, l.since = open, time.Now()
	}
	return *l
}

// isBelievedUp reports whether the failure detector of node via considers n to be up.
func (s *Store) isBelievedUp(via, n harness.NodeID) bool {
	l := s.currentLinkState(via, n)
	return l.open || time.Since(l.since) < s.o.Notice
}

// owners are the nodes that a key belongs to.
func (s *Store) owners(key string) (all []harness.NodeID) {
	h := fnv.New32a()
	_, _ = h.Write([]byte(key)) // never fails
	first := int(h.Sum32()) % len(s.o.Nodes)
	for i := range min(replicaCount, len(s.o.Nodes)) {
		all = append(all, s.o.Nodes[(first+i)%len(s.o.Nodes)])
	}
	return all
}

// preferenceList returns the preference list of a key as one node sees it: the owners, with
// fallback nodes for those that it believes to be down. Without enough other nodes it is the
// fallback itself.
func (s *Store) preferenceList(via harness.NodeID, key string) (list []vnode) {
	owners := s.owners(key)
	others := slices.DeleteFunc(slices.Clone(s.o.Nodes), func(n harness.NodeID) bool {
		return slices.Contains(owners, n) || !s.isBelievedUp(via, n)
	})
	for _, n := range owners {
		if s.isBelievedUp(via, n) {
			list = append(list, vnode{n, n})
			continue
		}
		at := via
		if len(others) > 0 {
			at, others = others[0], others[1:]
		}
		list = append(list, vnode{at, n})
	}
	return list
}

// countPrimaries counts the entries of a preference list that are not fallbacks.
func countPrimaries(list []vnode) (n int) {
	for _, p := range list {
		if p.host == p.owner {
			n++
		}
	}
	return n
}

// A quorumError is the error of a request that too few nodes have answered.
type quorumError struct {
	unmetQuorum string // "PR" or "PW"; empty for a timeout
	had, want   int
}

func (l quorumError) Error() string {
	if l.unmetQuorum == "" {
		return "request timed out"
	}
	return fmt.Sprintf("%s-value unsatisfied: %d/%d", l.unmetQuorum, l.had, l.want)
}

var errNotFound = errors.New("not found")

// A request holds the key, quorums and timeout of a client's request.
type request struct {
	key      string // with its type and bucket
	lastWins bool   // only the last write is kept
	quorum   int
	primary  int
	timeout  time.Duration
}

// get reads a key through a node, with read repair.
func (s *Store) get(ctx context.Context, via harness.NodeID, d request) (object, error) {
	o, err := s.read(via, d)
	if l, ok := errors.AsType[quorumError](err); ok && l.unmetQuorum == "" {
		ctxtime.Sleep(ctx, d.timeout)
	}
	return o, err
}

func (s *Store) read(via harness.NodeID, d request) (object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.runDueBackgroundWork()
	list := s.preferenceList(via, d.key)
	if n := countPrimaries(list); n < d.primary {
		return object{}, quorumError{"PR", n, d.primary}
	}

	var shown, all object
	answers := 0
	var reached []vnode
	for _, p := range list {
		if !s.currentLinkState(via, p.host).open {
			continue
		}
		reached = append(reached, p)
		all = mergeObjects(all, s.vnodes[p][d.key], d.lastWins)
		if answers++; answers <= d.quorum {
			shown = all
		}
	}

	if answers < d.quorum {
		return object{}, quorumError{}
	}

	for _, p := range reached {
		if len(all.clock) > 0 {
			s.storeObject(p, d.key, all)
		}
	}

	if len(shown.clock) == 0 {
		return object{}, errNotFound
	}
	return shown, nil
}

// put writes a value through a node, and returns the resulting object.
func (s *Store) put(ctx context.Context, via harness.NodeID, d request, v sibling, vv versionVector) (object, error) {
	o, err := s.write(via, d, v, vv)
	if l, ok := errors.AsType[quorumError](err); ok && l.unmetQuorum == "" {
		ctxtime.Sleep(ctx, d.timeout)
	}
	return o, err
}

func (s *Store) write(via harness.NodeID, d request, v sibling, vv versionVector) (object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.runDueBackgroundWork()
	list := s.preferenceList(via, d.key)
	if n := countPrimaries(list); n < d.primary {
		return object{}, quorumError{"PW", n, d.primary}
	}

	i := slices.IndexFunc(list, func(p vnode) bool { return p.host == via })
	if i < 0 {
		i = int(s.writesByActor[""]) % len(list) // choose a coordinator round-robin
		s.writesByActor[""]++
	}

	if first := list[i]; !s.currentLinkState(via, first.host).open {
		// The forwarded put arrives after the partition heals. Meanwhile the node retries with
		// another coordinator, so the value is stored twice.
		s.delayedPuts = append(s.delayedPuts, delayedPut{via, first.host, time.Time{}, func() {
			s.coordinateWrite(first, []vnode{first}, d, v, vv)
		}}, delayedPut{via, via, time.Now().Add(forwardedPutTimeout), func() {
			rest := slices.DeleteFunc(s.preferenceList(via, d.key), func(p vnode) bool {
				return !s.currentLinkState(via, p.host).open
			})
			if len(rest) > 0 {
				s.coordinateWrite(rest[0], rest, d, v, vv)
			}
		}})
		return object{}, quorumError{}
	}

	o, stored := s.coordinateWrite(list[i], list, d, v, vv)
	if stored < d.quorum {
		return object{}, quorumError{}
	}
	return o, nil
}

// coordinateWrite assigns a dot to a write at the first vnode, and replicates it to all reachable
// ones.
func (s *Store) coordinateWrite(
	first vnode, list []vnode, d request, v sibling, vv versionVector,
) (o object, stored int) {
	actor := string(first.host + "/" + first.owner)
	s.writesByActor[actor]++
	v.dot = dot{actor, s.writesByActor[actor]}
	v.tag = fmt.Sprintf("%x%s", v.dot.n, strings.ReplaceAll(actor, "/", "for"))
	v.modified = time.Now()
	had := s.vnodes[first][d.key]
	if s.o.Mistake == Replaces {
		vv = vv.merge(had.clock)
	}

	o = had.put(v, vv, d.lastWins)
	for _, p := range list {
		if !s.currentLinkState(first.host, p.host).open {
			continue
		}
		stored++
		s.storeObject(p, d.key, mergeObjects(s.vnodes[p][d.key], o, d.lastWins))
	}
	return s.vnodes[first][d.key], stored
}

func (s *Store) storeObject(p vnode, key string, o object) {
	if s.vnodes[p] == nil {
		s.vnodes[p] = make(map[string]object)
	}
	s.vnodes[p][key] = o
}

// runDueBackgroundWork performs the delayed puts, handoffs and tombstone collection that are due.
// The caller holds mu.
func (s *Store) runDueBackgroundWork() {
	s.delayedPuts = slices.DeleteFunc(s.delayedPuts, func(l delayedPut) bool {
		due := s.currentLinkState(l.from, l.to).open && !time.Now().Before(l.after)
		if due {
			l.do()
		}
		return due
	})

	for _, p := range s.fallbackVnodes() {
		if l := s.currentLinkState(p.host, p.owner); !l.open || time.Since(l.since) < s.o.Handoff {
			continue
		}
		own := vnode{p.owner, p.owner}
		for key, o := range s.vnodes[p] {
			s.storeObject(own, key, mergeObjects(s.vnodes[own][key], o, strings.HasPrefix(key, "default/")))
		}
		delete(s.vnodes, p)
	}

	if len(s.fallbackVnodes()) == 0 {
		s.collectTombstones()
	}
}

func (s *Store) fallbackVnodes() (all []vnode) {
	for p := range s.vnodes {
		if p.host != p.owner {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b vnode) int {
		return strings.Compare(string(a.host+"/"+a.owner), string(b.host+"/"+b.owner))
	})
	return all
}

// collectTombstones removes old tombstones that all owners of a key have. It skips K2V, because
// Garage keeps tombstones for a day.
func (s *Store) collectTombstones() {
	for p, all := range s.vnodes {
		for key, o := range all {
			young := slices.ContainsFunc(o.values, func(v sibling) bool {
				return time.Since(v.modified) < tombstoneAge
			})
			collectable := o.allDeleted() && !young && !strings.HasPrefix(key, k2vPrefix)
			owners := s.owners(key)
			for _, n := range owners {
				collectable = collectable && s.currentLinkState(p.host, n).open &&
					maps.Equal(s.vnodes[vnode{n, n}][key].clock, o.clock)
			}
			if !collectable {
				continue
			}
			for _, n := range owners {
				delete(s.vnodes[vnode{n, n}], key)
			}
		}
	}
}
