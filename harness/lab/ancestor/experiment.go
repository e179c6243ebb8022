package ancestor

import (
	"math/bits"
	"math/rand/v2"
	"slices"
)

// replicaCount is the number of nodes that hold the key (N). A read asks two of them, and a write
// is acknowledged when two have it.
const replicaCount = 3

// A Rule is a kind of clock.
type Rule int

// All rules, the oldest first.
const (
	// the paper's vector clock: the coordinator adds one to its entry in the context. Versions
	// with equal clocks count as the same
	Literal Rule = iota
	Raised       // like Literal, but a coordinator never uses a counter twice
	Shared       // one vector for all siblings of a key
	Dotted       // a dot for each sibling, as in package version
)

// Rules lists all rules.
var Rules = []Rule{Literal, Raised, Shared, Dotted}

// String returns a short name.
func (r Rule) String() string {
	return [...]string{"paper's vector clock", "counters always rise", "one vector a key", "dotted"}[r]
}

func (r Rule) emptyState() replicaState {
	switch r {
	case Shared:
		return sharedClockState{}
	case Dotted:
		return dottedVectorState{}
	}
	return perSiblingClockState{uniqueCounters: r == Raised}
}

// Options say how to run the experiment. All except Limit are required.
type Options struct {
	Rule    Rule
	Clients int // each reads, adds an item and writes, again and again
	// nodes that accept writes: first the owners, then fallback nodes, which store nothing
	Coordinators int
	Adds         int        // by each client
	Limit        int        // most entries of a clock, for Literal and Raised; 0: no limit
	Rand         *rand.Rand // only the experiment may use it
}

// An Outcome says what happened to the items.
type Outcome struct {
	Added         int // acknowledged adds
	Lost          int // acknowledged items that no copy has at the end
	Siblings      int // the most siblings that a read returned
	Reads         int
	FalseSiblings int // reads that returned a version together with its successor
	Entries       int // of the longest clock
}

// LossRate returns the fraction of the acknowledged adds that was lost, 0 to 1.
func (o Outcome) LossRate() float64 { return float64(o.Lost) / float64(o.Added) }

// FalseSiblingRate returns the fraction of the reads that returned a superseded version, 0 to 1.
func (o Outcome) FalseSiblingRate() float64 { return float64(o.FalseSiblings) / float64(o.Reads) }

// Add returns the sum of two experiments.
func (o Outcome) Add(p Outcome) Outcome {
	return Outcome{
		Added:         o.Added + p.Added,
		Lost:          o.Lost + p.Lost,
		Reads:         o.Reads + p.Reads,
		FalseSiblings: o.FalseSiblings + p.FalseSiblings,
		Siblings:      max(o.Siblings, p.Siblings),
		Entries:       max(o.Entries, p.Entries),
	}
}

// An experiment holds the replicas and clients of one run. An item has the number of the write that
// added it.
type experiment struct {
	Options
	replicas     []replicaState
	pending      []versionInTransit
	clients      []client
	itemsByWrite []itemSet // by write: the items in its value, including its own
	outcome      Outcome
	step         uint64
}

// A versionInTransit is a version on its way to a copy.
type versionInTransit struct {
	to    int
	state replicaState
}

// A client reads and then writes. Other clients act in between.
type client struct {
	left      int
	read      bool
	past      causalContext
	itemsRead itemSet // the items that it has read
}

// itemSet is a set of items, with one bit for each.
type itemSet []uint64

func (s itemSet) has(w writeID) bool { return int(w)/64 < len(s) && s[w/64]>>(w%64)&1 == 1 }

func (s itemSet) with(w writeID) itemSet {
	out := append(slices.Clone(s), make(itemSet, max(0, int(w)/64+1-len(s)))...)
	out[w/64] |= 1 << (w % 64)
	return out
}

func (s itemSet) union(t itemSet) itemSet {
	if len(s) < len(t) {
		s, t = t, s
	}
	out := slices.Clone(s)
	for i, word := range t {
		out[i] |= word
	}
	return out
}

