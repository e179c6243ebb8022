package register

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/timeline"
)

// An ordering searches for a linearization of the operations on one register. It uses Lowe's
// just-in-time linearization (Testing for linearizability, 2017): it processes invocations and
// completions in time order, and branches only at the completion of an operation that has not yet
// taken effect. Four rules that are specific to registers prune the search:
//
//   - A read-only operation takes effect as early as possible, since it cannot block another.
//   - Among operations with the same effect, the one that ends first takes effect first.
//   - An indeterminate write takes effect only just before an operation that needs its value.
//   - A value is not overwritten if an operation still needs it and no write can restore it.
type ordering struct {
	effects []effect
	events  []event
	values  []valueUse
	classes []optionalClass
	lastNot int32 // last completion of a compare-and-set that missed

	slots, doneWords, width int

	at       int32   // running reflects the events before this one
	running  []int32 // the operation in each slot, or nobody
	stack    []uint64
	seen     seenStates
	wanted   []int32
	isWanted []bool
	options  []option
	tried    []bool // indexed by effect.kind
	stuck    int32  // the furthest event that the search has reached but not passed
}

// nobody stands for no operation, and anything for no particular value.
const (
	nobody   int32 = -1
	anything int32 = -1
)

// An effect is an operation's precondition and the value that it writes.
type effect struct {
	needs    int32 // the value that the register must hold, or anything
	not      bool  // inverts needs: the register must hold any other value
	sets     int32 // the value that it writes; anything if it is read-only
	kind     int32 // shared by all operations with the same effect
	optional bool  // indeterminate: it may take effect at any later time, or never
	call     int32 // position of its invocation in events
	end      int32 // position of its completion; math.MaxInt32 if it is optional
	slot     int32
}

func (o *effect) readOnly() bool { return o.sets == anything }

func (o *effect) possible(state int32) bool {
	return o.needs == anything || (o.needs == state) != o.not
}

type event struct {
	op  int32
	end bool
}

// A valueUse records when a value is written and needed, as positions in events.
type valueUse struct {
	written  []int32 // invocations of the non-optional writes of it
	needed   []int32 // invocations of the operations that need it
	deadline []int32 // deadline[i] is the earliest completion among needed[i:]
	last     int32   // the last completion of an operation that needs it
	optional []int32 // the optional classes that write it
}

// An optionalClass groups the optional operations that have the same effect.
type optionalClass struct {
	needs, sets int32
	calls       []int32
	bit         int // state bit of its first operation
}

// An option is an operation that could take effect next.
type option struct {
	op, class int32 // exactly one of them is nobody
	rank      int32 // the lowest rank is tried first
}

// newOrdering prepares a search. The steps may be in any order.
func newOrdering(steps []SearchStep) *ordering {
	q := &ordering{effects: make([]effect, len(steps)), lastNot: -1}
	ids, kinds := map[string]int32{"": 0}, map[effect]int32{}
	id := func(v string) int32 {
		if _, ok := ids[v]; !ok {
			ids[v] = int32(len(ids))
		}
		return ids[v]
	}
	for i, s := range steps {
		o := effect{needs: anything, sets: anything, end: math.MaxInt32}
		switch {
		case s.F == harness.Get:
			o.needs = id(s.Value)
		case s.F == harness.Put:
			o.sets = id(s.Value)
			o.optional = s.Return == timeline.Forever
		case s.Missed:
			o.needs, o.not = id(s.Old), true
		default:
			o.optional = s.Unknown
			if o.needs = id(s.Old); s.Old != s.Value {
				o.sets = id(s.Value)
			}
		}
		if _, ok := kinds[o]; !ok {
			kinds[o] = int32(len(kinds))
		}
		o.kind = kinds[o]
		q.effects[i] = o
	}
	q.tried = make([]bool, len(kinds))
	q.values = make([]valueUse, len(ids)+1) // plus one for a value that no operation uses
	q.isWanted = make([]bool, len(q.values))
	q.sort(steps)
	q.indexValues()
	return q
}

