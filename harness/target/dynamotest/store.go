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
)

const (
	copies = 3
	quorum = copies/2 + 1
	// how long a node waits for the one that is to store a put, before it asks another
	forwardLimit = 3 * time.Second
	// how old a tombstone gets that all of a key's nodes have
	tombstoneAge = 3 * time.Second
)

// Mistakes that the store can be made to make.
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
	// Send reports whether a packet gets from one node to another, and from and to
	// [harness.Clients]. Default: all do
	Send    func(from, to harness.NodeID) bool
	Notice  time.Duration // how long nodes wait for one that is cut off, until others stand in
	Handoff time.Duration // how long after a cut stand-ins hand over what they have
	Startup time.Duration // how long a node takes to serve, after [New] and [Store.Restart]
	Mistake string        // default: none
	Secret  string        // of the key with which requests to K2V are signed
}

// A Store is the cluster.
type Store struct {
	o Options

	mu     sync.Mutex // guards the fields below; never held while waiting
	places map[place]map[string]object
	counts map[string]uint64 // writes so far, by actor
	links  map[harness.Link]*link
	late   []late
	begun  map[harness.NodeID]time.Time // when each node was last started
}

// A place is where a node keeps keys of their owner: itself, or one for which it stands in.
type place struct{ at, of harness.NodeID }

// A link is what two nodes know of each other.
type link struct {
	open  bool
	since time.Time
}

// late is a put that was sent to a node and has not arrived.
type late struct {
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
		o: o, places: make(map[place]map[string]object), counts: make(map[string]uint64),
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
	return len(s.standIns())
}

