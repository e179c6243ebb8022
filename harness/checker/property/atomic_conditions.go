package property

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
)

const (
	// AtomicConditionsClaim is the name of the claim that [AtomicConditionsChecker] checks.
	AtomicConditionsClaim = "atomic conditional writes"
	// NonAtomicCondition is the anomaly of two conditional writes that both took effect, although
	// each of them makes their common condition false.
	NonAtomicCondition = "non-atomic-condition"

	contestAdvice = "raise --time or --rate"
)

// AtomicConditionsChecker checks that at most one write succeeds on each condition. That needs no
// recent reads. Unless the store has claimed it, the checker only warns of such writes.
func AtomicConditionsChecker(claimed bool) harness.Checker {
	check := func(_ context.Context, keys iter.Seq[*keyHistory], _ *batch.History) harness.Finding {
		f := checkAtomicConditions(keys)
		if claimed {
			return f
		}

		measured := harness.Finding{
			Verdict: harness.Valid, Summary: f.Summary, Figures: f.Figures, Claims: []harness.ClaimResult{},
			Informational: true, Unchecked: f.Unchecked, Unsatisfied: f.Verdict == harness.Invalid,
		}
		if measured.Unsatisfied {
			measured.Warnings = []string{f.Summary + ": if conditional writes should be atomic, " +
				`state "atomic-conditions: true" in the target file, or pass --atomic-conditions`}
		}
		return measured
	}
	return newPerKeyChecker("atomic-conditions", Register, check)
}

func checkAtomicConditions(keys iter.Seq[*keyHistory]) harness.Finding {
	found := finding.Collect(finding.Terms{}, NonAtomicCondition)
	count := claim.CaseCounter{
		Name: AtomicConditionsClaim, Singular: "contested condition", Plural: "contested conditions",
	}
	coverage := conditionCoverage{succeeded: map[string]bool{}, checked: map[string]bool{}}

	for k := range keys {
		coverage.addWrites(k)
		for _, writes := range k.writesSharingCondition() {
			winners := slices.DeleteFunc(slices.Clone(writes), func(w *operation) bool {
				return k.evidenceOfEffect(w) == nil
			})
			refused := slices.ContainsFunc(writes, func(w *operation) bool {
				return w.outcome == harness.Fail && w.done.Error == ""
			})

			switch {
			case len(winners) == 0 || len(winners) == 1 && !refused: // the store has decided no contest
			case k.mayReturnToValue(writes[0].inv.Element):
				count.Exempt(exemption.Replaced)
			case len(winners) == 1:
				count.Pass()
				coverage.checked[conditionalFunction(writes[0])] = true
			default:
				count.Violate()
				found.AddAt(NonAtomicCondition, len(k.ops), k.evidenceOfEffect(winners[1]).done.Index,
					func() harness.Anomaly { return k.explainNonAtomicCondition(winners) })
			}
		}
	}

	result := coverage.restrict(count.Result(contestAdvice))
	contested := story.Count(result.Checked, count.Singular, count.Plural)
	figures := map[string]float64{"non_atomic_conditions": float64(found.Counts[NonAtomicCondition])}
	f := buildFinding(found.WithCases(result.Checked), contested, nil, figures,
		summaryClause{NonAtomicCondition, "of " + contested + " let more than one write succeed"})
	f.Claims, f.Unchecked = []harness.ClaimResult{result}, result.Outcome == harness.ClaimNotChecked
	return f
}

// A conditionCoverage records how far a run has tested cas and put-if-absent. A store may implement
// them separately, so one of them says nothing about the other.
type conditionCoverage struct {
	succeeded map[string]bool // for each function that was called: whether a call took effect
	checked   map[string]bool // by function: whether a contested condition had exactly one winner
}

func (c conditionCoverage) addWrites(k *keyHistory) {
	for _, w := range k.ops {
		if f := conditionalFunction(w); w.inv.F == harness.CAS && !c.succeeded[f] {
			c.succeeded[f] = k.evidenceOfEffect(w) != nil
		}
	}
}

// restrict turns a result into "not checked" unless it is a violation, or covers every function
// that was called.
func (c conditionCoverage) restrict(r harness.ClaimResult) harness.ClaimResult {
	for _, f := range slices.Sorted(maps.Keys(c.succeeded)) {
		switch {
		case r.Outcome == harness.ClaimViolated:
		case !c.succeeded[f]:
			r = claim.Undecided(r.Name, "no "+f+" succeeded; check that the store and its client support it")
		case !c.checked[f] && r.Outcome == harness.ClaimHeld:
			r = claim.PartlyChecked(r, "no contested condition of a "+f+" could be checked; "+contestAdvice)
		}
	}
	return r
}

func conditionalFunction(w *operation) string {
	if w.inv.Element == "" {
		return harness.PutIfAbsent
	}
	return harness.CAS
}

// writesSharingCondition returns each group of two or more writes that expect the same value, or
// that all expect the key to be absent.
func (k *keyHistory) writesSharingCondition() (groups [][]*operation) {
	position := make(map[string]int)
	for _, w := range k.ops {
		if w.inv.F != harness.CAS {
			continue
		}

		i, known := position[w.inv.Element]
		if !known {
			i, position[w.inv.Element] = len(groups), len(groups)
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], w)
	}
	return slices.DeleteFunc(groups, func(writes []*operation) bool { return len(writes) < 2 })
}

// mayReturnToValue reports whether a key may rightly return to a value, or to absence if the value
// is empty. That includes the value of an unconditional put: stores such as Cassandra do not order
// those with conditional writes.
func (k *keyHistory) mayReturnToValue(value string) bool {
	sources := 0
	for _, w := range k.ops {
		switch {
		case !w.isWrite() || w.outcome == harness.Fail:
		case value == "" && (w.value == "" || w.inv.TTL > 0), w.value == value && w.inv.F != harness.CAS:
			return true
		case w.value == value:
			sources++
		}
	}
	return sources > 1
}

func (k *keyHistory) explainNonAtomicCondition(winners []*operation) harness.Anomaly {
	condition := "did not exist"
	if expected := winners[0].inv.Element; expected != "" {
		condition = "had the value " + story.Value(expected)
	}
	a := harness.Anomaly{Key: k.name, Element: winners[1].value, Story: []string{fmt.Sprintf(
		"%d writes took effect on the condition that key %s %s, although the first of them made it false.",
		len(winners), k.name, condition)}}

	for _, w := range winners[:2] {
		a.Ops = append(a.Ops, lineIndices(slices.Compact([]*operation{w, k.evidenceOfEffect(w)})...)...)
	}
	return a
}
