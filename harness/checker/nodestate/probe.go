package nodestate

import (
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
)

// ProbeOp is the function of the history lines whose Args are a [ProbeRequest]. They have no Key, so
// the checkers of data ignore them. Their Action is the function that was sent.
const ProbeOp = "probe"

// A Suspicion is what a probe is to confirm or to clear.
type Suspicion string

// Suspicions. Stored histories have their values, which must therefore stay.
const (
	ReadsHang      Suspicion = "reads-hang"      // through one node: all reads, or those of one key
	WritesHang     Suspicion = "writes-hang"     // through one node: the writes of one key
	NodeUnwritable Suspicion = "node-unwritable" // one node takes no write
	KeyUnreadable  Suspicion = "key-unreadable"  // one node reads other keys, but not this one
	KeyRefused     Suspicion = "key-refused"     // no node takes a write that failed in the load
	KeyUnwritable  Suspicion = "key-unwritable"  // the nodes take writes of other keys, but not of this one
)

// A Role is the part that a request has in a round of its probe.
type Role string

// Roles. A request without one, such as the read of a context, proves nothing.
const (
	Suspect Role = "suspect" // it seems to fail for good
	Control Role = "control" // it shows that the store serves other requests meanwhile
)

// A Probe repeats a request after the load, to find out whether it fails for good.
type Probe struct {
	ID        int       `json:"probe,omitempty"` // from 1; 0 for a request outside of any probe
	Suspicion Suspicion `json:"suspicion,omitempty"`
	OnlyKey   string    `json:"only_key,omitempty"` // the key that it is about, if it is about one
	// EarlierTimeouts is the number of failed requests that have led to the probe, and count for it.
	EarlierTimeouts int `json:"earlier_timeouts,omitempty"`
}

// A ProbeRequest is what a history says about one request of a probe, beside the fields of its line.
type ProbeRequest struct {
	Key  string          `json:"key,omitempty"`
	Args json.RawMessage `json:"args,omitempty"` // of a custom function
	Probe
	Round    int           `json:"round,omitempty"` // from 1
	Role     Role          `json:"role,omitempty"`
	Deadline time.Duration `json:"deadline,omitempty"` // until then, the store may fail
}

// An Attempt is a request of a probe, with its completion.
type Attempt struct {
	ProbeRequest
	Done *harness.Op
	Took time.Duration
}

func (a Attempt) timedOut() bool { return TimedOut(*a.Done, a.Took) }

// A Status is what the attempts of a probe show.
type Status int

// Statuses.
const (
	Undecided Status = iota
	Cleared          // a request was served, or its failure says nothing about the suspicion
	Confirmed
)

// How many rounds in a row must fail, to rule out chance. A timeout takes long, whereas an error is
// cheap to retry.
const (
	PersistentErrorsMin   = 8
	persistentTimeoutsMin = 3
)

// DecideProbe decides a probe by its attempts so far. A suspicion is confirmed if enough rounds in
// a row have failed, the last one after the deadline. A probe with control requests needs all those
// rounds after the deadline, and a served control request in each round.
func DecideProbe(attempts []Attempt) Status {
	status, failures := Undecided, 0
	for round := range rounds(attempts) {
		suspects, controls := withRole(round, Suspect), withRole(round, Control)
		if len(suspects) == 0 {
			return Undecided // the run was stopped
		}

		last := suspects[len(suspects)-1]
		isAboutHang := last.Suspicion == ReadsHang || last.Suspicion == WritesHang
		needsControl := last.Suspicion == KeyUnreadable || last.Suspicion == KeyUnwritable
		if slices.ContainsFunc(suspects, isServed) || last.Done.GivenUp ||
			isAboutHang && !last.timedOut() || needsControl && !slices.ContainsFunc(controls, isServed) {
			return Cleared
		}

		isOverdue, needed := last.Done.Time >= last.Deadline, PersistentErrorsMin
		if last.timedOut() && !needsControl {
			needed = persistentTimeoutsMin - last.EarlierTimeouts
		}
		if isOverdue || !needsControl {
			failures++
		}

		if status = Undecided; isOverdue && failures >= needed {
			status = Confirmed
		}
	}
	return status
}

// isServed also holds for a conditional write whose condition was false.
func isServed(a Attempt) bool { return a.Done.Error == "" }

func withRole(attempts []Attempt, role Role) []Attempt {
	return slices.DeleteFunc(slices.Clone(attempts), func(a Attempt) bool { return a.Role != role })
}

func rounds(attempts []Attempt) iter.Seq[[]Attempt] {
	return func(yield func([]Attempt) bool) {
		for start, end := 0, 1; end <= len(attempts); end++ {
			if end < len(attempts) && attempts[end].Round == attempts[start].Round {
				continue
			}
			if !yield(attempts[start:end]) {
				return
			}
			start = end
		}
	}
}

// ProbeRequestOf returns the arguments of a line, if it belongs to a probe.
func ProbeRequestOf(op *harness.Op) (request ProbeRequest, ok bool) {
	ok = op.Process == harness.FinalProcess && op.F == ProbeOp && json.Unmarshal(op.Args, &request) == nil
	return request, ok
}

// probesIn returns the attempts of each probe in a history, in the order in which the probes began.
func probesIn(h []harness.Op) (probes [][]Attempt) {
	byID, sentAt := make(map[int][]Attempt), make(map[harness.NodeID]time.Duration)
	for i := range h {
		op := &h[i]
		if op.F != ProbeOp {
			continue
		}

		switch request, ok := ProbeRequestOf(op); {
		case !ok || request.ID == 0:
		case op.Kind == harness.Invoke:
			sentAt[op.Node] = op.Time
		default:
			byID[request.ID] = append(byID[request.ID], Attempt{request, op, op.Time - sentAt[op.Node]})
		}
	}

	for _, id := range slices.Sorted(maps.Keys(byID)) {
		probes = append(probes, byID[id])
	}
	return probes
}
