package report

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/internal/search/failure"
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
		return cmp.Or(a.urgency()-b.urgency(), a.severity()-b.severity(), b.group.Size-a.group.Size)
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
		return member.group.Beside == other.Name || other.group.Beside == member.Name
	}
	isSameBug := func(member namedFailure) bool {
		return member.Name == other.group.Comparison.SameAs || member.group.Comparison.SameAs == other.Name
	}

	switch {
	case isSameBug(f) || slices.ContainsFunc(f.Related, isSameBug):
		return "probably the same bug"
	case f.Status != other.Status, f.urgency() != other.urgency(), f.Status == statusKnown:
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

// urgency ranks a failure by what the reader has to do about it. Lower comes first.
func (f namedFailure) urgency() int {
	order := []string{statusRegression, statusNew, statusSuspected, statusUndecided, statusInBaseline, statusKnown}
	rank := 3 * slices.Index(order, f.Status)
	if f.FirstTime || f.group.Comparison.HasRecurred {
		rank--
	}
	if f.needsAction() && f.group.Question != nil { // a proven failure gives the headline
		rank++
	}
	return rank
}

// otherAnomalies stands for all anomalies that severities does not list, such as wrong values.
const otherAnomalies = "*"

// anomaliesBySeverity lists anomalies from the most to the least harmful: lost data, deleted data
// that returns, lost copies, crashes, wrong responses, unavailability, and staleness.
var anomaliesBySeverity = strings.Fields(`
	lost-write lost-element lost-count lost-update unreadable-key buried-write clock-collision
	expired-early wrong-balance
	resurrected returned-element uncovered-value
	forgotten-write copy-went-back lost-copy missing-replica
	crash oom-kill unexplained-exit sanitizer-report ` + otherAnomalies + `
	hang unrecovered permanent-error stuck-membership-change outage
	frequent-errors refused-keys undecided-check
	stale-replica stale-read stale-set stale-list count-behind own-write-unread read-went-back
	not-2-atomic slow-request`)

// severity ranks a failure by its anomaly. Lower comes first.
func (f namedFailure) severity() int {
	anomaly := f.anomalyKind()
	switch {
	case slices.Contains(anomaliesBySeverity, anomaly):
	case strings.HasPrefix(anomaly, "lost-"): // as users' own checkers may report
		anomaly = "lost-element"
	default:
		anomaly = otherAnomalies
	}
	return slices.Index(anomaliesBySeverity, anomaly)
}

func (f namedFailure) anomalyKind() string { return failure.AnomalyKind(f.Name) }
