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

// An ordering looks for an order of the operations on one register that explains what they saw. It
// goes through the calls and ends in order of time, as Lowe's just-in-time linearization does
// (Testing for linearizability, 2017), and decides only at the end of an operation that has not
// yet taken effect what must have happened by then. Four things keep it from trying every order,
// which a search for any data type has to do:
//
//   - An operation that only looks takes effect as soon as it can: that hinders no other.
//   - Of operations with the same effect, the one that ends first goes first.
//   - A write of unknown outcome happens only right before an operation that needs its value.
//   - A value is not replaced while somebody must still see it and nobody can write it again.
type ordering struct {
	effects []effect
	events  []event
	values  []valueUse
	classes []optionalClass
	lastNot int32 // the last end of an operation that wants any value but one

	slots, doneWords, width int

	at       int32   // events before this one are taken into account in running
	running  []int32 // operation in each slot, or nobody
	stack    []uint64
	seen     seenStates
	wanted   []int32
	isWanted []bool
	options  []option
	tried    []bool // by kind of effect
	stuck    int32  // the last event that some try came to, and did not pass
}

// nobody is no operation, anything no certain value.
const (
	nobody   int32 = -1
	anything int32 = -1
)

// An effect is what an operation needs and does.
type effect struct {
	needs    int32 // value that it must find, or anything
	not      bool  // it must find any other value
	sets     int32 // value that it leaves; anything if it changes nothing
	kind     int32 // number of all operations with this effect
	optional bool  // it may never happen, or at any later time
	call     int32 // its events
	end      int32 // math.MaxInt32 if it is optional
	slot     int32
}

func (o *effect) looks() bool { return o.sets == anything }

func (o *effect) possible(state int32) bool {
	return o.needs == anything || (o.needs == state) != o.not
}

type event struct {
	op  int32
	end bool
}

// A valueUse says when a value is written and needed, by events.
type valueUse struct {
	written  []int32 // calls of writes that must happen
	needed   []int32 // calls of operations that need it
	deadline []int32 // the first end of those from here on
	last     int32   // the last end of any that need it
	optional []int32 // classes that write it
}

// An optionalClass has the optional operations with the same effect.
type optionalClass struct {
	needs, sets int32
	calls       []int32
	bit         int // of the first
}

// An option is an operation that could be next.
type option struct {
	op, class int32 // one of them is nobody
	rank      int32 // the least is tried first
}

// newOrdering takes steps in any order.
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
	q.values = make([]valueUse, len(ids)+1) // the last is any value that no operation names
	q.isWanted = make([]bool, len(q.values))
	q.sort(steps)
	q.sum()
	return q
}

// sort puts calls and ends in order. Intervals are closed: what begins when another ends is
// concurrent with it.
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

// sum notes when values are written and needed.
func (q *ordering) sum() {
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
		case o.looks():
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

// A state of the search is a few words: the next event and the register's value, a bit for each
// slot whose operation has taken effect, and a bit for each optional operation that has.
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
	memory int64 // bytes
	tries  int   // after which it pauses; 0 for none
}

// A searchResult is the result of a search. If there is no order, the operations that were called
// before the end of the last one have none either.
type searchResult struct {
	legal bool
	doubt string // why there is no result
	late  bool   // that is that time ran out
	last  int32  // the operation that no try could explain

	paused bool // there is no result yet
}

// search looks for an order from the beginning. The register is empty at first, or, if open is
// set, holds any value.
func (q *ordering) search(ctx context.Context, open bool, l limit) searchResult {
	first := make(state, q.width)
	q.stack = append(q.stack, first...)
	if open {
		for v := 1; v < len(q.values); v++ {
			first[0] = pack(0, int32(v))
			q.stack = append(q.stack, first...)
		}
	}
	return q.goOn(ctx, l)
}

// goOn continues a search that has paused.
func (q *ordering) goOn(ctx context.Context, l limit) searchResult {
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

// lastEnd is the last operation to end.
func (q *ordering) lastEnd() int32 {
	for _, e := range slices.Backward(q.events) {
		if e.end {
			return e.op
		}
	}
	return 0
}

// follow goes on from a state until there is something to choose. It reports whether it came to
// the end of the history.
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
			if o.looks() && o.possible(value) {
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

// goTo brings running to another event, which is near most of the time.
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

// branch pushes every state that could be next, the most likely last.
func (q *ordering) branch(s state) {
	value, ending := s.value(), &q.effects[q.events[q.at].op]
	q.options = q.options[:0]
	for _, i := range q.running {
		if i == nobody {
			continue
		}
		o := &q.effects[i]
		if o.looks() || q.done(s, o.slot) || !o.possible(value) {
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

// offer keeps the first to end of operations with the same effect.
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

// offerOptional adds optional operations that lead to a value for which another operation waits.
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
			all = true // any value but this one will do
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

// next is the bit of the first operation of a class that was called and is unused, or negative.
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

// push lets an operation take effect, unless that leaves another one without the value it needs.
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
		// A write that nobody needs any more can have come right before this one.
		hidden := blind && !o.looks() && o.needs == anything && q.lastNot < q.at &&
			q.values[o.sets].last < q.at
		if hidden || o.looks() && o.possible(value) {
			q.finish(t, o.slot)
		}
	}
}

// starves reports whether an operation must find a value that was just replaced, and that nobody
// can write again in time.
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
