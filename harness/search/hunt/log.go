package hunt

import (
	"maps"
	"slices"
	"time"

	"cartwheel/harness/search/hunt/result"
	"cartwheel/nemesis/crashpoint"
)

// A logEntry is one line of the hunt's log. It adds what the planner needs to the result of a run.
type logEntry struct {
	result.Entry
	Earlier *persistentState `json:"earlier,omitempty"` // in the first entry: the state of earlier hunts

	// Round has the faults that the run has had, unless the run was valid and the hunt has no
	// baseline.
	Round round         `json:"round,omitzero"`
	Took  time.Duration `json:"took,omitempty"`

	Repeat *round                 `json:"repeat,omitempty"` // the round that this run calls for
	Leads  []lead                 `json:"leads,omitempty"`
	Stuck  *stuckMembershipChange `json:"stuck,omitempty"`

	// What the run has shown about the limits of the store and its client.
	ValueMax    int      `json:"value_max,omitempty"`
	RateMax     float64  `json:"rate_max,omitempty"`
	Supported   []string `json:"supported,omitempty"` // see [Hunt.recordFunctionSupport]
	Unsupported []string `json:"unsupported,omitempty"`
	Leaderless  bool     `json:"leaderless,omitempty"`

	// With a baseline: the evidence that the run gives, and its failures that are not known.
	Observed *runObservation `json:"observed,omitempty"`
	Suspects []suspect       `json:"suspects,omitempty"`
}

// failures returns the named failures of the entry's run.
func (e *logEntry) failures() []result.Group {
	if e.Summary == nil {
		return nil
	}
	return filter(e.Summary.Failures, func(g result.Group) bool { return g.Name != "" })
}

// openLog begins or continues the log of a part, and derives the hunt's progress from it.
func (h *Hunt) openLog(lock *result.Lock, saved result.Part, earlier persistentState) (err error) {
	h.log, err = result.OpenLog(lock, logEntry{Start: &saved, Earlier: &earlier})
	if err != nil {
		return err
	}

	p := newPlanner(h.offer, h.Job.Test, &h.log.Part)
	p.known, p.plainKeys = h.known, h.PlainKeys
	p.comparison, p.overtime = h.newComparison(), h.Overtime
	for _, e := range h.log.Entries {
		p.applyEntry(e)
	}

	for _, name := range slices.Sorted(maps.Keys(p.earlier.Failures)) {
		if _, err := p.roundFromOldRun(p.earlier.Failures[name].Run); err != nil {
			h.Progressf("  not repeating %s: %v", name, err)
		}
	}

	h.planner, h.began = p, time.Now().Add(-h.log.Part.Took)
	if !h.stopAt.IsZero() {
		p.deadline = max(h.stopAt.Sub(h.began), 1)
	}

	h.clusters = clusterPool{offer: h.offer, limit: newClusterLimit(h.Workers)}
	h.crashPoints = new(crashpoint.Queue)
	h.crashPoints.AddEarlier(p.earlier.Together)
	h.crashPoints.AddEarlier(h.log.Part.Tally.Points.Together)
	return nil
}

func (h *Hunt) elapsed() time.Duration { return time.Since(h.began) }

// appendEntry appends an entry to the log, and updates all that is derived from the log. It returns
// the index of the entry. If the log cannot be written, the hunt ends.
func (h *Hunt) appendEntry(e logEntry) int {
	e.After = h.elapsed()
	h.planner.applyEntry(e)
	if c := h.planner.comparison; c != nil {
		e.Compared = c.changedGroups()
	}
	if err := h.log.Append(e); err != nil {
		h.abort(err)
	}
	h.saveState(e)
	return len(h.log.Entries) - 1
}
