package hunt

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/hunt/result"
)

// silenceMax is how long a run may go on, beyond its planned load, without a line of output.
const silenceMax = time.Minute

// reportWait says what a run is waiting for, if it has been waiting for long.
func (h *Hunt) reportWait(a *attempt, p runner.Progress) {
	switch {
	case p.NotServing != "":
		h.callInLoop(func() { h.announceNodeNotServing(a, p.Note) })
	case time.Now().After(a.silentUntil):
		h.callInLoop(func() { h.Progressf("  seed %d is still running: %s", a.round.Seed, a.observer.status()) })
	default:
		return
	}
	a.silentUntil = time.Now().Add(silenceMax)
}

// announceNodeNotServing prints that a restarted node does not serve. Until the run is evaluated,
// the log has it as unknown for that reason, so that an interrupted hunt reports the node and keeps
// its logs.
func (h *Hunt) announceNodeNotServing(a *attempt, note string) {
	r := a.round
	if r.OnBaseline {
		note = "on the baseline, " + note
	}

	if r.countsAsSeedRun() {
		e := result.Entry{Seed: r.Seed, Extra: true, Provisional: true, Replaces: h.planner.waitEntries(r)}
		e.Summary = &result.RunSummary{
			Verdict: harness.Unknown, Reasons: []string{note},
			Repeat: a.Plan.Repeat, Run: relativeRunPath(a.Dir), After: h.elapsed(),
		}
		h.appendEntry(logEntry{Entry: e})
	}
	h.Progressf("  seed %d: %s", r.Seed, note)
}

// waitEntries returns the indices of the entries that [Hunt.announceNodeNotServing] has written for the
// seed of a round, also before the hunt was resumed.
func (p *planner) waitEntries(r round) (indices []int) {
	for i, e := range p.log {
		if r.countsAsSeedRun() && e.Provisional && e.Seed == r.Seed && e.Summary.Verdict == harness.Unknown {
			indices = append(indices, i)
		}
	}
	return indices
}

// noteSetupStep takes a note about the start of the nodes, such as why one does not serve yet.
func (o *historyObserver) noteSetupStep(note string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lastSetupNote = note
}

// status says what the run is doing, and gives the error of a node whose last request has failed.
func (o *historyObserver) status() string {
	o.mu.Lock()
	defer o.mu.Unlock()

	now := o.marks[len(o.marks)-1]
	text := fmt.Sprintf("%s for %v", now.activity, time.Since(now.at).Round(time.Second))
	if nodes := slices.Sorted(maps.Keys(o.failing)); len(nodes) > 0 {
		return fmt.Sprintf("%s; the last request to %s failed: %s", text, nodes[0], o.failing[nodes[0]])
	}
	if len(o.marks) == 1 && o.lastSetupNote != "" {
		return text + "; " + o.lastSetupNote
	}
	return text
}
