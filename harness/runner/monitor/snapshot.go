package monitor

import (
	"context"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
)

// logLag is how long after an exit its last output is expected to be in the log.
const logLag = time.Second

// A Snapshot has the exits and starts that a monitor has seen so far.
type Snapshot struct {
	monitor *Monitor
	epoch   time.Time
}

// Snapshot returns a snapshot, or false if only [Monitor.Finish] can tell exits and read the logs.
// epoch is the zero of the run's clock.
func (m *Monitor) Snapshot(epoch time.Time) (Snapshot, bool) {
	if m.Events == nil || m.Stamped == nil || len(m.rules.Logs) > 0 {
		return Snapshot{}, false
	}

	recent := func(e Event) bool {
		return e.Type != crash.Start && time.Since(e.Time.Add(-m.clockOffset)) < logLag
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	return Snapshot{
		epoch: epoch,
		monitor: &Monitor{
			Sources:     m.Sources,
			rules:       m.rules,
			secrets:     m.secrets,
			began:       m.began,
			clockOffset: m.clockOffset,
			nodes:       m.nodes,
			events:      slices.DeleteFunc(slices.Concat(m.events, m.childEvents), recent),
		},
	}, true
}

// Count returns the number of exits and starts.
func (s Snapshot) Count() int { return len(s.monitor.events) }

// DownNodes returns the nodes that have exited, and have not been started since.
func (s Snapshot) DownNodes() []harness.NodeID {
	exited := map[harness.NodeID]bool{}
	for _, e := range s.monitor.events {
		if e.Type == crash.Exit || e.Type == crash.Start {
			exited[e.Node] = e.Type == crash.Exit
		}
	}
	return slices.DeleteFunc(slices.Clone(s.monitor.nodes), func(n harness.NodeID) bool { return !exited[n] })
}

// Lines returns the lines for the history, as [Monitor.Finish] does. Without logs it costs nothing,
// but all exits lack the reports and announcements that explain them.
func (s Snapshot) Lines(ctx context.Context, logs bool) (lines []harness.Op) {
	stamped := s.monitor.Stamped
	if !logs {
		s.monitor.Stamped = nil
		defer func() { s.monitor.Stamped = stamped }()
	}
	for _, n := range s.monitor.nodes {
		lines = append(lines, s.monitor.finishNode(ctx, n, "", s.epoch).historyLines(n)...)
	}
	return lines
}
