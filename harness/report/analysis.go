package report

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
)

// A call is an operation of a client or a final read: an invocation with its completion.
type call struct {
	inv  *harness.Op
	done *harness.Op // the zero Op with Kind Info if it never completed
	end  time.Duration
}

// outcome returns the call's outcome, which is Info if it never completed.
func (c call) outcome() harness.Kind { return c.done.Kind }

func (c call) latency() time.Duration { return c.end - c.inv.Time }

// overlaps reports whether the call was in flight at some time of [start, stop].
func (c call) overlaps(start, stop time.Duration) bool {
	return c.inv.Time <= stop && c.end >= start
}

// A faultWindow is a fault with the time that it was active.
type faultWindow struct {
	harness.FaultRecord
	Start, Stop time.Duration // since the run began
	Injected    bool          // if false, Start and Stop are the planned times
}

// An analysis indexes a result and its history for drawing.
type analysis struct {
	res     harness.Result
	history *batch.History
	link    string // the run's page, if the lane diagrams are drawn for another page
	// Statistics and plots cover all requests.
	requests     batch.Requests
	requestCount int
	faultTimes   batch.Intervals

	// In a long history, the lines and calls are only those of the keys with anomalies.
	ops            []harness.Op
	calls          []call // client operations, in invocation order
	finalReads     []call // replica reads of the final phase
	localCopyReads []call // reads of local copies and owners; shown only as part of anomalies
	finalRequests  []call // the other requests of the final phase, such as probes; likewise
	callByLine     map[int]*call
	windows        []faultWindow
	loadBounds     [2]time.Duration // start and end of the load
	lastLineTime   time.Duration    // time of the history's last line
	end            time.Duration    // of the history and all phases
	// The store has siblings or contexts. Otherwise a report mentions neither.
	hasSiblingsOrContexts bool
}

// callsOf joins invocations with their completions.
func (a *analysis) callsOf(ops []harness.Op) (all []call) {
	for _, p := range history.Pairs(ops) {
		c := call{inv: &ops[p.Invoke], done: neverCompleted, end: a.lastLineTime}
		if p.Completion >= 0 {
			c.done, c.end = &ops[p.Completion], ops[p.Completion].Time
		}
		all = append(all, c)
	}
	return all
}

var neverCompleted = &harness.Op{Kind: harness.Info}

// endTimeOf returns when a request ended. One that never completed lasts until the end of the
// history.
func (a *analysis) endTimeOf(r batch.Request) time.Duration {
	if !r.Completed() {
		return a.lastLineTime
	}
	return r.Done.Time
}

func newAnalysis(res harness.Result, h *batch.History) *analysis {
	a := &analysis{
		res: res, history: h, requests: h.Requests(), requestCount: h.Requests().Count(),
		ops: h.Excerpt(res.Findings...), callByLine: make(map[int]*call),
	}
	outline := h.Outline()
	if len(outline) > 0 {
		a.lastLineTime = outline[len(outline)-1].Time
	}
	a.end = a.lastLineTime

	for _, c := range a.callsOf(a.ops) {
		switch {
		case c.inv.Process == harness.FinalProcess && c.inv.F == harness.ReplicaRead:
			a.finalReads = append(a.finalReads, c)
		case c.inv.IsSample():
			a.localCopyReads = append(a.localCopyReads, c)
		case c.inv.Process >= 0:
			a.calls = append(a.calls, c)
		case c.inv.F == nodestate.ProbeOp, c.inv.F == harness.EarlierRead, c.inv.Page != nil:
			a.finalRequests = append(a.finalRequests, c)
		}
	}
	a.indexCalls(a.calls)
	a.indexCalls(a.finalReads)
	a.indexCalls(a.localCopyReads)
	a.indexCalls(a.finalRequests)
	a.findLoadBounds()
	a.hasSiblingsOrContexts = res.Plan.Terms.Contexts || slices.ContainsFunc(outline, func(op harness.Op) bool {
		return len(op.Siblings) > 1 || len(op.Context) > 0 && !res.Plan.ThirdParty()
	}) || a.requests.Contains(func(r batch.Request) bool { return r.Done.Siblings > 1 })

	for _, f := range res.Faults {
		w := a.windowOf(f)
		a.windows = append(a.windows, w)
		if w.Injected {
			a.faultTimes.Add(w.Start, w.Stop)
		}
	}
	slices.SortStableFunc(a.windows, func(x, y faultWindow) int { return int(x.Start - y.Start) })
	return a
}

func (a *analysis) indexCalls(calls []call) {
	for i := range calls {
		a.callByLine[calls[i].inv.Index] = &calls[i]
		if calls[i].done.Kind != harness.Info || calls[i].done.Index > 0 {
			a.callByLine[calls[i].done.Index] = &calls[i]
		}
	}
}

// findLoadBounds finds the load phase: recorded, or from the first client call to the last.
func (a *analysis) findLoadBounds() {
	for _, p := range a.res.Phases {
		if p.Phase == harness.Load {
			a.loadBounds = [2]time.Duration{p.Start, p.End}
		}
		a.end = max(a.end, p.End)
	}

	first, found := a.requests.First()
	if a.loadBounds[1] > a.loadBounds[0] || !found {
		return
	}

	a.loadBounds[0] = first.Inv.Time
	for r := range a.requests.All() {
		a.loadBounds[1] = max(a.loadBounds[1], a.endTimeOf(r))
	}
}

// axisOrigin returns the origin of time axes, which is normally 0. An imported history may use Unix
// time, which would leave such an axis almost empty. Its origin is then the first operation.
func (a *analysis) axisOrigin() time.Duration {
	first := a.loadBounds[0]
	for _, w := range a.windows {
		if w.Injected {
			first = min(first, w.Start)
		}
	}
	if first < 0 || first > time.Hour && a.loadAndFaultsEnd()-first < first/10 {
		return first
	}
	return 0
}

// loadAndFaultsEnd returns when the load and the faults ended. Plots omit the settling and final
// reads after that.
func (a *analysis) loadAndFaultsEnd() time.Duration {
	t := a.loadBounds[1]
	for _, w := range a.windows {
		if w.Injected {
			t = max(t, w.Stop)
		}
	}
	if t == 0 {
		return a.end
	}
	return t
}

// windowOf returns when a fault was active. One that was never healed is assumed to last until its
// planned end, or else the end of the load.
func (a *analysis) windowOf(f harness.FaultRecord) faultWindow {
	w := faultWindow{
		FaultRecord: f, Start: f.Evidence.Began(), Stop: f.Evidence.Healed,
		Injected: f.Evidence.Injected > 0,
	}
	if !w.Injected {
		w.Start = a.loadBounds[0] + f.Fault.Start
	}
	if w.Stop <= w.Start {
		w.Stop = a.loadBounds[0] + f.Fault.Stop
	}
	if w.Stop <= w.Start {
		w.Stop = a.loadBounds[1]
	}
	return w
}
