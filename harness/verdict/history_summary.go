package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/panics"
)

// CountCompletions counts completions of client operations.
func CountCompletions(h *batch.History) harness.Stats {
	var s harness.Stats
	for r := range h.Requests().All() {
		if r.Completed() {
			AddToStats(&s, r.Done.Kind)
		}
	}
	return s
}

// latencyPercentiles returns nearest-rank percentiles of the latency of acknowledged operations.
// acknowledged is their number, for which it reserves memory.
func latencyPercentiles(h *batch.History, acknowledged int) harness.Latency {
	took := make([]time.Duration, 0, acknowledged)
	for r := range h.Requests().All() {
		if r.Done.Kind == harness.OK {
			took = append(took, r.Latency())
		}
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
			records[i].Fault.Then = op.Fault.Then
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

// InferPlan derives a plan from a history whose plan is missing.
func InferPlan(h *batch.History) harness.Plan {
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

// countRequiredEvents counts the required events, and returns those that are missing.
func countRequiredEvents(
	p harness.Plan, events []harness.Event, h *batch.History,
) (records []harness.EventRecord, missing []string, doubts doubt.List) {
	records = []harness.EventRecord{}
	for _, e := range events {
		var n int
		needed := true
		err := panics.Catch(func() error {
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
			doubts.Add(doubt.Other, fmt.Sprintf("event %q could not be counted: %v", e.Name, err))
		case needed && n == 0:
			missing = append(missing, e.Name)
			doubts.Add(doubt.MissingEvent, "a required event did not occur: "+e.Name)
		}
		if needed || n > 0 {
			records = append(records, harness.EventRecord{Name: e.Name, Count: n, Workload: e.Workload})
		}
	}
	return records, missing, doubts
}

// AddToStats counts one completion of a kind.
func AddToStats(s *harness.Stats, k harness.Kind) {
	switch k {
	case harness.OK:
		s.OK++
	case harness.Fail:
		s.Fail++
	case harness.Info:
		s.Info++
	}
}
