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
	copies = 3
	quorum = copies/2 + 1
	// how long a node waits for the coordinator of a forwarded put before it tries another
	forwardLimit = 3 * time.Second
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

	mu     sync.Mutex // guards the fields below; never held while waiting
	vnodes map[vnode]map[string]object
	counts map[string]uint64 // writes so far, by actor
	links  map[harness.Link]*link
	late   []delayedPut
	begun  map[harness.NodeID]time.Time // when each node was last started
}

// A vnode is the storage on node "at" for the keys of owner "of". If they differ, "at" is a
// fallback node.
type vnode struct{ at, of harness.NodeID }

// A link is the state of the connection between two nodes.
type link struct {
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
		o: o, vnodes: make(map[vnode]map[string]object), counts: make(map[string]uint64),
		links: make(map[harness.Link]*link), begun: make(map[harness.NodeID]time.Time),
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
	s.catchUp()
	return len(s.fallbacks())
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

// link returns whether two nodes can reach each other now, and since when. The caller holds mu.
func (s *Store) link(a, b harness.NodeID) link {
	if a == b {
		return link{open: true}
	}
	if a > b {
		a, b = b, a
	}
	l := s.links[harness.Link{From: a, To: b}]
	if l == nil {
		l = &link{open: true}
		s.links[harness.Link{From: a, To: b}] = l
	}
	there, back := s.o.Send(a, b), s.o.Send(b, a)
	if open := there && back && s.phase(a) == serving && s.phase(b) == serving; open != l.open {
		l.open, l.since = open, time.Now()
	}
	return *l
}

// believedUp reports whether the failure detector of node "by" considers n to be up.
func (s *Store) believedUp(by, n harness.NodeID) bool {
	l := s.link(by, n)
	return l.open || time.Since(l.since) < s.o.Notice
}

// owners are the nodes that a key belongs to.
func (s *Store) owners(key string) (all []harness.NodeID) {
	h := fnv.New32a()
	_, _ = h.Write([]byte(key)) // never fails
	first := int(h.Sum32()) % len(s.o.Nodes)
	for i := range min(copies, len(s.o.Nodes)) {
		all = append(all, s.o.Nodes[(first+i)%len(s.o.Nodes)])
	}
	return all
}

// preference returns the preference list of a key as one node sees it: the owners, with fallback
// nodes for those that it believes to be down. Without enough other nodes it is the fallback
// itself.
func (s *Store) preference(by harness.NodeID, key string) (list []vnode) {
	owners := s.owners(key)
	others := slices.DeleteFunc(slices.Clone(s.o.Nodes), func(n harness.NodeID) bool {
		return slices.Contains(owners, n) || !s.believedUp(by, n)
	})
	for _, n := range owners {
		if s.believedUp(by, n) {
			list = append(list, vnode{n, n})
			continue
		}
		at := by
		if len(others) > 0 {
			at, others = others[0], others[1:]
		}
		list = append(list, vnode{at, n})
	}
	return list
}

// primaries counts the entries of a preference list that are not fallbacks.
func primaries(list []vnode) (n int) {
	for _, p := range list {
		if p.at == p.of {
			n++
		}
	}
	return n
}

// A quorumError is the error of a request that too few nodes have answered.
type quorumError struct {
	what      string // "PR" or "PW"; empty for a timeout
	had, want int
}

func (l quorumError) Error() string {
	if l.what == "" {
		return "request timed out"
	}
	return fmt.Sprintf("%s-value unsatisfied: %d/%d", l.what, l.had, l.want)
}

var errNone = errors.New("not found")

// A request holds the key, quorums and timeout of a client's request.
type request struct {
	key      string // with its type and bucket
	lastWins bool   // only the last write is kept
	quorum   int
	primary  int
	limit    time.Duration
}

// get reads a key through a node, with read repair.
func (s *Store) get(ctx context.Context, by harness.NodeID, d request) (object, error) {
	o, err := s.read(by, d)
	if l := (quorumError{}); errors.As(err, &l) && l.what == "" {
		ctxtime.Sleep(ctx, d.limit)
	}
	return o, err
}

func (s *Store) read(by harness.NodeID, d request) (object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.catchUp()
	list := s.preference(by, d.key)
	if n := primaries(list); n < d.primary {
		return object{}, quorumError{"PR", n, d.primary}
	}
	var shown, all object
	answers := 0
	var reached []vnode
	for _, p := range list {
		if !s.link(by, p.at).open {
			continue
		}
		reached = append(reached, p)
		all = merged(all, s.vnodes[p][d.key], d.lastWins)
		if answers++; answers <= d.quorum {
			shown = all
		}
	}
	if answers < d.quorum {
		return object{}, quorumError{}
	}
	for _, p := range reached {
		if len(all.clock) > 0 {
			s.store(p, d.key, all)
		}
	}
	if len(shown.clock) == 0 {
		return object{}, errNone
	}
	return shown, nil
}

// put writes a value through a node, and returns the resulting object.
func (s *Store) put(ctx context.Context, by harness.NodeID, d request, v value, c clock) (object,
	error,
) {
	o, err := s.write(by, d, v, c)
	if l := (quorumError{}); errors.As(err, &l) && l.what == "" {
		ctxtime.Sleep(ctx, d.limit)
	}
	return o, err
}

func (s *Store) write(by harness.NodeID, d request, v value, c clock) (object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.catchUp()
	list := s.preference(by, d.key)
	if n := primaries(list); n < d.primary {
		return object{}, quorumError{"PW", n, d.primary}
	}
	i := slices.IndexFunc(list, func(p vnode) bool { return p.at == by })
	if i < 0 {
		i = int(s.counts[""]) % len(list) // choose a coordinator round-robin
		s.counts[""]++
	}
	if first := list[i]; !s.link(by, first.at).open {
		// The forwarded put arrives after the partition heals. Meanwhile the node retries with
		// another coordinator, so the value is stored twice.
		s.late = append(s.late, delayedPut{by, first.at, time.Time{}, func() {
			s.coordinate(first, []vnode{first}, d, v, c)
		}}, delayedPut{by, by, time.Now().Add(forwardLimit), func() {
			rest := slices.DeleteFunc(s.preference(by, d.key), func(p vnode) bool {
				return !s.link(by, p.at).open
			})
			if len(rest) > 0 {
				s.coordinate(rest[0], rest, d, v, c)
			}
		}})
		return object{}, quorumError{}
	}
	o, stored := s.coordinate(list[i], list, d, v, c)
	if stored < d.quorum {
		return object{}, quorumError{}
	}
	return o, nil
}

// coordinate assigns a dot to a write at the first vnode, and replicates it to all reachable ones.
func (s *Store) coordinate(first vnode, list []vnode, d request, v value, c clock) (o object,
	stored int,
) {
	actor := string(first.at + "/" + first.of)
	s.counts[actor]++
	v.dot = dot{actor, s.counts[actor]}
	v.tag = fmt.Sprintf("%x%s", v.dot.n, strings.ReplaceAll(actor, "/", "for"))
	v.modified = time.Now()
	had := s.vnodes[first][d.key]
	if s.o.Mistake == Replaces {
		c = c.with(had.clock)
	}
	o = had.put(v, c, d.lastWins)
	for _, p := range list {
		if !s.link(first.at, p.at).open {
			continue
		}
		stored++
		s.store(p, d.key, merged(s.vnodes[p][d.key], o, d.lastWins))
	}
	return s.vnodes[first][d.key], stored
}

func (s *Store) store(p vnode, key string, o object) {
	if s.vnodes[p] == nil {
		s.vnodes[p] = make(map[string]object)
	}
	s.vnodes[p][key] = o
}

// catchUp performs the delayed puts, handoffs and tombstone collection that are due. The caller
// holds mu.
func (s *Store) catchUp() {
	s.late = slices.DeleteFunc(s.late, func(l delayedPut) bool {
		due := s.link(l.from, l.to).open && !time.Now().Before(l.after)
		if due {
			l.do()
		}
		return due
	})
	for _, p := range s.fallbacks() {
		if l := s.link(p.at, p.of); !l.open || time.Since(l.since) < s.o.Handoff {
			continue
		}
		own := vnode{p.of, p.of}
		for key, o := range s.vnodes[p] {
			s.store(own, key, merged(s.vnodes[own][key], o, strings.HasPrefix(key, "default/")))
		}
		delete(s.vnodes, p)
	}
	if len(s.fallbacks()) == 0 {
		s.collect()
	}
}

func (s *Store) fallbacks() (all []vnode) {
	for p := range s.vnodes {
		if p.at != p.of {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b vnode) int {
		return strings.Compare(string(a.at+"/"+a.of), string(b.at+"/"+b.of))
	})
	return all
}

// collect removes old tombstones that all owners of a key have. It skips K2V, because Garage keeps
// tombstones for a day.
func (s *Store) collect() {
	for p, all := range s.vnodes {
		for key, o := range all {
			young := slices.ContainsFunc(o.values, func(v value) bool {
				return time.Since(v.modified) < tombstoneAge
			})
			same := o.allDeleted() && !young && !strings.HasPrefix(key, k2vPrefix)
			owners := s.owners(key)
			for _, n := range owners {
				same = same && s.link(p.at, n).open &&
					maps.Equal(s.vnodes[vnode{n, n}][key].clock, o.clock)
			}
			if !same {
				continue
			}
			for _, n := range owners {
				delete(s.vnodes[vnode{n, n}], key)
			}
		}
	}
}
