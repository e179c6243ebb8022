package report

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history"
)

// A call is an operation of a client or a final read: an invocation with its completion.
type call struct {
	inv  harness.Op
	done harness.Op // the zero Op with Kind Info if it never completed
	end  time.Duration
}

// outcome returns the call's outcome, which is Info if it never completed.
func (c call) outcome() harness.Kind { return c.done.Kind }

func (c call) latency() time.Duration { return c.end - c.inv.Time }

// overlaps reports whether the call was in flight at some time of [start, stop].
func (c call) overlaps(start, stop time.Duration) bool {
	return c.inv.Time <= stop && c.end >= start
}

// A window is a fault with the time that it was active.
type window struct {
	harness.FaultRecord
	Start, Stop time.Duration // since the run began
	Injected    bool          // if false, Start and Stop are the planned times
}

// An analysis indexes a result and its history for drawing.
type analysis struct {
	res     harness.Result
	ops     []harness.Op
	calls   []call // client operations, in invocation order
	finals  []call // replica reads of the final phase
	samples []call // reads of local copies and owners; shown only as part of anomalies
	at      map[int]*call
	windows []window
	load    [2]time.Duration // start and end of the load
	end     time.Duration    // time of the history's last line
	// The store has siblings or contexts. Otherwise a report mentions neither.
	versioned bool
}

func analyse(res harness.Result, ops []harness.Op) *analysis {
	a := &analysis{res: res, ops: ops, at: make(map[int]*call)}
	if len(ops) > 0 {
		a.end = ops[len(ops)-1].Time
	}
	for _, p := range history.Pairs(ops) {
		c := call{inv: ops[p.Invoke], done: harness.Op{Kind: harness.Info}, end: a.end}
		if p.Completion >= 0 {
			c.done = ops[p.Completion]
			c.end = c.done.Time
		}
		switch {
		case c.inv.Process == harness.FinalProcess && c.inv.F == harness.ReplicaRead:
			a.finals = append(a.finals, c)
		case c.inv.IsSample():
			a.samples = append(a.samples, c)
		case c.inv.Process >= 0:
			a.calls = append(a.calls, c)
		}
	}
	a.index(a.calls)
	a.index(a.finals)
	a.index(a.samples)
	a.bounds()
	a.versioned = res.Plan.Terms.Contexts || slices.ContainsFunc(ops, func(op harness.Op) bool {
		return len(op.Siblings) > 1 || len(op.Context) > 0 && !res.Plan.ThirdParty()
	})
	for _, f := range res.Faults {
		a.windows = append(a.windows, a.window(f))
	}
	slices.SortStableFunc(a.windows, func(x, y window) int { return int(x.Start - y.Start) })
	return a
}

func (a *analysis) index(calls []call) {
	for i := range calls {
		a.at[calls[i].inv.Index] = &calls[i]
		if calls[i].done.Kind != harness.Info || calls[i].done.Index > 0 {
			a.at[calls[i].done.Index] = &calls[i]
		}
	}
}

// bounds finds the load phase: recorded, or from the first client call to the last.
func (a *analysis) bounds() {
	for _, p := range a.res.Phases {
		if p.Phase == harness.Load {
			a.load = [2]time.Duration{p.Start, p.End}
		}
		a.end = max(a.end, p.End)
	}
	if a.load[1] > a.load[0] || len(a.calls) == 0 {
		return
	}
	a.load[0] = a.calls[0].inv.Time
	for _, c := range a.calls {
		a.load[1] = max(a.load[1], c.end)
	}
}

// began returns the origin of time axes, which is normally 0. An imported history may use Unix
// time, which would leave such an axis almost empty. Its origin is then the first operation.
func (a *analysis) began() time.Duration {
	first := a.load[0]
	for _, w := range a.windows {
		if w.Injected {
			first = min(first, w.Start)
		}
	}
	if first < 0 || first > time.Hour && a.busy()-first < first/10 {
		return first
	}
	return 0
}

// busy returns when the load and the faults ended. Plots omit the settling and final reads after
// that.
func (a *analysis) busy() time.Duration {
	t := a.load[1]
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

// window returns when a fault was active. One that was never healed is assumed to last until its
// planned end, or else the end of the load.
func (a *analysis) window(f harness.FaultRecord) window {
	w := window{
		FaultRecord: f, Start: f.Evidence.Began(), Stop: f.Evidence.Healed,
		Injected: f.Evidence.Injected > 0,
	}
	if !w.Injected {
		w.Start = a.load[0] + f.Fault.Start
	}
	if w.Stop <= w.Start {
		w.Stop = a.load[0] + f.Fault.Stop
	}
	if w.Stop <= w.Start {
		w.Stop = a.load[1]
	}
	return w
}

// within reports whether a call overlapped any fault that was active.
func (a *analysis) within(c call) bool {
	return slices.ContainsFunc(a.windows, func(w window) bool {
		return w.Injected && c.overlaps(w.Start, w.Stop)
	})
}
