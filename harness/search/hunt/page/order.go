package page

import (
	"cmp"
	"slices"

	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/verdict/failure"
)

// Failures returns the failures of a hunt on real nodes, the most urgent first. Names that probably
// belong to one bug form one failure, under the most severe name that is no consequence of another.
func (p huntPage) Failures() (all []namedFailure) {
	var names []namedFailure
	for _, g := range p.Groups {
		if g.Name != "" {
			names = append(names, p.newNamedFailure(g))
		}
	}

	slices.SortStableFunc(names, func(a, b namedFailure) int {
		return cmp.Or(compareHarm(a, b), cmp.Compare(b.group.Size, a.group.Size))
	})
	isConsequence := func(f namedFailure) bool { return slices.ContainsFunc(names, f.isConsequenceOf) }
	for rest := slices.Clone(names); len(rest) > 0; {
		lead := max(0, slices.IndexFunc(rest, func(f namedFailure) bool { return !isConsequence(f) }))
		f := rest[lead]
		rest = slices.Delete(rest, lead, lead+1)
		for i := 0; i < len(rest); i++ {
			if rest[i].Relation = f.describeRelation(rest[i], isConsequence(rest[i])); rest[i].Relation != "" {
				f.Related = append(f.Related, rest[i])
				rest, i = slices.Delete(rest, i, i+1), -1 // it may explain a name that was passed over
			}
		}
		if f.Status == statusRegression {
			f.Accept = p.knownFailureEntries(f)
		}
		all = append(all, f)
	}

	slices.SortStableFunc(all, func(a, b namedFailure) int {
		return cmp.Or(compareHarm(a.worstName(), b.worstName()), cmp.Compare(len(b.Related), len(a.Related)))
	})
	for i := range all {
		all[i].Number = i + 1
	}
	return all
}

// worstName returns the most harmful of a failure's names.
func (f namedFailure) worstName() namedFailure {
	return slices.MinFunc(append([]namedFailure{f}, f.Related...), compareHarm)
}

func compareHarm(a, b namedFailure) int {
	return cmp.Or(compareUrgency(a, b), anomalykind.CompareSeverity(a.anomalyKind(), b.anomalyKind()))
}

// UrgentFailures returns the failures that keep the hunt from passing.
func (p huntPage) UrgentFailures() []namedFailure {
	return slices.DeleteFunc(p.Failures(), func(f namedFailure) bool { return !f.needsAction() })
}

// OtherFailures returns the known, old and undecided failures.
func (p huntPage) OtherFailures() []namedFailure {
	return slices.DeleteFunc(p.Failures(), namedFailure.needsAction)
}

// isConsequenceOf is false for known failures, which stay as the user's list has grouped them. It
// is also false for a cause with another status, so that a new failure never hides below an old
// one.
func (f namedFailure) isConsequenceOf(cause namedFailure) bool {
	return f.group.IsConsequenceOf(cause.group) && compareUrgency(f, cause) == 0 && f.Status != statusKnown
}

// describeRelation says why another name is shown as a part of this failure, or returns "". A name
// never hides below one with another status, except below the regression that explains it. If the
// name is the consequence of any failure, it goes only with that one.
func (f namedFailure) describeRelation(other namedFailure, isConsequence bool) string {
	members := append([]namedFailure{f}, f.Related...)
	isSameBug := func(member namedFailure) bool {
		return member.Name == other.group.Comparison.SameAs || member.group.Comparison.SameAs == other.Name
	}

	switch {
	case slices.ContainsFunc(members, isSameBug):
		return "probably the same bug"
	case slices.ContainsFunc(members, other.isConsequenceOf):
		return "probably a consequence"
	case isConsequence, compareUrgency(f, other) != 0, f.Status == statusKnown:
	case haveSameSymptom(f.Name, other.Name):
		return "the same anomaly"
	case f.needsAction() && failure.IsDegradation(other.Name) && f.hasSameConditions(other):
		return "probably the same bug"
	}
	return ""
}

// hasSameConditions reports whether another failure needs the same faults, in the same workload.
func (f namedFailure) hasSameConditions(other namedFailure) bool {
	a, b := failure.Parse(f.Name), failure.Parse(other.Name)
	return slices.Equal(a.Kinds, b.Kinds) && (a.Workload == "" || a.Workload == b.Workload)
}

// statusesByUrgency lists the statuses of failures, the most urgent first.
var statusesByUrgency = []string{
	statusRegression, statusNew, statusSuspected, statusUndecided, statusInBaseline, statusKnown,
}

// compareUrgency orders failures by what the reader has to do about them, the most urgent first.
func compareUrgency(a, b namedFailure) int {
	return cmp.Or(
		cmp.Compare(slices.Index(statusesByUrgency, a.Status), slices.Index(statusesByUrgency, b.Status)),
		cmp.Compare(a.placeInStatus(), b.placeInStatus()),
	)
}

// The places of a failure among those with the same status.
const (
	placeFirst = iota
	placeMiddle
	placeLast
)

// placeInStatus puts a failure first if it has just appeared or returned. It puts a failure last if
// that depends on a doubtful answer, so that a proven failure gives the headline.
func (f namedFailure) placeInStatus() int {
	isRecent := f.FirstTime || f.group.Comparison.HasRecurred
	isDoubtful := f.needsAction() && f.group.Question != nil

	switch {
	case isRecent && !isDoubtful:
		return placeFirst
	case isDoubtful && !isRecent:
		return placeLast
	}
	return placeMiddle
}

func (f namedFailure) anomalyKind() string { return failure.AnomalyKind(f.Name) }
