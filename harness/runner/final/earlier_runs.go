package final

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/redundancy"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/errorkind"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/panics"
	"cartwheel/internal/parallel"
)

const (
	rememberedKeysPerRun = 100 // how many keys of each run a series remembers
	rememberedRunsMax    = 16  // how many runs a series remembers: the first run, and the latest ones
)

// An earlierRunKeys has keys that were written once, and that every node showed at the end of that
// run.
type earlierRunKeys struct {
	plan    harness.Plan
	puts    []harness.Op
	deleted []harness.Op // the keys that later runs have deleted
}

// EarlierRuns has some keys of the earlier runs on the same nodes. The zero value has none.
type EarlierRuns struct{ runs []*earlierRunKeys }

// Remember keeps a sample of a valid run's acknowledged writes. Keys with the optional prefix are
// written at most once in any workload.
func (s *EarlierRuns) Remember(p harness.Plan, w harness.Workload, prefix string, h *batch.History) {
	writesInEpisode := map[string]int{} // an episode has few keys, and writes some of them only once
	if p.Episode != "" {
		for r := range h.Requests().Where(func(r batch.Request) bool { return r.Inv.Changes }).All() {
			writesInEpisode[r.Inv.Key]++
		}
	}

	acked := h.Requests().Where(func(r batch.Request) bool {
		writeOnce := w.WriteOnce || prefix != "" && strings.HasPrefix(r.Inv.Key, prefix) ||
			writesInEpisode[r.Inv.Key] == 1
		return writeOnce && r.Inv.F == harness.Put && r.Done.Kind == harness.OK
	})
	total := acked.Count()
	// Unusual keys are not remembered: each run determines their encoding again, so a later run
	// might not find them. Nor are keys that may rightly have been on only one replica.
	mayStayStale := w.Terms.Repair == harness.RepairNever && !w.Terms.Model.HasQuorum()
	if total == 0 || w.Terms.Traffic.UnusualKeys || mayStayStale {
		return
	}

	e, position := &earlierRunKeys{plan: p}, 0
	for r := range acked.ByCompletion() {
		if position == len(e.puts)*total/min(total, rememberedKeysPerRun) {
			op := h.Invocation(r)
			e.puts = append(e.puts, harness.Op{Key: op.Key, Value: op.Value, Element: fmt.Sprint(p.Seed)})
		}
		position++
	}

	s.runs = append(s.runs, e)
	if len(s.runs) > rememberedRunsMax {
		s.runs = slices.Delete(s.runs, 1, 2)
	}
}

// readEarlierRuns rereads the keys of the series' first run, and the keys of one other earlier run,
// chosen at random. By now, compaction and snapshots have had time to affect these keys. A check of
// redundancy is the last run on its nodes, so it reads the keys of all runs.
func (r *phase) readEarlierRuns(ctx context.Context, current harness.ReplicaReader) {
	s := r.opts.Earlier
	if s == nil || len(s.runs) == 0 || r.opts.Connect == nil || r.hasUnresponsiveNode() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, r.opts.earlierRunReadsLimit())
	defer cancel()

	// Ask the current run's reader for the nodes, because it knows of membership changes.
	nodes, err := current.Replicas(ctx, r.opts.Cluster, "")
	if err != nil {
		r.AddProblem(doubt.Other, "the nodes that hold the keys of earlier runs are not known: %v", err)
		return
	}

	runs := s.runs[:1:1]
	if others := s.runs[1:]; redundancy.IsEpisode(r.opts.Plan.Episode) {
		runs = s.runs
	} else if len(others) > 0 {
		runs = append(runs, others[r.opts.Stream("earlier").IntN(len(others))])
	}

	deadline := r.Now() + r.opts.ConvergeLimit
	for _, e := range runs {
		r.readEarlierRun(ctx, e, nodes, deadline)
	}
}

// readEarlierRun reads each key of an earlier run through one node. Until the deadline, it rereads
// through every node each key for which no node has given the expected answer.
func (r *phase) readEarlierRun(
	ctx context.Context, e *earlierRunKeys, nodes []harness.NodeID, deadline time.Duration,
) {
	target := r.opts.Connect(e.plan)
	if c, ok := target.(io.Closer); ok {
		defer func() { _ = panics.Catch(c.Close) }() // a failure to close does not affect the run
	}

	reader, ok := target.(harness.ReplicaReader)
	left := e.puts
	if !slices.ContainsFunc(nodes, r.isDamaged) {
		left = slices.Concat(left, e.deleted) // a damaged or old disk may lack a tombstone
	}

	firstKey := r.opts.Stream("earlier nodes").IntN(max(len(nodes), 1))
	for isFirst := true; ok; isFirst = false {
		var shown sync.Map // by key
		parallel.Each(nodes, func(i int, n harness.NodeID) {
			puts := left
			if isFirst {
				puts = everyNth(left, len(nodes), (firstKey+i)%len(nodes))
			}
			r.readEarlierKeysViaNode(ctx, reader, n, e.plan.Terms.Prefix, puts, &shown)
		})
		left = slices.DeleteFunc(slices.Clone(left), func(put harness.Op) bool {
			_, ok := shown.Load(put.Key)
			return ok
		})
		ok = len(left) > 0 && (isFirst || r.Now() < deadline && ctxtime.Sleep(ctx, r.opts.ConvergeLimit/6))
	}

	if reader != nil && len(left) == 0 {
		r.deleteSomeEarlierRunKeys(ctx, e, target, reader, nodes)
	}
}

func everyNth(puts []harness.Op, n, first int) (selected []harness.Op) {
	for i := first; i < len(puts); i += n {
		selected = append(selected, puts[i])
	}
	return selected
}

// readEarlierKeysViaNode reads keys of an earlier run through one node, and adds each key with the
// expected answer to shown.
func (r *phase) readEarlierKeysViaNode(
	ctx context.Context,
	reader harness.ReplicaReader,
	n harness.NodeID,
	prefix string,
	puts []harness.Op,
	shown *sync.Map,
) {
	failures := 0
	for _, put := range puts {
		if failures >= consecutiveFailuresMax || r.isUnresponsive(n) {
			break
		}

		op := harness.Op{
			Process: harness.FinalProcess,
			Kind:    harness.Invoke,
			F:       harness.EarlierRead,
			Phase:   harness.Final,
			Node:    n,
			Key:     prefix + put.Key,
			Value:   put.Value,
			Action:  put.Action,
			Element: put.Element,
		}

		sent := r.appendLine(op).Time
		f := r.readThroughNode(ctx, reader, n, put.Key)
		if op.Kind, op.Siblings, op.Answer = harness.OK, f.Siblings, f.Answer; f.err != nil {
			op.Kind, op.Error, op.ErrorKind = harness.Fail, f.err.Error(), errorkind.Of(f.err)
			readsOtherKey := r.readsKeyOfThisRun(ctx, n)
			op.Result = property.ControlReadResult(readsOtherKey)
			if !readsOtherKey || nodestate.TimedOut(op, r.Now()-sent) {
				failures++
			}
		}

		r.slowDownIfThrottled(ctx, r.appendLine(op))
		if property.ShowsEarlierRunValue(op) {
			shown.Store(put.Key, true)
		}
	}
}

// readsKeyOfThisRun tells a node that cannot read one key from a node that reads nothing.
func (r *phase) readsKeyOfThisRun(ctx context.Context, n harness.NodeID) bool {
	reader, ok := r.opts.Target.(harness.ReplicaReader)
	return ok && len(r.load.Keys) > 0 && r.readAside(ctx, reader, n, r.load.Keys[0]).Kind == harness.OK
}
