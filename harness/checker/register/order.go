package register

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

// A linearizationSearch searches for a linearization of the operations on one register. It uses
// Lowe's just-in-time linearization (Testing for linearizability, 2017): it processes invocations
// and completions in time order, and branches only at the completion of an operation that has not
// yet taken effect. Four rules that are specific to registers prune the search:
//
//   - A read-only operation takes effect as early as possible, since it cannot block another.
//   - Among operations with the same effect, the one that ends first takes effect first.
//   - An indeterminate write takes effect only just before an operation that needs its value.
//   - A value is not overwritten if an operation still needs it and no write can restore it.
type linearizationSearch struct {
	effects       []opEffect
	events        []opEvent
	values        []valueUse
	classes       []optionalOpGroup
	lastMissedCAS int32 // last completion of a compare-and-set that missed

	slots, doneWords, width int

	at            int32   // running reflects the events before this one
	running       []int32 // the operation in each slot, or noOp
	stack         []uint64
	seen          seenStates
	wanted        []int32
	isWanted      []bool
	candidates    []candidateOp
	tried         []bool // indexed by opEffect.kind
	furthestEvent int32  // the furthest event that the search has reached but not passed
}

// noOp stands for no operation, and anything for no particular value.
const (
	noOp     int32 = -1
	anyValue int32 = -1
)

// An opEffect is an operation's precondition and the value that it writes.
type opEffect struct {
	requiredValue int32 // the value that the register must hold, or anyValue
	negated       bool  // inverts needs: the register must hold any other value
	writtenValue  int32 // the value that it writes; anyValue if it is read-only
	kind          int32 // shared by all operations with the same effect
	optional      bool  // indeterminate: it may take effect at any later time, or never
	call          int32 // position of its invocation in events
	end           int32 // position of its completion; math.MaxInt32 if it is optional
	slot          int32
}

func (o *opEffect) readOnly() bool { return o.writtenValue == anyValue }

func (o *opEffect) isPossibleOn(state int32) bool {
	return o.requiredValue == anyValue || (o.requiredValue == state) != o.negated
}

