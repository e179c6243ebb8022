package runner

import (
	"context"
	"fmt"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner/final"
)

// A Series is consecutive runs on the same nodes, each on its own keys. Later runs read some keys
// of earlier ones again. Start a new series after a run that found an anomaly or left damage. A
// Series is not safe for concurrent use.
type Series struct {
	// Keep leaves the cluster running from one run to the next, until Stop. Otherwise each run
	// starts and stops its cluster, as for nodes that somebody else runs.
	Keep bool
	// WriteOnce is a prefix of keys that are written at most once in any workload; optional.
	WriteOnce string

	cluster       harness.Cluster
	observedUntil time.Time // up to when the nodes' logs and processes have been checked
	earlierRuns   final.EarlierRuns
	impaired      bool
	hasHadFaults  bool
	undoChanges   func(context.Context) error // nil: the cluster has its initial members
	prefilledKeys int64                       // keys, see [startPhase.writeFillerKeys]

	mu             sync.Mutex               // guards longestChanges, which the faults of a run use
	longestChanges map[string]time.Duration // the longest that each membership change took to complete
}

// trackMemberChangeDurations remembers how long completed membership changes took. In each pending
// change it sets TookBefore to the longest time that the same kind of change has taken. The series
// may be nil.
func (s *Series) trackMemberChangeDurations(changes []harness.MemberChange) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.longestChanges == nil {
		s.longestChanges = make(map[string]time.Duration)
	}

	for i, c := range changes {
		if c.Completed {
			s.longestChanges[c.Name] = max(s.longestChanges[c.Name], c.Ended-c.Began)
		} else if c.Pending {
			changes[i].TookBefore = s.longestChanges[c.Name]
		}
	}
}

// Cluster returns the running cluster that the next run must use, or nil if there is none.
func (s *Series) Cluster() harness.Cluster {
	if s == nil {
		return nil
	}
	return s.cluster
}

// Impaired reports whether a run has gone on without a node, as it may for a damaged one. The next
// run needs new nodes.
func (s *Series) Impaired() bool { return s.impaired }

// noteImpairedNodes tells the series about the nodes that the run has done without.
func (r *runState) noteImpairedNodes() {
	for _, n := range r.nodes {
		_, overdue := r.recoveries.overdueNodes.Load(n)
		if r.opts.Series != nil && (overdue || r.nodeStates().IsDamaged(n)) {
			r.opts.Series.impaired = true
		}
	}
}

// noteEndOfRun remembers what a run has left behind on the nodes. The series may be nil.
func (s *Series) noteEndOfRun(r *runState) {
	if s == nil {
		return
	}
	s.hasHadFaults = s.hasHadFaults || len(r.faultLines.all()) > 0
	if len(r.standing.all()) > 0 && s.cluster != nil {
		s.undoChanges = r.undoStandingChanges
	}
}

// RestoreMembers undoes the changes of members that the last run has left standing. It must precede
// the next run. After an error, that run needs new nodes.
func (s *Series) RestoreMembers(ctx context.Context) error {
	undo := s.undoChanges
	if undo == nil {
		return nil
	}

	s.undoChanges = nil
	err := undo(ctx)
	s.observedUntil = time.Now() // the nodes that it has stopped have not crashed
	return err
}

// Stop stops the cluster, if one is running, and forgets the earlier runs. An error is
// [ErrNotCleanedUp].
func (s *Series) Stop(ctx context.Context) error {
	c := s.cluster
	*s = Series{Keep: s.Keep, WriteOnce: s.WriteOnce, longestChanges: s.longestChanges}
	if c == nil {
		return nil
	}
	if err := c.Stop(context.WithoutCancel(ctx)); err != nil {
		return fmt.Errorf("%w: %w", ErrNotCleanedUp, err)
	}
	return nil
}

// startCluster starts the run's cluster, unless an earlier run has left it running.
func (r startPhase) startCluster(ctx context.Context) error {
	s := r.opts.Series
	if s.Cluster() != nil {
		return nil
	}
	err := r.opts.Cluster.Start(ctx)
	if err == nil && s != nil && s.Keep {
		s.cluster = r.opts.Cluster
	}
	return err
}