func (s itemSet) len() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// Run runs the experiment once. The third copy gets each write a little later than the other two.
// A fallback node does not store the writes that it accepts. It passes them on and forgets them.
func Run(o Options) Outcome {
	w := &experiment{Options: o, replicas: make([]replicaState, replicaCount), clients: make([]client, o.Clients)}
	for i := range w.replicas {
		w.replicas[i] = o.Rule.emptyState()
	}

	for i := range w.clients {
		w.clients[i].left = o.Adds
	}

	for {
		var able []int
		for i, c := range w.clients {
			if c.left > 0 {
				able = append(able, i)
			}
		}
		if len(able) == 0 {
			return w.finalOutcome()
		}
		w.step++
		w.stepClient(&w.clients[able[o.Rand.IntN(len(able))]])
		w.deliverRandomMessage()
	}
}

// stepClient lets a client read, or write what it has read with one more item.
func (w *experiment) stepClient(c *client) {
	if !c.read {
		c.past, c.itemsRead = w.readAndCountSuperseded()
		c.read = true
		return
	}

	id := writeID(len(w.itemsByWrite))
	w.itemsByWrite = append(w.itemsByWrite, c.itemsRead.with(id))
	at := w.Rand.IntN(w.Coordinators)
	e := putEvent{node: at, epoch: 1, step: w.step, past: c.past, write: id, clockEntriesMax: w.Limit}
	order := w.Rand.Perm(replicaCount)
	var state replicaState
	if at < replicaCount {
		state = w.replicas[at].put(e)
		order = append([]int{at}, slices.DeleteFunc(order, func(i int) bool { return i == at })...)
	} else {
		e.epoch = w.step // a fallback node starts a new epoch with each write
		state = w.Rule.emptyState().put(e)
	}

	w.outcome.Entries = max(w.outcome.Entries, state.clockSize())
	for i, to := range order {
		if i < replicaCount-1 {
			w.replicas[to] = w.replicas[to].merge(state)
		} else {
			w.pending = append(w.pending, versionInTransit{to, state})
		}
	}

	w.outcome.Added++
	c.read, c.left = false, c.left-1
}

// readAndCountSuperseded merges two copies and counts the read as false if it returns a superseded
// version.
func (w *experiment) readAndCountSuperseded() (causalContext, itemSet) {
	a := w.Rand.IntN(replicaCount)
	b := (a + 1 + w.Rand.IntN(replicaCount-1)) % replicaCount
	state := w.replicas[a].merge(w.replicas[b])
	shown := state.siblingIDs()
	var holds itemSet
	superseded := false
	for _, s := range shown {
		holds = holds.union(w.itemsByWrite[s])
		superseded = superseded || slices.ContainsFunc(shown, func(other writeID) bool {
			return other != s && w.itemsByWrite[other].has(s)
		})
	}

	w.outcome.Reads++
	w.outcome.Siblings = max(w.outcome.Siblings, len(shown))
	if superseded {
		w.outcome.FalseSiblings++
	}
	return state.context(), holds
}

// deliverRandomMessage delivers a random message, if one waits.
func (w *experiment) deliverRandomMessage() {
	if len(w.pending) == 0 {
		return
	}
	i := w.Rand.IntN(len(w.pending))
	m := w.pending[i]
	w.pending[i] = w.pending[len(w.pending)-1]
	w.pending = w.pending[:len(w.pending)-1]
	w.replicas[m.to] = w.replicas[m.to].merge(m.state)
}

// finalOutcome merges all copies and counts the items that are left.
func (w *experiment) finalOutcome() Outcome {
	for len(w.pending) > 0 {
		w.deliverRandomMessage()
	}
	all := w.replicas[0]
	for _, c := range w.replicas[1:] {
		all = all.merge(c)
	}
	var kept itemSet
	for _, s := range all.siblingIDs() {
		kept = kept.union(w.itemsByWrite[s])
	}
	w.outcome.Lost = w.outcome.Added - kept.len()
	return w.outcome
}
