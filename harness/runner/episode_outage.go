package runner

import (
	"context"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/history/timeline"
)

// A round of an episode is too short to tell an outage from a slow failover. So while nodes fail
// that must serve, the round goes on, and its faults stay. That costs a store which serves no time.

const (
	// hangingRequestMin is how long a request must have taken to count as failing before it has
	// ended.
	hangingRequestMin = time.Second
	// prolongedRequestsPerDetectionTime gives each node enough reads and writes to show its
	// recovery.
	prolongedRequestsPerDetectionTime = 300
	// lateFailuresEnough leaves a margin, because the checker does not count every request.
	lateFailuresEnough = 10
)

// A serviceWatch follows the requests of a round to the nodes that must serve.
type serviceWatch struct {
	began        time.Duration
	hasServed    map[harness.NodeID]bool // has an entry for each node that must serve
	failingUntil time.Duration           // a node counts as failing for a while after each failure
	patience     time.Duration           // that while

	// A request that begins after lateFrom and fails shows an outage, and no slow failover.
	lateFrom     time.Duration
	lateFailures int
}

// watchService returns a watch for a round that begins now. It is nil if the store claims nothing
// under the active faults, or has not had the time to detect them.
func (e *episodeRun) watchService() *serviceWatch {
	claim, _ := uptime.Parse(e.opts.Workload.Terms.Availability) // an invalid text claims nothing
	faults, members := e.disturbing(), e.members()
	isOtherKind := func(f harness.Fault) bool {
		return !f.Does(harness.BlocksLinks | harness.FreezesNodes | harness.KillsNodes)
	}
	if len(faults) == 0 || slices.ContainsFunc(faults, isOtherKind) || e.now() < e.lastChange+e.detectionTime() {
		return nil
	}

	w := &serviceWatch{
		began: e.now(), hasServed: map[harness.NodeID]bool{}, patience: e.detectionTime(),
		lateFrom: e.lastChange + uptime.FailoverTimeMax(e.opts.Workload.Terms.TimeLimits),
	}
	period := timeline.SteadyPeriod{Members: members, Reach: timeline.ReachUnder(members, faults)}
	initial := len(e.initialClientNodes())
	for _, n := range members {
		if period.CanServe(n) && claim.ToleratesDownAfterChange(initial, len(members), len(period.UnreachableFrom(n))) {
			w.hasServed[n] = false
		}
	}
	return w
}

// covers leaves out scans, because a claim of availability is about keys.
func (w *serviceWatch) covers(invocation harness.Op) bool {
	_, mustServe := w.hasServed[invocation.Node]
	return mustServe && invocation.Page == nil
}

// noteCompletion takes the end of a request. The watch may be nil.
func (w *serviceWatch) noteCompletion(invocation, done harness.Op) {
	switch {
	case w == nil || !w.covers(invocation) || invocation.Time < w.began:
	case done.Kind == harness.OK:
		w.hasServed[invocation.Node] = true
	default:
		w.failingUntil = done.Time + w.patience
		if invocation.Time >= w.lateFrom {
			w.lateFailures++
		}
	}
}

// prolongRoundWhileNodesFail returns when the nodes serve, or when they have failed for long enough
// to violate the claim.
func (e *episodeRun) prolongRoundWhileNodesFail(ctx context.Context) {
	w := e.round.service
	if w == nil {
		return
	}

	// Clients whose requests hang may begin a late one only after a timeout, and that must time out
	// too.
	const margin = time.Second
	earliestEnd := e.lastChange + uptime.MinFaultTimeForOutage(e.opts.Workload.Terms.TimeLimits)
	latestEnd := max(earliestEnd, w.lateFrom+2*e.opts.OpTimeout+margin)
	for !e.hasEnded(ctx) && e.now() < latestEnd && (e.now() < earliestEnd || w.lateFailures < lateFailuresEnough) {
		oldest, isWaiting := e.oldestRequestInDoubt(w)
		isFailing := e.now() < w.failingUntil || isWaiting && e.now()-oldest >= hangingRequestMin
		if !isFailing && !isWaiting {
			return
		}

		e.round.end = e.now() + w.patience/prolongedRequestsPerDetectionTime
		if e.round.isProlonged = isFailing; isFailing {
			e.startNextOpOfRound(ctx)
		}
		e.handleResultsUntil(ctx, e.round.end, func() bool { return e.hasEnded(ctx) })
	}
}

// oldestRequestInDoubt returns when the oldest request began that may show an outage. A request
// from before the round may hang rightly, unless its node serves no other.
func (e *episodeRun) oldestRequestInDoubt(w *serviceWatch) (began time.Duration, ok bool) {
	began = e.now()
	for r := range e.inFlight {
		if w.covers(*r.op) && (r.op.Time >= w.began || !w.hasServed[r.op.Node]) {
			began, ok = min(began, r.op.Time), true
		}
	}
	return began, ok
}
