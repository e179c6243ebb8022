package batch

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"time"

	"cartwheel/harness"
)

// A Request is a client's operation without its values. [History.Invocation] returns the rest.
type Request struct {
	Inv  Invocation
	Done Completion
}

// An Invocation has the fields of the [harness.Op] that began a request.
type Invocation struct {
	*RequestType
	Index   int
	Time    time.Duration
	Process int
	Key     string
}

// A RequestType says what a request asks of which node.
type RequestType struct {
	Node     harness.NodeID
	F        string
	Function string // see calls.Call.Function

	Changes, IsCustom, IsScan, HasTTL bool

	id int // of its lineType
}

// A Completion has the fields of the [harness.Op] that ended a request. A request that never
// completed is indeterminate, has the index -1, and was given up at timeline.Forever.
type Completion struct {
	Index        int
	Time         time.Duration
	Kind         harness.Kind
	Error        string
	GivenUp      bool
	Siblings     int32
	LiveSiblings int32 // those that are not tombstones
}

// Served reports whether the store answered the request. A failure without an error counts as an
// answer, because that is how a compare-and-set ends if it finds another value, see
// [harness.ErrOtherValue].
func (r Request) Served() bool {
	return r.Done.Kind == harness.OK || r.Done.Kind == harness.Fail && r.Done.Error == ""
}

// Completed reports whether the history has the request's completion.
func (r Request) Completed() bool { return r.Done.Time != neverCompleted.Time }

// Latency returns how long a completed request took.
func (r Request) Latency() time.Duration { return r.Done.Time - r.Inv.Time }

// Requests is a list of requests in the order of their invocations. It may be too long for memory,
// but skips quickly to a time.
type Requests struct {
	blocks []requestBlock
	file   *tempFile
	types  []*lineType
	keep   func(Request) bool // nil: all
}

// Where returns the requests for which keep is true.
func (all Requests) Where(keep func(Request) bool) Requests {
	earlier := all.keep
	all.keep = keep
	if earlier != nil {
		all.keep = func(r Request) bool { return earlier(r) && keep(r) }
	}
	return all
}

// Ended returns the requests that ended without being given up. Only these show whether the store
// was available.
func (all Requests) Ended() Requests {
	return all.Where(func(r Request) bool { return !r.Done.GivenUp })
}

// Overlapping returns the requests that were under way at some time of a closed interval.
func (all Requests) Overlapping(from, to time.Duration) Requests {
	var blocks []requestBlock
	for _, b := range all.blocks {
		if b.from <= to && from <= b.to {
			blocks = append(blocks, b)
		}
	}

	all.blocks = blocks
	return all.Where(func(r Request) bool { return r.Inv.Time <= to && from <= r.Done.Time })
}

// Between returns the requests that began and ended in a closed interval.
func (all Requests) Between(from, to time.Duration) Requests {
	return all.Overlapping(from, to).Where(func(r Request) bool { return from <= r.Inv.Time && r.Done.Time <= to })
}

// Since returns the requests that began at a time or later.
func (all Requests) Since(from time.Duration) Requests { return all.Between(from, math.MaxInt64) }

// All yields the requests in the order of their invocations.
func (all Requests) All() iter.Seq[Request] {
	return func(yield func(Request) bool) {
		var buffer blockBuffer
		for _, b := range all.blocks {
			for _, r := range b.read(all.file, all.types, &buffer) {
				if (all.keep == nil || all.keep(r)) && !yield(r) {
					return
				}
			}
		}
	}
}

// Backward yields the requests in the reverse order of their invocations.
func (all Requests) Backward() iter.Seq[Request] {
	return func(yield func(Request) bool) {
		var buffer blockBuffer
		for _, b := range slices.Backward(all.blocks) {
			for _, r := range slices.Backward(b.read(all.file, all.types, &buffer)) {
				if (all.keep == nil || all.keep(r)) && !yield(r) {
					return
				}
			}
		}
	}
}

// ByCompletion yields requests that have all ended, in the order of their completions.
func (all Requests) ByCompletion() iter.Seq[Request] {
	return func(yield func(Request) bool) {
		var open []Request // the last one completes first
		yieldBefore := func(index int) bool {
			for ; len(open) > 0 && open[len(open)-1].Done.Index < index; open = open[:len(open)-1] {
				if !yield(open[len(open)-1]) {
					return false
				}
			}
			return true
		}

		for r := range all.All() {
			if !yieldBefore(r.Inv.Index) {
				return
			}
			i, _ := slices.BinarySearchFunc(open, r.Done.Index, func(other Request, index int) int {
				return cmp.Compare(index, other.Done.Index)
			})
			open = slices.Insert(open, i, r)
		}
		yieldBefore(math.MaxInt)
	}
}

// First returns the request that began first, if there is any.
func (all Requests) First() (Request, bool) { return firstRequest(all.All()) }

// Last returns the request that began last, if there is any.
func (all Requests) Last() (Request, bool) { return firstRequest(all.Backward()) }

func firstRequest(requests iter.Seq[Request]) (Request, bool) {
	for r := range requests {
		return r, true
	}
	return Request{}, false
}

// Tail returns up to n requests from the end, the last one first. n must be positive.
func (all Requests) Tail(n int) (tail []Request) {
	for r := range all.Backward() {
		if tail = append(tail, r); len(tail) == n {
			break
		}
	}
	return tail
}

// IsEmpty reports whether there is no request.
func (all Requests) IsEmpty() bool {
	_, found := all.First()
	return !found
}

// Contains reports whether any request matches.
func (all Requests) Contains(match func(Request) bool) bool { return !all.Where(match).IsEmpty() }

// Count returns the number of requests. It reads them all.
func (all Requests) Count() (n int) {
	for range all.All() {
		n++
	}
	return n
}
