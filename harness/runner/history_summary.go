package runner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/timeline"
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/checker/nodestate"
)

// countCompletions counts completions of client operations.
func countCompletions(h *batch.History) harness.Stats {
	var s harness.Stats
	for r := range h.Requests().All() {
		if r.Completed() {
			addToStats(&s, r.Done.Kind)
		}
	}
	return s
}

// latencyPercentiles returns nearest-rank percentiles of the latency of acknowledged operations.
func latencyPercentiles(h *batch.History) harness.Latency {
	acknowledged := h.Requests().Where(func(r batch.Request) bool { return r.Done.Kind == harness.OK })
	took := make([]time.Duration, 0, acknowledged.Count())
	for r := range acknowledged.All() {
		took = append(took, r.Latency())
	}
	if len(took) == 0 {
		return harness.Latency{}
	}
	slices.Sort(took)
	percentile := func(perMille int) time.Duration { return took[(len(took)*perMille+999)/1000-1] }
	return harness.Latency{P50: percentile(500), P99: percentile(990), P999: percentile(999)}
}

// phaseRecords returns the phases in a history, each from its first to its last line.
func phaseRecords(h []harness.Op) []harness.PhaseRecord {
	records := []harness.PhaseRecord{}
	for _, op := range h {
		if op.Phase == "" {
			continue
		}
		i := slices.IndexFunc(records, func(r harness.PhaseRecord) bool { return r.Phase == op.Phase })
		if i < 0 {
			i = len(records)
			records = append(records, harness.PhaseRecord{Phase: op.Phase, Start: op.Time})
		}
		records[i].End = op.Time
	}
	return records
}

// faultRecords returns the faults that were begun, in order, with their latest evidence.
func faultRecords(h *batch.History) []harness.FaultRecord {
	records := []harness.FaultRecord{}
	for _, op := range h.Shared() {
		if op.Process != harness.NemesisProcess || op.Fault == nil {
			continue
		}
		i := slices.IndexFunc(records, func(r harness.FaultRecord) bool { return r.Fault.ID == op.Fault.ID })
		if i < 0 {
			i = len(records)
			records = append(records, harness.FaultRecord{Fault: *op.Fault})
		}
		if op.Evidence != nil {
			records[i].Evidence, records[i].Fault.Point = *op.Evidence, op.Fault.Point
		}
	}

	slices.SortStableFunc(records, func(a, b harness.FaultRecord) int {
		return cmp.Compare(a.Fault.Start, b.Fault.Start)
	})
	for i := range records {
		if e := &records[i].Evidence; e.Injected > 0 {
			records[i].Ops = h.Requests().Overlapping(e.Began(), cmp.Or(e.Healed, timeline.Forever)).Count()
		}
	}
	return records
}

// inferPlan derives a plan from a history whose plan is missing.
func inferPlan(h *batch.History) harness.Plan {
	p := harness.Plan{Nemesis: "none", Schedule: []harness.Fault{}}
	for _, f := range faultRecords(h) {
		p.Schedule = append(p.Schedule, f.Fault)
		p.Nemesis = "stored"
	}

	threads := make(map[int]bool)
	for r := range h.Requests().All() {
		threads[r.Inv.Process] = true
	}

	for _, op := range h.Outline() {
		if op.Node != "" && !slices.Contains(p.Nodes, op.Node) {
			p.Nodes = append(p.Nodes, op.Node)
		}
		if op.Phase == "" || op.Phase == harness.Load {
			p.Time = op.Time
		}
	}

	slices.Sort(p.Nodes)
	p.Concurrency = len(threads)
	return p
}

// incompleteRunDoubts returns the reasons why a history is not that of a complete run.
func incompleteRunDoubts(h []harness.Op) []string {
	var doubts []string
	ended := false
	for _, op := range h {
		if op.Process != harness.FinalProcess || op.Kind == harness.Invoke {
			continue
		}
		switch {
		case op.F == SettleOp && op.Kind == harness.Info:
			// Nodes may keep pending work, such as hints, for a damaged node that is down, and so
			// never become quiescent. That is no reason for doubt: the store has had its time to
			// settle, and the final reads show whether that was enough.
			if len(nodestate.FromHistory(h).UnavailableDamagedNodes()) == 0 {
				doubts = append(doubts, "the cluster did not become quiescent: "+op.Error)
			}
		case op.F == EndOp:
			ended = true
			if op.Kind == harness.Info {
				doubts = append(doubts, strings.Split(op.Error, "; ")...)
			}
		}
	}

	if !ended {
		doubts = append(doubts, "the run was cut short: its final phase is missing")
	}
	return doubts
}

func noSuccessDoubts(s harness.Stats) []string {
	switch {
	case s == harness.Stats{}:
		return []string{"no client ran an operation"}
	case s.OK == 0:
		return []string{fmt.Sprintf("no operation succeeded: %d failed, %d are indeterminate", s.Fail, s.Info)}
	default:
		return nil
	}
}

