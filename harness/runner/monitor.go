package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/runner/monitor"
	"cartwheel/internal/interrupt"
)

// logAndDataFetchTimeout is how long it may take to fetch all logs, and to fetch all data.
const logAndDataFetchTimeout = 3 * time.Minute

// logFetchNoteAfter is the time after which the progress says that the logs are being read.
const logFetchNoteAfter = 3 * time.Second

// startMonitor begins to observe the nodes, if the options ask for it.
func (r startPhase) startMonitor(ctx context.Context) error {
	if r.opts.Monitor == nil {
		return nil
	}

	since := monitor.StartPoint{Time: *r.epoch.Load()}
	if s := r.opts.Series; s != nil && !s.observedUntil.IsZero() { // a crash between two runs counts, too
		since = monitor.StartPoint{Time: s.observedUntil, Continued: true}
	}

	m, err := monitor.Start(ctx, r.opts.Cluster, r.opts.Monitor.Rules, since, r.opts.Secrets)
	r.monitor.Store(m)
	r.unrecordedMonitor.Store(m)
	return err
}

// saveLogsAndRecordCrashes saves the logs and adds the crashes to the history, under the given
// phase (which may be empty). Only the first call has an effect. The history's clock is stopped
// meanwhile, so that checkers do not count this time as time that the store had to recover.
func (r *runState) saveLogsAndRecordCrashes(ctx context.Context, phase harness.Phase) {
	m := r.unrecordedMonitor.Swap(nil)
	if m == nil {
		return
	}

	r.evictions.Load().close()
	r.clockStoppedAt.Store(int64(r.now()))
	if s := r.opts.Series; s.Cluster() != nil {
		s.observedUntil = time.Now()
	}

	graceful, release := interrupt.WithGracePeriod(ctx)
	defer release()
	ctx, cancel := context.WithTimeout(graceful, logAndDataFetchTimeout)
	defer cancel()

	limit := r.progress.snapshot().Elapsed + logAndDataFetchTimeout
	defer time.AfterFunc(logFetchNoteAfter, func() {
		r.progress.extendPhase(limit)
		r.progress.addNote("still reading the logs of the nodes")
	}).Stop()

	var spares []harness.NodeID
	for _, f := range r.recording.Plan.Schedule {
		if f.Spare != "" && !slices.Contains(spares, f.Spare) {
			spares = append(spares, f.Spare)
		}
	}

	dir := ""
	if r.recording.Dir != "" {
		dir = filepath.Join(r.recording.Dir, logsDir)
	}

	m.Times = r.faultTimes()
	lines := m.Finish(ctx, dir, *r.epoch.Load(), spares)
	if graceful.Err() != nil {
		r.recordProblem(doubt.Unfinished, "the run was interrupted before all logs were searched for crashes")
	}
	if r.journal.Len() == 0 {
		return // the store has never served, and the run's error says why
	}

	// This follows the exits, so that it has every removal that has caused one of them.
	for _, op := range append(lines, r.removalLines(m.FindRemovals(ctx))...) {
		op.Phase = phase
		r.appendNemesisLine(op)
	}
}

// faultTimes says when the nodes have had reasons to log errors. It returns nil if they may still
// have one.
func (r *runState) faultTimes() *crash.FaultTimes {
	loadEnd := r.loadFinished.time()
	if loadEnd == 0 || len(r.nodeStates().MayBeDown()) > 0 {
		return nil
	}

	t := &crash.FaultTimes{
		Faults: timeline.Attempts(r.faultLines.all()), Recovery: r.detectionTime(), LoadEnd: loadEnd, End: r.now(),
		Usual: cmp.Or(r.opts.Monitor.Usual, new(crash.UsualErrors)),
	}
	if s := r.opts.Series; s != nil {
		t.HadEarlierFaults = s.hasHadFaults
	}
	return t
}

// monitorAllowance returns how long the monitor may keep a run from recording anything.
func (r watchdog) monitorAllowance() time.Duration {
	if r.clockStoppedAt.Load() == 0 {
		return 0
	}
	return logAndDataFetchTimeout
}

// historyTime is the clock of the history.
func (r *runState) historyTime() time.Duration {
	if at := r.clockStoppedAt.Load(); at != 0 {
		return time.Duration(at)
	}
	return r.now()
}

// keepsClusterUntilVerdict reports whether the cluster must keep running until the verdict is
// known, so that its data can be saved.
func (r *runState) keepsClusterUntilVerdict() bool {
	m := r.monitor.Load()
	return r.callerWillConclude && r.recording.Dir != "" && m != nil && m.Data != nil && r.opts.Monitor.KeepData > 0
}

// saveDataDirsIfFailed saves the data directories if the run has failed. A failure to save them
// does not change the verdict.
func (r *runState) saveDataDirsIfFailed(ctx context.Context, res harness.Result) {
	if res.Verdict == harness.Valid || res.Thin || res.Found() || ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, logAndDataFetchTimeout)
	defer cancel()

	var saving sync.WaitGroup
	layout := harness.LayoutOf(r.opts.Cluster)
	for _, n := range r.currentNodes() {
		if layout.HoldsNoData(n) {
			continue
		}

		saving.Go(func() {
			err := r.monitor.Load().ArchiveDataDir(ctx, n, filepath.Join(r.recording.Dir, dataDir),
				r.opts.Monitor.KeepData)
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // a store in memory has no directory
				r.opts.Logger.Warn("data was not kept", "node", n, "err", err)
			}
		})
	}
	saving.Wait()
}

// stopCluster stops the cluster, unless it is to be kept. It has its own time limit, because ctx
// may have ended.
func (r *runState) stopCluster(ctx context.Context, running bool) error {
	if running && (r.opts.Keep || r.opts.Series.Cluster() != nil) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.opts.StopLimit)
	defer cancel()
	if err := r.opts.Cluster.Stop(ctx); err != nil {
		return fmt.Errorf("%w: %w", ErrNotCleanedUp, err)
	}
	return nil
}

// threadDumpTimeout is how long a dump of a node's threads may take.
const threadDumpTimeout = 20 * time.Second

// SaveThreadDump saves a dump of a node's threads, and returns its path in the run's folder, or "".
// It takes no dump if the cluster is to keep running, because a Go program exits after its dump.
func (r finalRun) SaveThreadDump(ctx context.Context, n harness.NodeID) string {
	m := r.monitor.Load()
	if m == nil || m.Threads == nil || r.recording.Dir == "" || r.opts.Keep {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, threadDumpTimeout)
	defer cancel()

	path := filepath.Join(logsDir, sanitizeFileName(string(n))+".threads.txt")
	dump, err := m.DumpThreads(ctx, n)
	if err == nil {
		err = saveFile(filepath.Join(r.recording.Dir, path), []byte(dump))
	}
	if err != nil {
		r.progress.addNote(fmt.Sprintf("no dump of the threads of %s: %v", n, err))
		return ""
	}
	return path
}
