package runner_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator"
)

// rotatingKey returns a key that changes every second, because blind writes make siblings pile up.
func rotatingKey(c harness.GenContext) string {
	return fmt.Sprintf("k%d-%d", c.Time/time.Second, c.Rand.IntN(8))
}

// blindWriteWorkload is a workload of blind writes, so every acknowledged value must be on every
// replica at the end.
func blindWriteWorkload(checkers ...harness.Checker) harness.Workload {
	return harness.Workload{
		Name: "tags",
		Generator: func(s harness.Setup) harness.Generator {
			rate := s.Rate
			if rate == 0 {
				rate = 50
			}
			write := generator.Func(func(c harness.GenContext, process int) harness.Op {
				return harness.Op{F: harness.Put, Key: rotatingKey(c), Value: fmt.Sprintf("p%d-%d", process, c.Time)}
			})
			read := generator.Func(func(c harness.GenContext, _ int) harness.Op {
				return harness.Op{F: harness.Get, Key: rotatingKey(c)}
			})
			if rate > 1e6 {
				return generator.Mix(write, read) // as fast as the threads can
			}
			return generator.Stagger(rate, s.Seed, generator.Mix(write, read))
		},
		Invoke: func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
			var r harness.Reading
			var err error
			if op.F == harness.Put {
				r, err = c.Put(ctx, op.Key, op.Value, op.Context, harness.WriteOptions{})
			} else {
				r, err = c.Get(ctx, op.Key, harness.ReadOptions{})
			}
			if err == nil {
				op.Siblings, op.Token, op.Meta = r.Siblings, r.Token, r.Meta
			}
			return harness.Complete(op, err)
		},
		Checkers: append([]harness.Checker{lostValueChecker{}}, checkers...),
	}
}

// lostValueChecker checks that every acknowledged value is on every replica in the end.
type lostValueChecker struct{}

func (lostValueChecker) Name() string { return "kept" }

func (lostValueChecker) Check(_ context.Context, h []harness.Op) harness.Finding {
	f := harness.Finding{
		Checker: "kept", Verdict: harness.Valid,
		Summary: "every acknowledged write is on every replica",
	}

	type place struct {
		key  string
		node harness.NodeID
	}

	last := make(map[place][]harness.Sibling)
	for _, op := range h {
		if op.F == harness.ReplicaRead && op.Kind == harness.OK {
			last[place{op.Key, op.Node}] = op.Siblings
		}
	}

	for _, op := range h {
		if op.F != harness.Put || op.Kind != harness.OK {
			continue
		}
		for p, siblings := range last {
			has := slices.ContainsFunc(siblings, func(s harness.Sibling) bool { return s.Value == op.Value })
			if p.key == op.Key && !has && len(f.Anomalies) == 0 {
				f.Verdict, f.Summary = harness.Invalid, "an acknowledged write is missing on a replica"
				f.Anomalies = append(f.Anomalies, harness.Anomaly{
					Kind: "lost-write", Key: op.Key, Ops: []int{op.Index},
					Story: []string{fmt.Sprintf("%q was acknowledged and is gone from %s", op.Value, p.node)},
				})
			}
		}
	}
	return f
}

// checkerFunc adapts a function to a checker.
type checkerFunc func(context.Context, []harness.Op) harness.Finding

func (checkerFunc) Name() string { return "by" }

func (f checkerFunc) Check(ctx context.Context, h []harness.Op) harness.Finding { return f(ctx, h) }

var lazy = checkerFunc(func(ctx context.Context, _ []harness.Op) harness.Finding {
	<-ctx.Done()
	return harness.Finding{Verdict: harness.Unknown, Summary: "ran out of time"}
})

var deaf = checkerFunc(func(context.Context, []harness.Op) harness.Finding {
	time.Sleep(time.Hour)
	return harness.Finding{Verdict: harness.Valid}
})

var broken = checkerFunc(func(context.Context, []harness.Op) harness.Finding { panic("off by one") })
