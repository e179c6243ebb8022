package runner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
)

// settle waits until the store is quiet, if the target can tell.
func (r *run) settle(ctx context.Context) error {
	r.board.enter(harness.Settle, r.o.SettleLimit, "load is over, everything is healed")
	op := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: SettleOp,
		Phase: harness.Settle,
	}
	if _, err := r.journal.Append(op); err != nil {
		return err
	}
	op.Kind = harness.OK
	r.scrub(ctx)
	reason, told := r.quiet(ctx)
	// A real network may deliver a write late, and a collection of tombstones goes on for ever.
	r.atRest = told && reason == "" && harness.Simulated(r.rec.Plan.World) &&
		r.rec.Plan.Store.TombstoneInterval == 0
	if reason != "" {
		op.Kind, op.Error = harness.Info, reason
		if told {
			op.Flaws = []harness.Flaw{{Kind: harness.Unfinished, Count: 1, What: reason}}
		}
		r.board.note("not quiet: " + reason)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("settling was interrupted: %w", context.Cause(ctx))
	}
	_, err := r.journal.Append(op)
	return err
}

// scrub has nodes that wrote bad records look for them. The final reads would be the first to meet
// some, and a store cannot mend what it does not know of.
func (r *run) scrub(ctx context.Context) {
	s, able := r.o.Target.(harness.Scrubber)
	for _, f := range r.rec.Plan.Schedule {
		if !able || f.Disk == nil || f.Disk.BadRecords == 0 {
			continue
		}
		for _, n := range f.Nodes {
			if err := s.Scrub(ctx, r.o.Cluster, n); err != nil {
				r.board.note("not scrubbed: " + err.Error())
			}
		}
	}
}

// quietPoll is the pause between two questions. Each asks all nodes for all their counters.
const quietPoll = 500 * time.Millisecond

// quiet waits until the store is quiet. At the time limit it returns what is still going on, and
// whether the store itself has told so, when it was asked last.
func (r *run) quiet(ctx context.Context) (last string, told bool) {
	q, ok := r.o.Target.(harness.Quiescer)
	if !ok {
		return "", false
	}
	ctx, cancel := context.WithTimeout(ctx, r.o.SettleLimit)
	defer cancel()
	last = "it was never asked"
	for {
		attempt, cancel := context.WithTimeout(ctx, 5*time.Second)
		reason, err := q.Quiet(attempt, r.o.Cluster)
		cancel()
		switch {
		case err == nil && reason == "":
			return "", true
		case err == nil:
			last, told = reason, true
		case ctx.Err() == nil:
			last, told = err.Error(), false
		}
		if !sleep(ctx, quietPoll) {
			return last, told
		}
	}
}

// final reads every key on every replica. Unless the store is at rest, it repeats this for keys
// that differ until they are equal or the time limit has passed. Then it audits the nodes and
// writes the end of the history.
func (r *run) final(ctx context.Context) error {
	r.board.enter(harness.Final, r.o.FinalLimit, fmt.Sprintf("reading %d keys on their replicas",
		len(r.keys)))
	end := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: EndOp,
		Phase: harness.Final,
	}
	if _, err := r.journal.Append(end); err != nil {
		return err
	}
	if reader, ok := r.o.Target.(harness.ReplicaReader); ok {
		err := r.replicas(ctx, reader)
		if ctx.Err() != nil {
			return fmt.Errorf("final phase was interrupted: %w", context.Cause(ctx))
		}
		if err != nil {
			return err
		}
	}
	if auditor, ok := r.o.Target.(harness.Auditor); ok {
		err := r.audit(ctx, auditor)
		if ctx.Err() != nil {
			return fmt.Errorf("final phase was interrupted: %w", context.Cause(ctx))
		}
		if err != nil {
			return err
		}
	}
	end.Kind = harness.OK
	r.mu.Lock()
	if len(r.problems) > 0 {
		end.Kind, end.Error = harness.Info, strings.Join(r.problems, "; ")
	}
	r.mu.Unlock()
	_, err := r.journal.Append(end)
	return err
}

// auditOps is how many operations' time an audit may take. It asks a node many questions.
const auditOps = 10

// audit asks every node whether it finds anything wrong with itself. It returns only errors of the
// journal.
func (r *run) audit(ctx context.Context, auditor harness.Auditor) error {
	for _, n := range r.nodes {
		op := harness.Op{
			Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.Audit,
			Node: n, Phase: harness.Final,
		}
		if _, err := r.journal.Append(op); err != nil {
			return err
		}
		err := guarded(func() (err error) {
			attempt, cancel := context.WithTimeout(ctx, auditOps*r.o.OpTimeout)
			defer cancel()
			op.Flaws, err = auditor.Audit(attempt, r.o.Cluster, n)
			return err
		})
		if _, err := r.journal.Append(harness.Complete(op, err)); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) replicas(ctx context.Context, reader harness.ReplicaReader) error {
	ctx, cancel := context.WithTimeout(ctx, r.o.FinalLimit)
	defer cancel()
	left := slices.Sorted(maps.Keys(r.keys))
	equal := r.now() + r.o.EqualLimit
	for round := 1; ; round++ {
		var differ []string
		for i, key := range left {
			if ctx.Err() != nil {
				r.problem("%d keys were not read on their replicas within %v", len(left)-i,
					r.o.FinalLimit)
				return nil
			}
			same, err := r.replicasOf(ctx, reader, key)
			if err != nil {
				return err
			}
			if !same {
				differ = append(differ, key)
			}
		}
		if round == 1 { // the first round may have taken long
			equal = max(equal, r.now()+r.o.EqualLimit/2)
		}
		if left = differ; len(left) == 0 || r.now() >= equal {
			return nil
		}
		r.board.note(fmt.Sprintf("%d keys differ between replicas or could not be read", len(left)))
		sleep(ctx, 500*time.Millisecond)
	}
}

// replicasOf reads a key on all its replicas and reports whether that is all: they are equal, or
// the store has said so. It returns only errors of the journal.
func (r *run) replicasOf(ctx context.Context, reader harness.ReplicaReader, key string) (same bool,
	err error,
) {
	var nodes []harness.NodeID
	if err := guarded(func() (err error) {
		attempt, cancel := context.WithTimeout(ctx, r.o.OpTimeout)
		defer cancel()
		nodes, err = reader.Replicas(attempt, r.o.Cluster, key)
		if err == nil && len(nodes) == 0 {
			err = errors.New("no node holds it")
		}
		return err
	}); err != nil {
		r.problem("replicas of key %q are not known: %v", key, err)
		return true, nil // there is nothing to read again
	}
	same = true
	var first string
	for i, n := range nodes {
		op, err := r.replica(ctx, reader, n, key)
		if err != nil {
			return false, err
		}
		digest := op.CopyState()
		if i == 0 {
			first = digest
		}
		same = same && op.Kind == harness.OK && (digest == first || r.atRest)
	}
	return same, nil
}

func (r *run) replica(ctx context.Context, reader harness.ReplicaReader, n harness.NodeID,
	key string,
) (harness.Op, error) {
	op := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: harness.ReplicaRead,
		Key: key, Node: n, Phase: harness.Final,
	}
	if _, err := r.journal.Append(op); err != nil {
		return op, err
	}
	err := guarded(func() error {
		attempt, cancel := context.WithTimeout(ctx, r.o.OpTimeout)
		defer cancel()
		got, err := reader.ReadReplica(attempt, r.o.Cluster, n, key)
		op.Siblings, op.Token, op.State, op.Meta = got.Siblings, got.Token, got.State, got.Meta
		return err
	})
	return r.journal.Append(harness.Complete(op, err))
}
