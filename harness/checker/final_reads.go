package checker

import (
	"cmp"
	"context"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/optional"
)

var _ optional.Wrapper = finalReadsChecker{}

// WithFinalReads makes a checker include the final phase. A store that does not expose its replicas
// is read through a client of each node at the end. Those are ordinary reads, so they count as the
// gets of one more client.
func WithFinalReads(c harness.Checker) harness.Checker { return finalReadsChecker{Checker: c} }

// OnlyFinalReads is [WithFinalReads] for stores that guarantee nothing about earlier reads. It
// omits all other gets, and the final reads from before the nodes converged.
func OnlyFinalReads(c harness.Checker) harness.Checker {
	return finalReadsChecker{Checker: c, onlyFinalReads: true, onlyLastPerNode: true}
}

type finalReadsChecker struct {
	harness.Checker
	onlyFinalReads  bool // ignore all gets but the final reads
	onlyLastPerNode bool // only each node's last final read of a key counts
}

func (s finalReadsChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return s.CheckBatches(ctx, batch.Of(h))
}

func (s finalReadsChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	if s.onlyFinalReads || h.MayHave(harness.ReplicaRead) {
		h = h.Map(s.finalReadsAsGets)
	}
	return batch.Check(ctx, s.Checker, h)
}

// finalReadsAsGets returns a history in which the final reads are gets of clients.
func (s finalReadsChecker) finalReadsAsGets(h []harness.Op) []harness.Op {
	client := 0
	last := make(map[string]int) // position of each node's last read of each key
	for i := range h {
		op := &h[i]
		client = max(client, op.Process+1)
		if op.F == harness.ReplicaRead {
			last[string(op.Node)+"\x00"+op.Key+"\x00"+invokeOrCompletionTag(*op)] = i
		}
	}

	if len(last) == 0 && !s.onlyFinalReads {
		return h
	}

	out := make([]harness.Op, 0, len(h))
	open := make(map[string]int) // the process of each node's latest read of each key
	busy := 0                    // reads that have not ended
	for i, op := range h {
		switch {
		case op.F == harness.ReplicaRead:
			if s.onlyLastPerNode && last[string(op.Node)+"\x00"+op.Key+"\x00"+invokeOrCompletionTag(op)] != i {
				continue
			}
			// The final reads belong to one new process, and to further ones where they overlap.
			read := string(op.Node) + "\x00" + op.Key
			if op.Kind == harness.Invoke {
				client += min(busy, 1)
				open[read] = client
				busy++
			} else {
				busy--
			}
			op.F, op.Process, op.State, op.Element = harness.Get, open[read], "", ""
			op.Phase = cmp.Or(op.Phase, harness.Final)
			if op.Kind == harness.Info {
				op.Kind = harness.Fail // a read has no effect, so indeterminate equals failed
			}
		case s.onlyFinalReads && op.Process >= 0 && op.F == harness.Get:
			continue
		}
		out = append(out, op)
	}
	return out
}

// invokeOrCompletionTag distinguishes invocations from completions, for use in map keys.
func invokeOrCompletionTag(op harness.Op) string {
	if op.Kind == harness.Invoke {
		return "begun"
	}
	return "ended"
}

func (s finalReadsChecker) Rewrap(change func(harness.Checker) harness.Checker) harness.Checker {
	s.Checker = change(s.Checker)
	return s
}