// sort orders invocations and completions by time, and assigns slots. Intervals are closed: an
// operation that begins when another ends is concurrent with it.
func (q *ordering) sort(steps []SearchStep) {
	for i := range steps {
		q.events = append(q.events, event{op: int32(i)})
		if !q.effects[i].optional {
			q.events = append(q.events, event{int32(i), true})
		}
	}
	when := func(e event) time.Duration {
		if s := steps[e.op]; e.end {
			return max(s.Return, s.Call)
		}
		return steps[e.op].Call
	}
	order := map[bool]int{false: 0, true: 1}
	slices.SortStableFunc(q.events, func(a, b event) int {
		return cmp.Or(cmp.Compare(when(a), when(b)), cmp.Compare(order[a.end], order[b.end]))
	})
	var free []int32
	for i, e := range q.events {
		o := &q.effects[e.op]
		switch {
		case e.end:
			o.end = int32(i)
			free = append(free, o.slot)
			continue
		case o.optional:
		case len(free) > 0:
			o.slot, free = free[len(free)-1], free[:len(free)-1]
		default:
			o.slot = int32(q.slots)
			q.slots++
		}
		o.call = int32(i)
	}
}

// indexValues records when each value is written and needed, and sizes the search state.
func (q *ordering) indexValues() {
	classes := map[int32]int32{}
	for _, e := range q.events {
		o := &q.effects[e.op]
		if e.end {
			continue
		}
		if o.needs != anything && !o.not {
			v := &q.values[o.needs]
			v.last = max(v.last, o.end)
			if !o.optional {
				v.needed = append(v.needed, o.call)
				v.deadline = append(v.deadline, o.end)
			}
		}
		if o.not {
			q.lastNot = max(q.lastNot, o.end)
		}
		switch {
		case o.readOnly():
		case !o.optional:
			q.values[o.sets].written = append(q.values[o.sets].written, o.call)
		default:
			c, ok := classes[o.kind]
			if !ok {
				c = int32(len(q.classes))
				classes[o.kind] = c
				q.classes = append(q.classes, optionalClass{needs: o.needs, sets: o.sets})
				q.values[o.sets].optional = append(q.values[o.sets].optional, c)
			}
			q.classes[c].calls = append(q.classes[c].calls, o.call)
		}
	}
	for _, v := range q.values {
		for i := len(v.deadline) - 2; i >= 0; i-- {
			v.deadline[i] = min(v.deadline[i], v.deadline[i+1])
		}
	}
	bits := 0
	for i := range q.classes {
		q.classes[i].bit = bits
		bits += len(q.classes[i].calls)
	}
	q.doneWords = (q.slots + 63) / 64
	q.width = 1 + q.doneWords + (bits+63)/64
	q.running = make([]int32, q.slots)
	for i := range q.running {
		q.running[i] = nobody
	}
	q.seen = seenStates{width: q.width, base: 1 + q.doneWords}
}

// A state of the search is packed into a few words. It holds the next event, the register's value,
// and a bit for each slot and each optional operation, set if the operation has taken effect.
type state []uint64

func pack(at, value int32) uint64 { return uint64(at)<<32 | uint64(uint32(value)) }

func (s state) value() int32 { return int32(uint32(s[0])) }

func (q *ordering) done(s state, slot int32) bool { return s[1+slot/64]>>(slot%64)&1 == 1 }

func (q *ordering) finish(s state, slot int32) { s[1+slot/64] |= 1 << (slot % 64) }

func (q *ordering) used(s state, bit int) bool {
	return s[1+q.doneWords+bit/64]>>(bit%64)&1 == 1
}

// A limit bounds a search.
type limit struct {
	until  time.Time
	memory int64 // pause after this many states; 0 for never
	tries  int   // after which it pauses; 0 for none
}

// A searchResult is the result of a search. If there is no linearization, then the operations
// invoked before last completed have none either.
type searchResult struct {
	legal bool
	doubt string // why there is no result
	late  bool   // the reason is a timeout
	last  int32  // the operation that the search could not get past

	paused bool // there is no result yet
}

