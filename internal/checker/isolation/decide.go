package isolation

import (
	"context"
	"fmt"
	"math"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
)

// landmarks are the models that every finding compares the history with, the strongest first. Each
// implies the next. Comparing with all models would need many more searches.
var landmarks = []harness.Promise{
	harness.StrictSerializable, harness.Serializable, harness.SnapshotIsolation,
	harness.ReadCommitted,
}

// compared returns the models that a check decides: the landmarks and the wanted one.
func compared(wanted model) modelSet {
	return modelsWhere(func(m model) bool {
		return m == wanted || slices.Contains(landmarks, m.name)
	})
}

// Limits on how many arcs the search for an order of writes may follow for one landmark. The search
// that decides the verdict has no such limit.
const (
	searchArcs        = 2_000_000
	searchArcsPerEdge = 40
)

// A standing says which models a history is known to satisfy, and which to violate.
type standing struct{ satisfied, violated modelSet }

// decide searches for orders of the unordered writes that satisfy the landmarks and the wanted
// model. If a search proves that no such order exists, decide adds an anomaly to found.
func (a *analysis) decide(ctx context.Context, d *dependencies, wanted model,
	found *finding.Collector,
) (s standing) {
	for kind := range found.Counts {
		s.violated |= forbidding(kind)
	}
	type failure struct {
		model   model
		example cycle
	}
	var failures []failure
	try := func(m model, limit int) {
		if (s.satisfied | s.violated).has(m) {
			return
		}
		switch example, decided := a.search(ctx, d, m, limit); {
		case example != nil:
			s.violated |= forbidding(m.mildestCycle())
			failures = append(failures, failure{m, example})
		case decided:
			s.satisfied |= modelsWhere(m.implies)
		}
	}
	for _, name := range landmarks {
		m, _ := modelNamed(name)
		try(m, searchArcs+searchArcsPerEdge*len(d.edges))
	}
	try(wanted, math.MaxInt)

	unexplained := compared(wanted)
	for _, f := range slices.Backward(failures) { // the weakest model first
		if !unexplained.has(f.model) {
			continue
		}
		// The example is a cycle that one particular order of the writes produces. Other orders may
		// have only milder cycles, so the example's kind must not count against a model that the
		// search has not ruled out.
		kind, mildest := f.example.kind(), f.model.mildestCycle()
		if (forbidding(kind)^forbidding(mildest))&compared(wanted) != 0 {
			kind = mildest
		}
		unexplained &^= forbidding(kind)
		found.Add(kind, len(f.example), func() harness.Anomaly { return a.explainCycle(f.example) })
	}
	return s
}

// describe names the strongest of the compared models that the history satisfies.
func (s standing) describe(wanted model) string {
	var best []model
	exact := true
	for _, name := range landmarks {
		m, _ := modelNamed(name)
		if s.satisfied.has(m) {
			best = append(best, m)
			break
		}
		exact = s.violated.has(m)
	}
	if s.satisfied.has(wanted) && (best == nil || !best[0].implies(wanted)) {
		best = append(slices.DeleteFunc(best, wanted.implies), wanted)
	}
	if len(best) == 0 {
		return "the history does not even satisfy read committed"
	}
	switch {
	case !exact:
		return fmt.Sprintf("the history satisfies %s, and perhaps a stronger model", best[len(best)-1])
	case len(best) == 2:
		return fmt.Sprintf("the strongest models that the history satisfies are %s and %s", best[0],
			best[1])
	}
	return fmt.Sprintf("the strongest model that the history satisfies is %s", best[0])
}