type opEvent struct {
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

// An optionalOpGroup groups the optional operations that have the same effect.
type optionalOpGroup struct {
	needs, sets int32
	calls       []int32
	bit         int // state bit of its first operation
}

// A candidateOp is an operation that could take effect next.
type candidateOp struct {
	op, class int32 // exactly one of them is noOp
	rank      int32 // the lowest rank is tried first
}

// newLinearizationSearch prepares a search. The steps may be in any order.
func newLinearizationSearch(steps []SearchStep) *linearizationSearch {
	q := &linearizationSearch{effects: make([]opEffect, len(steps)), lastMissedCAS: -1}
	ids, kinds := map[string]int32{"": 0}, map[opEffect]int32{}
	id := func(v string) int32 {
		if _, ok := ids[v]; !ok {
			ids[v] = int32(len(ids))
		}
		return ids[v]
	}

	for i, s := range steps {
		o := opEffect{requiredValue: anyValue, writtenValue: anyValue, end: math.MaxInt32}
		switch {
		case s.F == harness.Get:
			o.requiredValue = id(s.Value)
		case s.F == harness.Put:
			o.writtenValue = id(s.Value)
			o.optional = s.Return == timeline.Forever
		case s.Missed:
			o.requiredValue, o.negated = id(s.Old), true
		default:
			o.optional = s.Unknown
			if o.requiredValue = id(s.Old); s.Old != s.Value {
				o.writtenValue = id(s.Value)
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
	q.sortEvents(steps)
	q.indexValues()
	return q
}

// sortEvents orders invocations and completions by time, and assigns slots. Intervals are closed:
// an operation that begins when another ends is concurrent with it.
func (q *linearizationSearch) sortEvents(steps []SearchStep) {
	for i := range steps {
		q.events = append(q.events, opEvent{op: int32(i)})
		if !q.effects[i].optional {
			q.events = append(q.events, opEvent{int32(i), true})
		}
	}

	when := func(e opEvent) time.Duration {
		if s := steps[e.op]; e.end {
			return max(s.Return, s.Call)
		}
		return steps[e.op].Call
	}

	order := map[bool]int{false: 0, true: 1}
	slices.SortStableFunc(q.events, func(a, b opEvent) int {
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
func (q *linearizationSearch) indexValues() {
	classes := map[int32]int32{}
	for _, e := range q.events {
		o := &q.effects[e.op]
		if e.end {
			continue
		}

		if o.requiredValue != anyValue && !o.negated {
			v := &q.values[o.requiredValue]
			v.last = max(v.last, o.end)
			if !o.optional {
				v.needed = append(v.needed, o.call)
				v.deadline = append(v.deadline, o.end)
			}
		}
		if o.negated {
			q.lastMissedCAS = max(q.lastMissedCAS, o.end)
		}

		switch {
		case o.readOnly():
		case !o.optional:
			q.values[o.writtenValue].written = append(q.values[o.writtenValue].written, o.call)
		default:
			c, ok := classes[o.kind]
			if !ok {
				c = int32(len(q.classes))
				classes[o.kind] = c
				q.classes = append(q.classes, optionalOpGroup{needs: o.requiredValue, sets: o.writtenValue})
				q.values[o.writtenValue].optional = append(q.values[o.writtenValue].optional, c)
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
		q.running[i] = noOp
	}
	q.seen = seenStates{width: q.width, exactWords: 1 + q.doneWords}
}

// A searchState is packed into a few words. It holds the next event, the register's
// value, and a bit for each slot and each optional operation, set if the operation has taken
// effect.
type searchState []uint64

func packState(at, value int32) uint64 { return uint64(at)<<32 | uint64(uint32(value)) }

func (s searchState) value() int32 { return int32(uint32(s[0])) }

func (q *linearizationSearch) hasTakenEffect(s searchState, slot int32) bool {
	return s[1+slot/64]>>(slot%64)&1 == 1
}

func (q *linearizationSearch) markTakenEffect(s searchState, slot int32) {
	s[1+slot/64] |= 1 << (slot % 64)
}

func (q *linearizationSearch) isOptionalOpUsed(s searchState, bit int) bool {
	return s[1+q.doneWords+bit/64]>>(bit%64)&1 == 1
}

// A searchLimit bounds a search.
type searchLimit struct {
	until            time.Time
	memory           int64    // bytes
	pauseAfterStates int      // pause after this many states; 0 for never
	searcher         Searcher // see [Budget]
}

// A searchResult is the result of a search. If there is no linearization, then the operations
// invoked before last completed have none either.
type searchResult struct {
	legal    bool
	doubt    string // why there is no result
	timedOut bool   // the reason is a timeout
	stuckOp  int32  // the operation that the search could not get past

	paused bool // there is no result yet
}

// search starts a search for a linearization. The register is initially empty, or, if open is set,
// may hold any value.
func (q *linearizationSearch) search(ctx context.Context, open bool, l searchLimit) searchResult {
	first := make(searchState, q.width)
	q.stack = append(q.stack, first...)
	if open {
		for v := 1; v < len(q.values); v++ {
			first[0] = packState(0, int32(v))
			q.stack = append(q.stack, first...)
		}
	}
	return q.resume(ctx, l)
}

// resume continues a paused search.
func (q *linearizationSearch) resume(ctx context.Context, l searchLimit) searchResult {
	s := make(searchState, q.width)
	for tries := 0; len(q.stack) > 0; tries++ {
		if tries == l.pauseAfterStates && tries > 0 {
			return searchResult{paused: true, stuckOp: q.events[q.furthestEvent].op}
		}

		if tries%256 == 0 {
			if ctx.Err() != nil {
				return searchResult{doubt: fmt.Sprintf("the search was cut short: %v", context.Cause(ctx))}
			}
			if time.Now().After(l.until) {
				return searchResult{timedOut: true, doubt: fmt.Sprintf(
					"the search of %d operations ran out of its time", len(q.effects))}
			}
			if q.seen.bytes()+8*int64(cap(q.stack)) > l.memory {
				return searchResult{doubt: fmt.Sprintf("the search of %d operations ran out of its memory of %d MiB; "+
					"'cartwheel check --memory' gives it more", len(q.effects), l.memory>>20)}
			}
		}

		rest := len(q.stack) - q.width
		copy(s, q.stack[rest:])
		q.stack = q.stack[:rest]
		if q.advanceToBranch(s) {
			return searchResult{legal: true}
		}
	}
	return searchResult{stuckOp: q.events[q.furthestEvent].op}
}

// lastCompletedOp returns the operation that completes last.
func (q *linearizationSearch) lastCompletedOp() int32 {
	for _, e := range slices.Backward(q.events) {
		if e.end {
			return e.op
		}
	}
	return 0
}

// advanceToBranch advances from a state to the next branching point, and pushes the successor
// states. It reports whether it reached the end of the history.
func (q *linearizationSearch) advanceToBranch(s searchState) bool {
	value := s.value()
	q.rewindTo(int32(s[0] >> 32))
	for ; int(q.at) < len(q.events); q.at++ {
		e := q.events[q.at]
		o := &q.effects[e.op]
		switch {
		case o.optional:
		case !e.end:
			q.running[o.slot] = e.op
			if o.readOnly() && o.isPossibleOn(value) {
				q.markTakenEffect(s, o.slot)
			}
		case q.hasTakenEffect(s, o.slot):
			s[1+o.slot/64] &^= 1 << (o.slot % 64)
			q.running[o.slot] = noOp
		default:
			q.furthestEvent = max(q.furthestEvent, q.at)
			s[0] = packState(q.at, value)
			if q.seen.add(s) {
				q.pushSuccessors(s)
			}
			return false
		}
	}
	return true
}

// rewindTo rewinds running to an earlier event, which is usually close by.
func (q *linearizationSearch) rewindTo(at int32) {
	for ; q.at > at; q.at-- {
		e := q.events[q.at-1]
		if o := &q.effects[e.op]; o.optional {
			continue
		} else if q.running[o.slot] = noOp; e.end {
			q.running[o.slot] = e.op
		}
	}
}

// pushSuccessors pushes all successor states, with the most promising one on top.
func (q *linearizationSearch) pushSuccessors(s searchState) {
	value, ending := s.value(), &q.effects[q.events[q.at].op]
	q.candidates = q.candidates[:0]
	for _, i := range q.running {
		if i == noOp {
			continue
		}
		o := &q.effects[i]
		if o.readOnly() || q.hasTakenEffect(s, o.slot) || !o.isPossibleOn(value) {
			continue
		}
		rank := o.end
		if o.writtenValue == ending.requiredValue && !ending.negated {
			rank -= math.MaxInt32 / 2
		}
		q.addCandidate(candidateOp{i, noOp, rank})
	}

	for _, o := range q.candidates {
		q.tried[q.effects[o.op].kind] = false
	}

	q.addOptionalCandidates(s)
	slices.SortFunc(q.candidates, func(a, b candidateOp) int { return cmp.Compare(b.rank, a.rank) })
	for _, o := range q.candidates {
		q.pushSuccessor(s, o)
	}
}

// addCandidate adds an option. Among operations with the same effect, it keeps only the one that
// ends first.
func (q *linearizationSearch) addCandidate(o candidateOp) {
	kind := q.effects[o.op].kind
	if !q.tried[kind] {
		q.tried[kind] = true
		q.candidates = append(q.candidates, o)
		return
	}
	for i, p := range q.candidates {
		if q.effects[p.op].kind == kind && o.rank < p.rank {
			q.candidates[i] = o
		}
	}
}

// addOptionalCandidates adds the optional operations that produce a value which a running operation
// needs.
func (q *linearizationSearch) addOptionalCandidates(s searchState) {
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
		if i == noOp || q.hasTakenEffect(s, q.effects[i].slot) {
			continue
		}
		if o := &q.effects[i]; o.negated {
			all = true // a missed compare-and-set accepts any other value
		} else if o.requiredValue != anyValue {
			want(o.requiredValue)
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
			if q.firstUnappliedOpBit(s, class) < 0 {
				continue
			}
			if class.needs != anyValue {
				want(class.needs)
			}
			if class.sets != value && (class.needs == anyValue || class.needs == value) {
				q.candidates = append(q.candidates, candidateOp{noOp, c, math.MaxInt32})
			}
		}
	}

	for _, v := range q.wanted {
		q.isWanted[v] = false
	}
	q.wanted = q.wanted[:0]
}

// firstUnappliedOpBit returns the state bit of the first operation in a class that has been invoked
// but has not taken effect, or -1.
func (q *linearizationSearch) firstUnappliedOpBit(s searchState, c *optionalOpGroup) int {
	for i, call := range c.calls {
		if call > q.at {
			break
		}
		if !q.isOptionalOpUsed(s, c.bit+i) {
			return c.bit + i
		}
	}
	return -1
}

// pushSuccessor pushes the state in which an operation has taken effect, unless that overwrites a
// value which another operation still needs.
func (q *linearizationSearch) pushSuccessor(s searchState, next candidateOp) {
	from := len(q.stack)
	q.stack = append(q.stack, s...)
	t := searchState(q.stack[from:])
	blind, value := false, int32(0)
	if next.op == noOp {
		class := &q.classes[next.class]
		bit := q.firstUnappliedOpBit(s, class)
		t[1+q.doneWords+bit/64] |= 1 << (bit % 64)
		blind, value = class.needs == anyValue, class.sets
	} else {
		o := &q.effects[next.op]
		q.markTakenEffect(t, o.slot)
		blind, value = o.requiredValue == anyValue, o.writtenValue
	}

	t[0] = packState(q.at, value)
	if before := s.value(); value != before && q.losesNeededValue(t, before) {
		q.stack = q.stack[:from]
		return
	}

	for _, i := range q.running {
		if i == noOp || q.hasTakenEffect(t, q.effects[i].slot) {
			continue
		}
		o := &q.effects[i]
		// A write whose value is never needed again can be ordered just before this one.
		hidden := blind && !o.readOnly() && o.requiredValue == anyValue && q.lastMissedCAS < q.at &&
			q.values[o.writtenValue].last < q.at
		if hidden || o.readOnly() && o.isPossibleOn(value) {
			q.markTakenEffect(t, o.slot)
		}
	}
}

// losesNeededValue reports whether an operation still needs a value that was just overwritten, and
// no write can restore it in time.
func (q *linearizationSearch) losesNeededValue(s searchState, value int32) bool {
	v := &q.values[value]
	if len(v.optional) > 0 {
		return false
	}

	deadline := int32(math.MaxInt32)
	if i, _ := slices.BinarySearch(v.needed, q.at); i < len(v.needed) {
		deadline = v.deadline[i]
	}

	for _, i := range q.running {
		if i == noOp || q.hasTakenEffect(s, q.effects[i].slot) {
			continue
		}
		o := &q.effects[i]
		if o.writtenValue == value {
			return false
		}
		if o.requiredValue == value && !o.negated {
			deadline = min(deadline, o.end)
		}
	}

	if deadline == math.MaxInt32 {
		return false
	}
	if i, _ := slices.BinarySearch(v.written, q.at); i < len(v.written) && v.written[i] < deadline {
		return false
	}
	q.furthestEvent = max(q.furthestEvent, deadline)
	return true
}
