package huntreport

import (
	"cmp"
	"slices"

	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/verdict/failure"
)

// Failures returns the failures of a hunt on real nodes, the most urgent first. Names that probably
// belong to one bug form one failure, under the most severe of those names.
func (p huntPage) Failures() (all []namedFailure) {
	var rest []namedFailure
	for _, g := range p.Groups {
		if g.Name != "" {
			rest = append(rest, p.newNamedFailure(g))
		}
	}

	slices.SortStableFunc(rest, func(a, b namedFailure) int {
		return cmp.Or(
			compareUrgency(a, b),
			anomalykind.CompareSeverity(a.anomalyKind(), b.anomalyKind()),
			cmp.Compare(b.group.Size, a.group.Size),
		)
	})
	for len(rest) > 0 {
		f := rest[0]
		f.Number, rest = len(all)+1, rest[1:]
		for {
			i := slices.IndexFunc(rest, func(other namedFailure) bool { return f.describeRelation(other) != "" })
			if i < 0 {
				break
			}
			rest[i].Relation = f.describeRelation(rest[i])
			f.Related = append(f.Related, rest[i])
			rest = slices.Delete(rest, i, i+1)
		}
		if f.Status == statusRegression {
			f.Accept = p.knownFailureEntries(f)
		}
		all = append(all, f)
	}
	return all
}

// UrgentFailures returns the failures that keep the hunt from passing.
func (p huntPage) UrgentFailures() []namedFailure {
	return slices.DeleteFunc(p.Failures(), func(f namedFailure) bool { return !f.needsAction() })
}

// OtherFailures returns the known, old and undecided failures.
func (p huntPage) OtherFailures() []namedFailure {
	return slices.DeleteFunc(p.Failures(), namedFailure.needsAction)
}

// describeRelation says why another name is shown as a part of this failure, or returns "". A name
// never hides below one with another status, except below the regression that explains it. Known
// failures stay as the user's list has grouped them.
func (f namedFailure) describeRelation(other namedFailure) string {
	tied := func(member namedFailure) bool {
		return member.group.SameCauseAs == other.Name || other.group.SameCauseAs == member.Name
	}
	isSameBug := func(member namedFailure) bool {
		return member.Name == other.group.Comparison.SameAs || member.group.Comparison.SameAs == other.Name
	}

	switch {
	case isSameBug(f) || slices.ContainsFunc(f.Related, isSameBug):
		return "probably the same bug"
	case compareUrgency(f, other) != 0, f.Status == statusKnown:
	case haveSameSymptom(f.Name, other.Name):
		return "the same anomaly"
	case f.needsAction() && failure.IsDegradation(other.Name) && f.hasSameConditions(other):
		return "probably the same bug"
	case !tied(f) && !slices.ContainsFunc(f.Related, tied):
	case other.anomalyKind() == "unrecovered":
		return "after that exit"
	default:
		return "on the same key"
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
