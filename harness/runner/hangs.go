package runner

import (
	"context"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/nodestate"
)

// A node that hangs costs a whole timeout for each request. So the run asks all such nodes at the
// same time until the time to settle has passed, and then leaves them alone.

// timeoutsKept is how many of a node's timeouts are kept, to repeat them.
const timeoutsKept = 8

// timeouts has the reads and writes of a node that have timed out since it last answered one.
type timeouts struct {
	reads, writes []harness.Op
	wrote         bool // it has acknowledged a write
}

// noteTimeout takes an operation of the load, and its completion.
func (s *scheduler) noteTimeout(op, done harness.Op) {
	t := s.timeouts[op.Node]
	last := &t.reads
	if op.Changes() {
		last = &t.writes
		t.wrote = t.wrote || done.Kind == harness.OK
	}
	if nodestate.TimedOut(done, done.Time-op.Time) {
		*last = append((*last)[max(0, len(*last)+1-timeoutsKept):], op)
	} else {
		*last = nil
	}
	s.timeouts[op.Node] = t
}

// answersPerTimeout is how many answers make up for one timeout, so that rare ones never add up.
const answersPerTimeout = 20

// noteAnswer takes the completion of a final read, and reports whether it has timed out.
func (f *finalReads) noteAnswer(done harness.Op, took time.Duration) (timedOut bool) {
	timedOut = nodestate.TimedOut(done, took)
	switch {
	case !timedOut:
		f.owed[done.Node] = max(0, f.owed[done.Node]-1)
	case f.pastSettle():
		f.owed[done.Node] += answersPerTimeout
	}
	return timedOut
}

// lateTimeouts returns how many reads of a node have timed out since the time to settle has passed,
// less those that it has made up for.
func (f *finalReads) lateTimeouts(n harness.NodeID) int {
	return (f.owed[n] + answersPerTimeout - 1) / answersPerTimeout
}

// pastSettle reports whether the time to settle has passed.
func (r *endingRun) pastSettle() bool {
	return r.o.Recovery == Observed && r.now() >= r.loadEnd+r.o.ConvergeLimit
}

// awaitReads waits until the members answer reads, if only with an error. Those that still time out
// when the time to settle has passed get no further final reads. known returns how many reads of a
// node have just failed. If those were of one key, it is given, and all members are asked for it: a
// deadlock often blocks only some keys.
func (f *finalReads) awaitReads(ctx context.Context, key string, known func(harness.NodeID) int) {
	if f.o.Recovery != Observed || len(f.keys) == 0 {
		return
	}
	maps.Copy(f.silent, onEach(f.members(), func(n harness.NodeID) nodestate.Report {
		if f.isSilent(n) || key == "" && known(n) == 0 {
			return f.silent[n]
		}
		if key == "" || f.damaged(n) { // it may rightly lack any one key
			all := slices.Sorted(maps.Keys(f.keys))
			return f.awaitAnswer(ctx, n, nodestate.Reads, known(n), f.readsOf(all))
		}
		report := f.awaitAnswer(ctx, n, nodestate.Reads, known(n), f.readsOf([]string{key}))
		if report.TimesOut != "" {
			report.Key = key
		}
		return report
	}))
}

// readsOf returns the reads of some keys in turn.
func (f *finalReads) readsOf(keys []string) func(try int) harness.Op {
	return func(try int) harness.Op {
		op := harness.Op{F: harness.Get, Key: keys[try%len(keys)]}
		if custom := f.o.Workload.FinalRead; custom != nil {
			_ = guarded(func() error { op = custom(op.Key); return nil }) // readReplica reports it
		}
		return op
	}
}

// isSilent reports whether a node gets no further final reads, see [finalReads.awaitReads].
func (r *endingRun) isSilent(n harness.NodeID) bool { return r.silent[n].TimesOut != "" }

// lacksAnswers reports whether a node that must serve gets no further final reads. No key can
// converge without it.
func (r *endingRun) lacksAnswers() bool {
	for n := range r.silent {
		if !r.damaged(n) {
			return true
		}
	}
	return false
}

// awaitWrite repeats the writes with which a node ended the load, if they timed out. They are not
// recorded, so all reads of the run must be over.
func (r *endingRun) awaitWrite(ctx context.Context, n harness.NodeID) nodestate.Report {
	t := r.timeouts[n]
	if r.o.Recovery != Observed || r.restarts.givenUp.Load() || !t.wrote || len(t.writes) == 0 {
		return nodestate.Report{}
	}
	return r.awaitAnswer(ctx, n, nodestate.Writes, len(t.writes), func(try int) harness.Op {
		return t.writes[try%len(t.writes)]
	})
}

// awaitAnswer sends requests to a node until one does not time out, and then returns no report. It
// gives up once the time to settle has passed and failuresMax have timed out, with the known ones.
func (r *endingRun) awaitAnswer(ctx context.Context, n harness.NodeID, what string, known int,
	request func(try int) harness.Op,
) nodestate.Report {
	w := &worker{run: r.run, ctx: ctx, node: n}
	defer w.closeClient()
	began := r.now()
	stop := r.measureOverload(ctx)
	defer stop()
	for try := 0; ; try++ {
		if w.needsStart() { // that time is not the store's
			w.startClient(ctx)
		}
		op, sent := request(try), r.now()
		op.Node = n
		done := w.do(op).op
		if !nodestate.TimedOut(done, r.now()-sent) || ctx.Err() != nil {
			return nodestate.Report{}
		}
		w.closeClient()
		if try == 0 {
			r.board.note(fmt.Sprintf("waiting for %s, whose %s time out", n, what))
		}
		over := r.pastSettle() || r.restarts.givenUp.Load()
		if over && known+try+1 >= failuresMax {
			return nodestate.Report{
				TimesOut: what, Error: done.Error,
				Overloaded: stop().severeFor() > (r.now()-began)/2,
			}
		}
	}
}

// listens reports whether a node accepts connections at the address of its clients. That tells a
// process that hangs from a machine that is gone, where the run cannot see processes.
func (r *endingRun) listens(ctx context.Context, n harness.NodeID) bool {
	dialer := net.Dialer{Timeout: r.o.OpTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", r.o.Cluster.Address(n))
	return err == nil && conn.Close() == nil
}

// threadsLimit is how long a dump of a node's threads may take.
const threadsLimit = 20 * time.Second

// saveThreads saves a dump of a node's threads, and returns its path in the run's folder, or "". It
// spares a cluster that is to be kept, because a Go program exits after its dump.
func (r *endingRun) saveThreads(ctx context.Context, n harness.NodeID) string {
	m := r.monitor.Load()
	if m == nil || m.Threads == nil || r.rec.Dir == "" || r.o.Keep {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, threadsLimit)
	defer cancel()
	path := filepath.Join(logsDir, fileName(string(n))+".threads.txt")
	dump, err := m.DumpThreads(ctx, n)
	if err == nil {
		err = saveFile(filepath.Join(r.rec.Dir, path), []byte(dump))
	}
	if err != nil {
		r.board.note(fmt.Sprintf("no dump of the threads of %s: %v", n, err))
		return ""
	}
	return path
}
