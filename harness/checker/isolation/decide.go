package isolation

import (
	"context"
	"fmt"
	"math"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding"
)

// referenceModels are the models that every finding compares the history with, the strongest first.
// Each implies the next. Comparing with all models would need many more searches.
var referenceModels = []harness.ConsistencyModel{
	harness.StrictSerializable, harness.Serializable, harness.SnapshotIsolation,
	harness.ReadCommitted,
}

// modelsToDecide returns the models that a check decides: the landmarks and the wanted one.
func modelsToDecide(wanted model) modelSet {
	return modelsWhere(func(m model) bool { return m == wanted || slices.Contains(referenceModels, m.name) })
}

// Limits on how many arcs the search for an order of writes may follow for one landmark. The search
// that decides the verdict has no such limit.
const (
	orderArcBudgetBase    = 2_000_000
	orderArcBudgetPerEdge = 40
)

// A modelVerdicts says which models a history is known to satisfy, and which to violate.
type modelVerdicts struct{ satisfied, violated modelSet }

// decideModels searches for orders of the unordered writes that satisfy the landmarks and the
// wanted model. If a search proves that no such order exists, decideModels adds an anomaly to
// found.
func (a *analysis) decideModels(
	ctx context.Context, d *dependencyGraph, wanted model, found *finding.Collector,
) (v modelVerdicts) {
	for kind := range found.Counts {
		v.violated |= modelsForbidding(kind)
	}
	type failure struct {
		model   model
		example cycle
	}
	var failures []failure
	try := func(m model, limit int) {
		if (v.satisfied | v.violated).has(m) {
			return
		}
		switch example, decided := a.searchWriteOrder(ctx, d, m, limit); {
		case example != nil:
			v.violated |= modelsForbidding(m.mildestForbiddenCycle())
			failures = append(failures, failure{m, example})
		case decided:
			v.satisfied |= modelsWhere(m.implies)
		}
	}
	for _, name := range referenceModels {
		m, _ := modelNamed(name)
		try(m, orderArcBudgetBase+orderArcBudgetPerEdge*len(d.edges))
	}
	try(wanted, math.MaxInt)

	unexplained := modelsToDecide(wanted)
	for _, f := range slices.Backward(failures) { // the weakest model first
		if !unexplained.has(f.model) {
			continue
		}
		// The example is a cycle that one particular order of the writes produces. Other orders may
		// have only milder cycles, so the example's kind must not count against a model that the
		// search has not ruled out.
		kind, mildest := f.example.anomalyKind(), f.model.mildestForbiddenCycle()
		if (modelsForbidding(kind)^modelsForbidding(mildest))&modelsToDecide(wanted) != 0 {
			kind = mildest
		}
		unexplained &^= modelsForbidding(kind)
		found.Add(kind, len(f.example), func() harness.Anomaly { return a.explainCycle(f.example) })
	}
	return v
}

// describeStrongest names the strongest of the compared models that the history satisfies.
func (v modelVerdicts) describeStrongest(wanted model) string {
	var best []model
	exact := true
	for _, name := range referenceModels {
		m, _ := modelNamed(name)
		if v.satisfied.has(m) {
			best = append(best, m)
			break
		}
		exact = v.violated.has(m)
	}

	if v.satisfied.has(wanted) && (best == nil || !best[0].implies(wanted)) {
		best = append(slices.DeleteFunc(best, wanted.implies), wanted)
	}
	if len(best) == 0 {
		return "the history does not even satisfy read committed"
	}

	switch {
	case !exact:
		return fmt.Sprintf("the history satisfies %s, and perhaps a stronger model", best[len(best)-1])
	case len(best) == 2:
		return fmt.Sprintf("the strongest models that the history satisfies are %s and %s", best[0], best[1])
	}
	return fmt.Sprintf("the strongest model that the history satisfies is %s", best[0])
}
