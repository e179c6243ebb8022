package property

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
)

// notLinearizable repeats register.NotLinearizable, to avoid an import cycle.
const notLinearizable = "not-linearizable"

// LinearizabilityChecker checks [Linearizability] of sets, lists and counters. The final-state
// checks run first, because they distinguish lost writes from stale nodes. Next comes the caller's
// checker quick, which finds most violations and explains them well. If all pass, a search for a
// linearization decides.
func LinearizabilityChecker(t Type, quick harness.Checker) harness.Checker {
	final := FinalState{Type: t}
	stages := []harness.Checker{final.LostWritesChecker(), final.ConvergenceChecker(), quick, PhantomsChecker(t, false)}
	if t != List { // for lists, quick finds every violation
		stages = append(stages, newPerKeyChecker("", t, searchLinearizations))
	}
	return FirstViolationPerKey(stages...)
}

// searchLinearizations asks Porcupine for a linearization of each key. Workloads keep keys small
// enough for this search.
func searchLinearizations(ctx context.Context, keys iter.Seq[*keyHistory], _ *batch.History) harness.Finding {
	found := finding.Collect(finding.Terms{}, notLinearizable)
	var doubts []string
	total := 0
	for k := range keys {
		total++
		var limit time.Duration // 0: none
		if deadline, ok := ctx.Deadline(); ok {
			limit = max(time.Until(deadline), time.Millisecond)
		}

		result := porcupine.CheckOperationsTimeout(k.porcupineModel(), k.porcupineOps(), limit)
		if result == porcupine.Unknown {
			doubts = append(doubts, "the search for an order ran out of time on key "+k.name)
			break
		}

		if result == porcupine.Illegal {
			found.Add(notLinearizable, len(k.ops), func() harness.Anomaly {
				acked := k.indexAckedWrites(false)
				for r := range k.successfulReads() {
					if w := acked.writeMissedBy(r); w != nil {
						return acked.explain(r, w, nil)
					}
				}
				return harness.Anomaly{Key: k.name, Ops: lineIndices(k.ops...), Story: []string{
					fmt.Sprintf("No order of the %d operations on key %s explains all its reads.", len(k.ops), k.name),
				}}
			})
		}
	}

	all := story.Count(total, "key", "keys")
	return buildFinding(found.WithCases(total), all, doubts, map[string]float64{},
		summaryClause{notLinearizable, "of " + all + " had reads that no order of the writes explains"})
}

// porcupineOps returns the operations that took effect or may have. A write of unknown outcome
// never returns, so it can be placed after all reads.
func (k *keyHistory) porcupineOps() (ops []porcupine.Operation) {
	for _, o := range k.ops {
		if o.outcome != harness.Fail {
			ops = append(ops, porcupine.Operation{Input: o, Call: int64(o.inv.Time), Return: int64(o.end)})
		}
	}
	return ops
}

// porcupineModel returns the sequential specification of a register, a counter or a set.
func (k *keyHistory) porcupineModel() porcupine.Model {
	if k.typ == Register {
		return porcupine.Model{
			Init: func() any { return "" },
			Step: func(state, input, _ any) (bool, any) {
				o := input.(*operation)
				if o.isWrite() {
					return true, o.value
				}
				return len(o.shown) <= 1 && state == strings.Join(o.shown, ""), state
			},
		}
	}

	if k.typ == Counter {
		return porcupine.Model{
			Init: func() any { return 0 },
			Step: func(state, input, _ any) (bool, any) {
				o := input.(*operation)
				if o.isWrite() {
					return true, state.(int) + o.number
				}
				return state == o.number, state
			},
		}
	}

	return porcupine.Model{
		Init:  func() any { return []string(nil) },
		Equal: func(a, b any) bool { return slices.Equal(a.([]string), b.([]string)) },
		Step: func(state, input, _ any) (bool, any) {
			o, sorted := input.(*operation), state.([]string)
			if o.isWrite() {
				at, _ := slices.BinarySearch(sorted, o.value)
				return true, slices.Insert(slices.Clip(sorted), at, o.value)
			}
			return slices.Equal(sorted, o.shown), state
		},
	}
}
