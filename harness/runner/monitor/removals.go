package monitor

import (
	"context"
	"time"

	"cartwheel/harness"
)

// A Removal says that a container of the run was removed from outside the run.
type Removal struct {
	Container string // its name
	Node      harness.NodeID
	Time      time.Time // when the removal may have begun to affect the run; zero if that is unknown
}

// FindRemovals returns the removals so far, with times of this machine's clock. A removal that has
// no time, or preceded the run, gets the time at which the run began. The monitor may be nil.
func (m *Monitor) FindRemovals(ctx context.Context) []Removal {
	if m == nil || m.Removals == nil {
		return nil
	}

	all := m.Removals(ctx)
	for i := range all {
		if all[i].Time = all[i].Time.Add(-m.clockOffset); all[i].Time.Before(m.began) {
			all[i].Time = m.began
		}
	}
	return all
}
