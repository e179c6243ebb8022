package causality

import (
	"context"
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
)

// ForeignContext is the kind of anomaly that [Contexts] finds: the store accepted a write whose
// context had been issued for another key.
const ForeignContext = "foreign-context"

// Contexts checks that the store rejects a write with the context of another key. Such a write
// could supersede versions that its client has never seen. Other checkers cannot detect this,
// since they do not know what such a context covers. Use it in workloads that mix up contexts on
// purpose.
func Contexts() harness.Checker { return foreignContextChecker{} }

type foreignContextChecker struct{}

func (foreignContextChecker) Name() string { return "contexts" }

func (c foreignContextChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	f := c.check(ctx, h)
	f.Checker = c.Name()
	return f
}

func (foreignContextChecker) check(ctx context.Context, h []harness.Op) harness.Finding {
	if len(h) == 0 {
		return finding.Unknown("an empty history")
	}

	c := finding.Collect(finding.Terms{}, ForeignContext)
	issued := map[string]harness.Op{} // maps a context to the first response that had it
	offered := 0
	for _, op := range h {
		if ctx.Err() != nil {
			return finding.Unknown("the check was cut short: %v", context.Cause(ctx))
		}
		if op.Kind == harness.Invoke {
			continue
		}

		if from, known := issued[string(op.Context)]; len(op.Context) > 0 && op.IsWrite() &&
			known && from.Key != op.Key {
			offered++
			if op.Kind == harness.OK {
				c.Add(ForeignContext, op.Index, func() harness.Anomaly {
					return harness.Anomaly{
						Key: op.Key,
						Ops: []int{from.Index, op.Index},
						Story: []string{fmt.Sprintf(
							"A %s of key %s was accepted with the context "+
								"that op %d had received for key %s.",
							op.F,
							op.Key,
							from.Index,
							from.Key,
						)},
					}
				})
			}
		}

		if _, known := issued[string(op.Token)]; len(op.Token) > 0 && op.Kind == harness.OK && !known {
			issued[string(op.Token)] = op
		}
	}

	return c.WithCases(offered).Finding(
		story.Count(offered, "write", "writes")+" with the context of another key",
		nil,
		map[string]float64{"offered": float64(offered)},
	)
}
