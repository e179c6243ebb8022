package runner_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator"
	"cartwheel/harness/runner"
	"cartwheel/nemesis"
	"cartwheel/nemesis/grudge"
)

// putGenerator generates only puts, and fails the test if it is told of anything else.
type putGenerator struct{ *testing.T }

func (g putGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	op := harness.Op{Process: c.Free[0], F: harness.Put, Key: c.Time.String(), Value: "v"}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

func (g putGenerator) Update(_ harness.GenContext, op harness.Op) harness.Generator {
	if op.F != harness.Put {
		g.Errorf("the generator was told of %+v", op)
	}
	return g
}

func TestHalfOfTheKeysThatAReplicaMissedAreReadAsItReturns(t *testing.T) {
	const start, stop = 2 * time.Second, 4 * time.Second
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 1)
		o, nodes := &fx.options, fx.cluster.Nodes()
		o.Nemesis, o.Schedule = &nemesis.Partition{}, []harness.Fault{{
			ID: "f1", Kind: nemesis.PartitionKind, Name: "isolate", Start: start, Stop: stop,
			Links: grudge.LinksAcross(nodes, nodes[4:]),
		}}

		o.Time, o.Rate, o.Workload.Rereads = 8*time.Second, 0, true
		o.Workload.Generator = func(harness.Setup) harness.Generator {
			return generator.Stagger(50, 1, putGenerator{t})
		}
		res, h, err := fx.run(t)
		if err != nil || res.Verdict != harness.Valid {
			t.Fatalf("got error %v and verdict %s, want valid: %s", err, res.Verdict, joinReasons(res))
		}

		missed, read := map[string]bool{}, map[string]bool{}
		for _, op := range h {
			if op.F == harness.Put && op.Kind == harness.OK && start < op.Time && op.Time < stop {
				missed[op.Key] = true
			}
			if op.F == harness.Get {
				read[op.Key] = true
				if !missed[op.Key] || op.Time < stop || op.Time > stop+2*time.Second {
					t.Errorf("%s was read at %v; want only missed keys, within 2s after %v", op.Key, op.Time, stop)
				}
			}
		}

		if len(read) <= len(missed)/3 || len(read) > len(missed)*2/3 {
			t.Errorf("%d of %d keys were read, want one to two thirds", len(read), len(missed))
		}
	})
}

func TestClientsOfADeadNodeMostlyRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 1)
		o := &fx.options
		o.Nemesis, o.Schedule = &nemesis.Kill{}, []harness.Fault{{
			ID: "f1", Kind: nemesis.KillKind, Name: "one", Nodes: []harness.NodeID{"n1"},
			Start: 2 * time.Second, Stop: 8 * time.Second,
		}}

		o.Time, o.Rate, o.Workload.Rereads, o.Recovery = 9*time.Second, 0, true, runner.Observed
		o.Workload.Generator = func(harness.Setup) harness.Generator {
			return generator.Stagger(50, 1, putGenerator{t})
		}
		invoke := o.Workload.Invoke
		o.Workload.Invoke = func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
			if alive, _ := fx.cluster.Alive(ctx, op.Node); !alive {
				return harness.Complete(op, harness.NotDone(errors.New("connection refused")))
			}
			return invoke(ctx, c, op)
		}

		_, h, err := fx.run(t)
		failed := map[string]int{}
		for _, op := range h {
			if op.Node == "n1" && op.Kind == harness.Fail {
				failed[op.F]++
			}
		}
		if err != nil || failed[harness.Put] < 5 || failed[harness.Get] < 4*failed[harness.Put] {
			t.Errorf("got failures %v and error %v, want at least 5 puts and 4 times as many gets", failed, err)
		}
	})
}