// search starts a search for a linearization. The register is initially empty, or, if open is set,
// may hold any value.
func (q *ordering) search(ctx context.Context, open bool, l limit) searchResult {
	first := make(state, q.width)
	q.stack = append(q.stack, first...)
	if open {
		for v := 1; v < len(q.values); v++ {
			first[0] = pack(0, int32(v))
			q.stack = append(q.stack, first...)
		}
	}
	return q.resume(ctx, l)
}

// resume continues a paused search.
func (q *ordering) resume(ctx context.Context, l limit) searchResult {
	s := make(state, q.width)
	for tries := 0; len(q.stack) > 0; tries++ {
		if tries == l.tries && tries > 0 {
			return searchResult{paused: true, last: q.events[q.stuck].op}
		}
		if tries%256 == 0 {
			if ctx.Err() != nil {
				return searchResult{doubt: fmt.Sprintf("the search was cut short: %v", context.Cause(ctx))}
			}
			if time.Now().After(l.until) {
				return searchResult{late: true, doubt: fmt.Sprintf(
					"the search of %d operations ran out of its time", len(q.effects))}
			}
			if q.seen.bytes()+8*int64(cap(q.stack)) > l.memory {
				return searchResult{doubt: fmt.Sprintf(
					"the search of %d operations ran out of its memory of %d MiB; "+
						"'cartwheel check --memory' gives it more", len(q.effects), l.memory>>20)}
			}
		}
		rest := len(q.stack) - q.width
		copy(s, q.stack[rest:])
		q.stack = q.stack[:rest]
		if q.follow(s) {
			return searchResult{legal: true}
		}
	}
	return searchResult{last: q.events[q.stuck].op}
}

// lastEnd returns the operation that completes last.
func (q *ordering) lastEnd() int32 {
	for _, e := range slices.Backward(q.events) {
		if e.end {
			return e.op
		}
	}
	return 0
}

// follow advances from a state to the next branching point, and pushes the successor states. It
// reports whether it reached the end of the history.
func (q *ordering) follow(s state) bool {
	value := s.value()
	q.goTo(int32(s[0] >> 32))
	for ; int(q.at) < len(q.events); q.at++ {
		e := q.events[q.at]
		o := &q.effects[e.op]
		switch {
		case o.optional:
		case !e.end:
			q.running[o.slot] = e.op
			if o.readOnly() && o.possible(value) {
				q.finish(s, o.slot)
			}
		case q.done(s, o.slot):
			s[1+o.slot/64] &^= 1 << (o.slot % 64)
			q.running[o.slot] = nobody
		default:
			q.stuck = max(q.stuck, q.at)
			s[0] = pack(q.at, value)
			if q.seen.add(s) {
				q.branch(s)
			}
			return false
		}
	}
	return true
}

// goTo rewinds running to an earlier event, which is usually close by.
func (q *ordering) goTo(at int32) {
	for ; q.at > at; q.at-- {
		e := q.events[q.at-1]
		if o := &q.effects[e.op]; o.optional {
			continue
		} else if q.running[o.slot] = nobody; e.end {
			q.running[o.slot] = e.op
		}
	}
}

// branch pushes all successor states, with the most promising one on top.
func (q *ordering) branch(s state) {
	value, ending := s.value(), &q.effects[q.events[q.at].op]
	q.options = q.options[:0]
	for _, i := range q.running {
		if i == nobody {
			continue
		}
		o := &q.effects[i]
		if o.readOnly() || q.done(s, o.slot) || !o.possible(value) {
			continue
		}
		rank := o.end
		if o.sets == ending.needs && !ending.not {
			rank -= math.MaxInt32 / 2
		}
		q.offer(option{i, nobody, rank})
	}
	for _, o := range q.options {
		q.tried[q.effects[o.op].kind] = false
	}
	q.offerOptional(s)
	slices.SortFunc(q.options, func(a, b option) int { return cmp.Compare(b.rank, a.rank) })
	for _, o := range q.options {
		q.push(s, o)
	}
}