// lowRateRemarks returns a remark if the load has reached less than half of the requested rate.
func lowRateRemarks(res harness.Result) []string {
	const requestedMin = 1000 // fewer operations say little about a rate
	i := slices.IndexFunc(res.Phases, func(p harness.PhaseRecord) bool { return p.Phase == harness.Load })
	if i < 0 {
		return nil
	}

	seconds := res.Phases[i].End.Seconds()
	requested, done := res.Plan.Rate*seconds, float64(res.Stats.OK+res.Stats.Fail+res.Stats.Info)
	if requested < requestedMin || done == 0 || 2*done >= requested {
		return nil
	}
	return []string{fmt.Sprintf("the load reached only %.0f of the requested %.0f operations a second: unless the "+
		"store or the machine is at its limit, raise --concurrency", done/seconds, res.Plan.Rate)}
}

// unverifiedFaultDoubts returns a reason for each planned fault that was not injected, verified and
// healed.
func unverifiedFaultDoubts(p harness.Plan, records []harness.FaultRecord) []string {
	var doubts []string
	if len(p.Schedule) == 0 && p.Nemesis != "" && p.Nemesis != "none" {
		doubts = append(doubts,
			fmt.Sprintf("nemesis %s had no fault to inject, so fault tolerance was not tested", p.Nemesis))
	}

	for _, f := range p.Schedule {
		what := fmt.Sprintf("fault %s (%s %s)", f.ID, f.Kind, f.Name)
		i := slices.IndexFunc(records, func(r harness.FaultRecord) bool { return r.Fault.ID == f.ID })
		switch {
		case i < 0:
			doubts = append(doubts, what+" was never injected")
		case len(records[i].Evidence.Problems) > 0:
			doubts = append(doubts, what+" was not verified: "+strings.Join(records[i].Evidence.Problems, "; "))
		case records[i].Evidence.Injected > 0 && records[i].Evidence.Healed == 0:
			doubts = append(doubts, what+" was not healed")
		case !records[i].Evidence.Proven():
			doubts = append(doubts, what+" was not verified: no probe shows that it was active and then healed")
		}
	}
	return doubts
}

// unreachedPointDoubts returns a doubt if faults were aimed at crash points, and no node reached
// any of these points. A single missed point is no reason for doubt, because the node is then
// killed at a random instant. But a function that the program lacks can never be reached.
func unreachedPointDoubts(records []harness.FaultRecord) []string {
	for _, r := range records {
		if name := r.Evidence.MissingFunction; name != "" {
			return []string{fmt.Sprintf("fault %s missed its crash point: the store's program has no function %s",
				r.Fault.ID, name)}
		}
	}

	crashed := func(r harness.FaultRecord) bool { return r.Fault.Point != nil && r.Evidence.Proven() }
	reached := func(r harness.FaultRecord) bool { return r.Evidence.Reached != nil }
	if !slices.ContainsFunc(records, crashed) || slices.ContainsFunc(records, reached) {
		return nil
	}
	return []string{"no node came to a crash point: if the store writes files, set \"data\" in " +
		"the target file to their directory"}
}

// countFaultsWithoutTarget counts the faults whose only problem is that they had nothing to affect.
func countFaultsWithoutTarget(records []harness.FaultRecord) (n int) {
	for _, r := range records {
		if r.Evidence.Missed && len(r.Evidence.Problems) == 1 {
			n++
		}
	}
	return n
}

// countRequiredEvents counts the required events, and returns those that are missing.
func countRequiredEvents(
	p harness.Plan, events []harness.Event, h *batch.History,
) (records []harness.EventRecord, missing, doubts []string) {
	records = []harness.EventRecord{}
	for _, e := range events {
		var n int
		needed := true
		err := catchPanic(func() error {
			needed = e.Needs == nil || e.Needs(p)
			if e.PerKey {
				for lines := range h.Batches() {
					n += e.Count(lines)
				}
				return nil
			}

			lines, err := h.All()
			if err == nil {
				n = e.Count(lines)
			}
			return err
		})

		switch {
		case err != nil:
			doubts = append(doubts, fmt.Sprintf("event %q could not be counted: %v", e.Name, err))
		case needed && n == 0:
			missing = append(missing, e.Name)
			doubts = append(doubts, fmt.Sprintf("a required event did not occur: %s", e.Name))
		}
		if needed || n > 0 {
			records = append(records, harness.EventRecord{Name: e.Name, Count: n})
		}
	}
	return records, missing, doubts
}

// withRunProblem adds to a result the reason why its run did not finish normally. Such a run is
// never valid. The reason becomes the headline, unless a guarantee was violated. A failed clean-up
// always comes first, because the user must act on it.
func withRunProblem(res harness.Result, why string) harness.Result {
	res.Trouble = why
	switch {
	case res.Verdict == harness.Invalid && strings.HasPrefix(why, ErrNotCleanedUp.Error()):
		res.Reasons = append([]string{why}, res.Reasons...)
	case res.Verdict == harness.Invalid:
		res.Reasons = append(res.Reasons, why)
		return res
	case res.Stats == harness.Stats{}:
		res.Reasons = []string{why, "the run was cut short before any client ran an operation"}
	default:
		res.Reasons = append([]string{why}, res.Reasons...)
	}

	if res.Verdict == harness.Valid {
		res.Verdict = harness.Unknown
	}
	return res
}
