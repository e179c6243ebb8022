package calls

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/harness/history/timeline"
)

// A Call is an invocation with its completion. If the call never completed, Done points to a
// placeholder: an indeterminate completion with the index -1, given up at [timeline.Forever]. All
// such calls share the placeholder, so it must not be changed.
type Call struct{ Inv, Done *harness.Op }

var neverCompleted = &harness.Op{Index: -1, Kind: harness.Info, Time: timeline.Forever, GivenUp: true}

// FromHistory returns the calls of a history, in the order of their invocations.
func FromHistory(h []harness.Op) []Call {
	pairs := history.Pairs(h)
	all := make([]Call, len(pairs))
	for i, p := range pairs {
		all[i] = Call{&h[p.Invoke], neverCompleted}
		if p.Completion >= 0 {
			all[i].Done = &h[p.Completion]
		}
	}
	return all
}

// OfClients is [FromHistory] without the calls of the nemesis and of the runner.
func OfClients(h []harness.Op) []Call {
	return slices.DeleteFunc(FromHistory(h), func(c Call) bool { return c.Inv.Process < 0 })
}

// ByKey groups calls by key. The keys are sorted, and the calls of each keep their order.
func ByKey(all []Call) iter.Seq2[string, []Call] {
	groups := make(map[string][]Call)
	for _, c := range all {
		groups[c.Inv.Key] = append(groups[c.Inv.Key], c)
	}
	return func(yield func(string, []Call) bool) {
		for _, key := range slices.Sorted(maps.Keys(groups)) {
			if !yield(key, groups[key]) {
				return
			}
		}
	}
}

// Function names what the call asks of the store. Unlike the F of its lines, the name tells a
// put-if-absent from a compare-and-set, a put with a TTL from a put, and a decrement from an add.
func (c Call) Function() string {
	switch op := c.Inv; {
	case op.Action == harness.PutIfAbsent:
		return harness.PutIfAbsent
	case op.TTL > 0:
		return harness.PutTTL
	case op.F == harness.Add && strings.HasPrefix(op.Element, "-"):
		return "decrement"
	}
	return c.Inv.F
}

// Completed reports whether the history has the call's completion.
func (c Call) Completed() bool { return c.Done != neverCompleted }

// Latency returns how long a completed call took.
func (c Call) Latency() time.Duration { return c.Done.Time - c.Inv.Time }

// AckedAt returns when the call succeeded, or [timeline.Forever] if it did not.
func (c Call) AckedAt() time.Duration {
	if c.Done.Kind != harness.OK {
		return timeline.Forever
	}
	return c.Done.Time
}