// Keys lists the keys of a bucket that have a value.
func (s *Store) Keys(bucket string) (keys []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, all := range s.places {
		for name, o := range all {
			if key, ok := strings.CutPrefix(name, bucket); ok && !o.gone() {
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

// believed reports whether a node takes another one for up.
func (s *Store) believed(by, n harness.NodeID) bool {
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

// preference lists where a node looks for a key: at its owners, or at those that stand in for them.
// A node that has few others stands in more than once.
func (s *Store) preference(by harness.NodeID, key string) (list []place) {
	owners := s.owners(key)
	others := slices.DeleteFunc(slices.Clone(s.o.Nodes), func(n harness.NodeID) bool {
		return slices.Contains(owners, n) || !s.believed(by, n)
	})
	for _, n := range owners {
		if s.believed(by, n) {
			list = append(list, place{n, n})
			continue
		}
		at := by
		if len(others) > 0 {
			at, others = others[0], others[1:]
		}
		list = append(list, place{at, n})
	}
	return list
}

// primaries counts the owners of a list that need nobody to stand in for them.
func primaries(list []place) (n int) {
	for _, p := range list {
		if p.at == p.of {
			n++
		}
	}
	return n
}

// A quorumError is the error of a request that too few nodes have answered.
type quorumError struct {
	what      string // "PR" or "PW"; empty: the time was up
	had, want int
}

func (l quorumError) Error() string {
	if l.what == "" {
		return "request timed out"
	}
	return fmt.Sprintf("%s-value unsatisfied: %d/%d", l.what, l.had, l.want)
}

var errNone = errors.New("not found")

// A demand is what a request asks for.
type demand struct {
	key     string // with its type and bucket
	one     bool   // only the last write is kept
	quorum  int
	primary int
	limit   time.Duration
}

// wait lets time pass, as long as the client waits.
func wait(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	<-ctx.Done()
}

// get reads a key through a node. It repairs copies that are behind.
func (s *Store) get(ctx context.Context, by harness.NodeID, d demand) (object, error) {
	o, err := s.read(by, d)
	if l := (quorumError{}); errors.As(err, &l) && l.what == "" {
		wait(ctx, d.limit)
	}
	return o, err
}

func (s *Store) read(by harness.NodeID, d demand) (object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.catchUp()
	list := s.preference(by, d.key)
	if n := primaries(list); n < d.primary {
		return object{}, quorumError{"PR", n, d.primary}
	}
	var shown, all object
	answers := 0
	var reached []place
	for _, p := range list {
		if !s.link(by, p.at).open {
			continue
		}
		reached = append(reached, p)
		all = merged(all, s.places[p][d.key], d.one)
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

// put writes a value through a node. It returns what the key has then.
func (s *Store) put(ctx context.Context, by harness.NodeID, d demand, v value, c clock) (object,
	error,
) {
	o, err := s.write(by, d, v, c)
	if l := (quorumError{}); errors.As(err, &l) && l.what == "" {
		wait(ctx, d.limit)
	}
	return o, err
}

func (s *Store) write(by harness.NodeID, d demand, v value, c clock) (object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.catchUp()
	list := s.preference(by, d.key)
	if n := primaries(list); n < d.primary {
		return object{}, quorumError{"PW", n, d.primary}
	}
	i := slices.IndexFunc(list, func(p place) bool { return p.at == by })
	if i < 0 {
		i = int(s.counts[""]) % len(list) // any of them coordinates
		s.counts[""]++
	}
	if first := list[i]; !s.link(by, first.at).open {
		// The request arrives when the link is open again. Before that another node was asked.
		s.late = append(s.late, late{by, first.at, time.Time{}, func() {
			s.coordinate(first, []place{first}, d, v, c)
		}}, late{by, by, time.Now().Add(forwardLimit), func() {
			rest := slices.DeleteFunc(s.preference(by, d.key), func(p place) bool {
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

// coordinate gives a write its dot at one place, and stores it at all others that this one reaches.
func (s *Store) coordinate(first place, list []place, d demand, v value, c clock) (o object,
	stored int,
) {
	actor := string(first.at + "/" + first.of)
	s.counts[actor]++
	v.dot = dot{actor, s.counts[actor]}
	v.tag = fmt.Sprintf("%x%s", v.dot.n, strings.ReplaceAll(actor, "/", "for"))
	v.modified = time.Now()
	had := s.places[first][d.key]
	if s.o.Mistake == Replaces {
		c = c.with(had.clock)
	}
	o = had.put(v, c, d.one)
	for _, p := range list {
		if !s.link(first.at, p.at).open {
			continue
		}
		stored++
		s.store(p, d.key, merged(s.places[p][d.key], o, d.one))
	}
	return s.places[first][d.key], stored
}

func (s *Store) store(p place, key string, o object) {
	if s.places[p] == nil {
		s.places[p] = make(map[string]object)
	}
	s.places[p][key] = o
}

// catchUp does what has become due since the last request. The caller holds mu.
func (s *Store) catchUp() {
	s.late = slices.DeleteFunc(s.late, func(l late) bool {
		due := s.link(l.from, l.to).open && !time.Now().Before(l.after)
		if due {
			l.do()
		}
		return due
	})
	for _, p := range s.standIns() {
		if l := s.link(p.at, p.of); !l.open || time.Since(l.since) < s.o.Handoff {
			continue
		}
		own := place{p.of, p.of}
		for key, o := range s.places[p] {
			s.store(own, key, merged(s.places[own][key], o, strings.HasPrefix(key, "default/")))
		}
		delete(s.places, p)
	}
	if len(s.standIns()) == 0 {
		s.collect()
	}
}

func (s *Store) standIns() (all []place) {
	for p := range s.places {
		if p.at != p.of {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, func(a, b place) int {
		return strings.Compare(string(a.at+"/"+a.of), string(b.at+"/"+b.of))
	})
	return all
}

// collect removes old tombstones that all of a key's nodes have. Garage keeps them for a day.
func (s *Store) collect() {
	for p, all := range s.places {
		for key, o := range all {
			young := slices.ContainsFunc(o.values, func(v value) bool {
				return time.Since(v.modified) < tombstoneAge
			})
			same := o.gone() && !young && !strings.HasPrefix(key, k2vPrefix)
			owners := s.owners(key)
			for _, n := range owners {
				same = same && s.link(p.at, n).open &&
					maps.Equal(s.places[place{n, n}][key].clock, o.clock)
			}
			if !same {
				continue
			}
			for _, n := range owners {
				delete(s.places[place{n, n}], key)
			}
		}
	}
}
