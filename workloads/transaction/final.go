package transaction

import (
	"context"
	"encoding/json"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/txn"
)

// finalStateChecker checks the final reads of a history of transactions with the checkers for
// single keys.
type finalStateChecker struct{ property.FinalState }

func newFinalStateChecker(registers bool) finalStateChecker {
	if registers {
		return finalStateChecker{property.FinalState{Type: property.Register}}
	}
	return finalStateChecker{property.FinalState{Type: property.List}}
}

func (f finalStateChecker) checkers() []harness.Checker {
	onKeys := func(name string, c harness.Checker) harness.Checker {
		return property.WithProperties(batch.NewWholeChecker(name, func(
			ctx context.Context, h []harness.Op,
		) harness.Finding {
			return c.Check(ctx, f.toSingleKeyOps(h))
		}))
	}
	return []harness.Checker{onKeys("lasting", f.LostWritesChecker()), onKeys("convergence", f.ConvergenceChecker())}
}

func (f finalStateChecker) unconvergedKeys(ctx context.Context, h []harness.Op) []string {
	return f.UnconvergedKeys(ctx, f.toSingleKeyOps(h))
}

// toSingleKeyOps turns each write of a transaction into an operation of its own, and converts the
// result of each final read to the form of a get.
func (f finalStateChecker) toSingleKeyOps(h []harness.Op) (ops []harness.Op) {
	for _, p := range history.Pairs(h) {
		inv, done := h[p.Invoke], h[max(p.Invoke, p.Completion)]
		if p.Completion < 0 {
			done.Kind = harness.Info
		}

		var steps []txn.MicroOp // the isolation checker reports malformed steps
		switch {
		case inv.F == harness.ReplicaRead:
			if json.Unmarshal(done.Result, &steps) == nil && len(steps) == 1 && steps[0].Value != nil {
				done.Siblings = []harness.Sibling{{Value: f.toGetValue(steps[0].Value)}}
			}
			ops = append(ops, inv, done)
		case inv.F == txn.Txn && json.Unmarshal(inv.Args, &steps) == nil:
			for _, s := range steps {
				if s.F != txn.Read {
					ops = append(ops, toWriteOp(inv, s), toWriteOp(done, s))
				}
			}
		}
	}
	return ops
}

func toWriteOp(line harness.Op, s txn.MicroOp) harness.Op {
	line.Key, line.Keys, line.Args, line.Result = s.Key, nil, nil, nil
	if s.F == txn.Append {
		line.F, line.Element = harness.Append, normalizeScalar(s.Value)
	} else {
		line.F, line.Value = harness.Put, normalizeScalar(s.Value)
	}
	return line
}

// toGetValue converts the JSON value of a read to the value that a get would return.
func (f finalStateChecker) toGetValue(value json.RawMessage) string {
	var elements []json.RawMessage
	if f.Type == property.Register || json.Unmarshal(value, &elements) != nil {
		return normalizeScalar(value)
	}
	items := make([]string, len(elements))
	for i, e := range elements {
		items[i] = normalizeScalar(e)
	}
	return string(mustMarshal(map[string][]string{"items": items}))
}

// normalizeScalar returns 5 for all of 5, "5" and 5.0.
func normalizeScalar(value json.RawMessage) string {
	return strings.TrimSuffix(strings.Trim(string(value), `"`), ".0")
}