// offer adds an option. Among operations with the same effect, it keeps only the one that ends
// first.
func (q *ordering) offer(o option) {
	kind := q.effects[o.op].kind
	if !q.tried[kind] {
		q.tried[kind] = true
		q.options = append(q.options, o)
		return
	}
	for i, p := range q.options {
		if q.effects[p.op].kind == kind && o.rank < p.rank {
			q.options[i] = o
		}
	}
}

// offerOptional adds the optional operations that produce a value which a running operation needs.
func (q *ordering) offerOptional(s state) {
	if len(q.classes) == 0 {
		return
	}
	value, all := s.value(), false
	want := func(v int32) {
		if !q.isWanted[v] {
			q.isWanted[v] = true
			q.wanted = append(q.wanted, v)
		}
	}
	for _, i := range q.running {
		if i == nobody || q.done(s, q.effects[i].slot) {
			continue
		}
		if o := &q.effects[i]; o.not {
			all = true // a missed compare-and-set accepts any other value
		} else if o.needs != anything {
			want(o.needs)
		}
	}
	if all {
		for v := range q.values {
			want(int32(v))
		}
	}
	for i := 0; i < len(q.wanted); i++ {
		for _, c := range q.values[q.wanted[i]].optional {
			class := &q.classes[c]
			if q.next(s, class) < 0 {
				continue
			}
			if class.needs != anything {
				want(class.needs)
			}
			if class.sets != value && (class.needs == anything || class.needs == value) {
				q.options = append(q.options, option{nobody, c, math.MaxInt32})
			}
		}
	}
	for _, v := range q.wanted {
		q.isWanted[v] = false
	}
	q.wanted = q.wanted[:0]
}

// next returns the state bit of the first operation in a class that has been invoked but has not
// taken effect, or -1.
func (q *ordering) next(s state, c *optionalClass) int {
	for i, call := range c.calls {
		if call > q.at {
			break
		}
		if !q.used(s, c.bit+i) {
			return c.bit + i
		}
	}
	return -1
}

// push pushes the state in which an operation has taken effect, unless that overwrites a value
// which another operation still needs.
func (q *ordering) push(s state, next option) {
	from := len(q.stack)
	q.stack = append(q.stack, s...)
	t := state(q.stack[from:])
	blind, value := false, int32(0)
	if next.op == nobody {
		class := &q.classes[next.class]
		bit := q.next(s, class)
		t[1+q.doneWords+bit/64] |= 1 << (bit % 64)
		blind, value = class.needs == anything, class.sets
	} else {
		o := &q.effects[next.op]
		q.finish(t, o.slot)
		blind, value = o.needs == anything, o.sets
	}
	t[0] = pack(q.at, value)
	if before := s.value(); value != before && q.starves(t, before) {
		q.stack = q.stack[:from]
		return
	}
	for _, i := range q.running {
		if i == nobody || q.done(t, q.effects[i].slot) {
			continue
		}
		o := &q.effects[i]
		// A write whose value is never needed again can be ordered just before this one.
		hidden := blind && !o.readOnly() && o.needs == anything && q.lastNot < q.at &&
			q.values[o.sets].last < q.at
		if hidden || o.readOnly() && o.possible(value) {
			q.finish(t, o.slot)
		}
	}
}

// starves reports whether an operation still needs a value that was just overwritten, and no write
// can restore it in time.
func (q *ordering) starves(s state, value int32) bool {
	v := &q.values[value]
	if len(v.optional) > 0 {
		return false
	}
	deadline := int32(math.MaxInt32)
	if i, _ := slices.BinarySearch(v.needed, q.at); i < len(v.needed) {
		deadline = v.deadline[i]
	}
	for _, i := range q.running {
		if i == nobody || q.done(s, q.effects[i].slot) {
			continue
		}
		o := &q.effects[i]
		if o.sets == value {
			return false
		}
		if o.needs == value && !o.not {
			deadline = min(deadline, o.end)
		}
	}
	if deadline == math.MaxInt32 {
		return false
	}
	if i, _ := slices.BinarySearch(v.written, q.at); i < len(v.written) && v.written[i] < deadline {
		return false
	}
	q.stuck = max(q.stuck, deadline)
	return true
}
