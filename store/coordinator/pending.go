package coordinator

import (
	"slices"
	"time"

	"cartwheel/store"
)

// pendingRequests are the unanswered messages of a request, in the order in which they were sent.
// All have the same timeout, so the overdue ones come first, and one timer for the next is enough.
type pendingRequests struct {
	now          func() time.Duration
	timeout      time.Duration
	list         []pendingRequest
	overdueCount int // number of overdue requests at the start of list
	timer        *time.Timer
}

type pendingRequest struct {
	replicaRequest
	deadline time.Duration // when the request becomes overdue, on the clock of pendingRequests.now
}

func (r *pendingRequests) add(req replicaRequest) {
	r.list = append(r.list, pendingRequest{req, r.now() + r.timeout})
	if len(r.list) == r.overdueCount+1 {
		r.resetTimer()
	}
}

// remove takes out a request that was answered.
func (r *pendingRequests) remove(req replicaRequest) {
	i := slices.IndexFunc(r.list, func(open pendingRequest) bool { return open.replicaRequest == req })
	if i < 0 {
		return
	}
	r.list = slices.Delete(r.list, i, i+1)
	switch {
	case i < r.overdueCount:
		r.overdueCount--
	case i == r.overdueCount:
		r.resetTimer()
	}
}

func (r *pendingRequests) hasAny() bool { return len(r.list) > 0 }

// hasOwner reports whether a request to an owner is pending.
func (r *pendingRequests) hasOwner() bool {
	return slices.ContainsFunc(r.list, func(open pendingRequest) bool { return open.hintFor() == "" })
}

// findByNode returns the first pending request to a node.
func (r *pendingRequests) findByNode(n store.NodeID) (replicaRequest, bool) {
	for _, open := range r.list {
		if open.node == n {
			return open.replicaRequest, true
		}
	}
	return replicaRequest{}, false
}

// resetTimer sets the timer for the first request that is not yet overdue.
func (r *pendingRequests) resetTimer() {
	switch {
	case r.overdueCount == len(r.list):
		r.timer.Stop()
	case r.timer == nil:
		r.timer = time.NewTimer(r.timeout)
	default:
		r.timer.Reset(r.list[r.overdueCount].deadline - r.now())
	}
}

// overdueSignal returns a channel that fires when the next request becomes overdue. Call
// markNextOverdue to get that ask.
func (r *pendingRequests) overdueSignal() <-chan time.Time {
	if r.overdueCount == len(r.list) {
		return nil
	}
	return r.timer.C
}

func (r *pendingRequests) markNextOverdue() replicaRequest {
	req := r.list[r.overdueCount].replicaRequest
	r.overdueCount++
	r.resetTimer()
	return req
}

func (r *pendingRequests) stop() {
	if r.timer != nil {
		r.timer.Stop()
	}
}
