package hunt

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/verdict/failure"
)

// An observedAnomaly is an anomaly of one run. Builds are compared by its symptom and its workload.
type observedAnomaly struct {
	Symptom  string   `json:"symptom"`
	Workload string   `json:"workload,omitempty"`
	Check    string   `json:"check,omitempty"`    // that has found it, see [qualifiedCheckerName]
	Possible []string `json:"possible,omitempty"` // see [failure.Instance]
	Causes   []string `json:"causes,omitempty"`   // the kinds of fault that its examples point to
	Size     int      `json:"size"`               // the number of violations, or the size of a degradation
}

// anyCheck stands for the check of a failure that no particular checker of a replay can find.
const anyCheck = ""

func newObservedAnomaly(in failure.Instance) observedAnomaly {
	a := observedAnomaly{Symptom: in.String(), Workload: in.Scope(), Possible: in.Possible, Size: in.Size}
	switch {
	case a.isDegradation():
		a.Check = qualifiedCheckerName(in.Workload, a.Symptom)
	case in.Scope() != failure.EarlierKeysWorkload:
		a.Check = qualifiedCheckerName(in.Workload, in.Checker)
	}

	if cause := in.Cause(""); cause != "" && !a.isDegradation() {
		a.Causes = []string{cause}
	}
	return a
}

func (a observedAnomaly) anomalyKind() string { return failure.AnomalyKind(a.Symptom) }

func (a observedAnomaly) isDegradation() bool { return failure.IsDegradation(a.Symptom) }

// isUsualInCorrectStores reports whether the sighting is a degradation that is of interest only as
// a regression. Faults cause errors, and no store must accept every key.
func (a observedAnomaly) isUsualInCorrectStores() bool {
	return a.anomalyKind() == failure.RefusedKeys || a.isDegradation() && len(a.Possible) > 0
}

func (a observedAnomaly) scale() failureSizeScale {
	if a.anomalyKind() == failure.FrequentErrors {
		return errorScale
	}
	return violationScale
}

func (a observedAnomaly) minComparableSize() int { return a.scale().minComparableSize(a.Size) }

// resembles reports whether a sighting shows the failure of another. Replays lack the keys of
// earlier runs, so any of their workloads stands in for those. Errors are counted for each kind of
// fault.
func (a observedAnomaly) resembles(other observedAnomaly) bool {
	return a.Symptom == other.Symptom &&
		(a.Workload == other.Workload || other.Workload == failure.EarlierKeysWorkload) &&
		(a.scale() != errorScale || slices.Equal(a.Possible, other.Possible))
}

// qualifiedCheckerName names a checker in the same way whether its workload runs alone or in a mix.
func qualifiedCheckerName(workload, checker string) string {
	return strings.TrimSpace(workload + " " + strings.TrimPrefix(checker, workload+" "))
}

// A runObservation is what one run says about the failures of its build.
type runObservation struct {
	Test      string            `json:"test,omitempty"`  // of a replay, see [round.testID]
	Nodes     int               `json:"nodes,omitempty"` // 0 for the default size
	Workloads []string          `json:"workloads,omitempty"`
	Sightings []observedAnomaly `json:"sightings,omitempty"`
	// The checks that have come to a decision, and the kinds of fault that were verified.
	Checks     []string `json:"checks,omitempty"`
	Kinds      []string `json:"kinds,omitempty"`
	Operations int      `json:"operations"` // see [attempt.successfulWrites]

	// Only replays have the fields below.
	Cluster     string `json:"cluster,omitempty"`      // empty for nodes that the hunt cannot replace
	MissedPoint string `json:"missed_point,omitempty"` // see [repro.WhyCrashPointsMissed]
	Cut         bool   `json:"cut,omitempty"`          // the hunt had no time to finish the run
	IsShortcut  bool   `json:"is_shortcut,omitempty"`  // see [planner.shortcutRound]
}

// testID identifies the test and the schedule of a round.
func (r round) testID() string {
	data, _ := json.Marshal([]any{r.Test, r.Faults}) // both are also written to the log
	sum := sha256.Sum256(data)
	return fmt.Sprintf("%x", sum[:6])
}

// successfulWrites counts the successful writes of a run, because a store that only serves reads
// can show few bugs. If the workload has no operation that is known to write, all operations count.
func (a *attempt) successfulWrites() int {
	if a.observer.triedWrite.Load() {
		return a.observer.summary().Writes
	}
	return a.Stats.OK
}

func newRunObservation(a *attempt, instances []failure.Instance) *runObservation {
	o := &runObservation{
		Nodes:      a.round.Nodes,
		Workloads:  a.round.workloads(),
		Operations: a.successfulWrites(),
		Checks:     a.decidedChecks(),
	}
	if a.round.Purpose == forComparison {
		o.Test, o.Cluster, o.IsShortcut = a.round.testID(), a.clusterName, a.round.IsShortcut
		o.MissedPoint = repro.WhyCrashPointsMissed(a.Result)
		o.Cut = a.wasShortened() && !a.endedAtHang.Load() && !a.observer.memberChangeStuck.Load()
	}

	for _, in := range instances {
		o.addSighting(newObservedAnomaly(in))
	}
	if stuck := firstStuckChange(a.Result); stuck != nil {
		o.addSighting(newObservedAnomaly(stuck.asLivenessAnomaly()))
	}
	for _, m := range a.measurements {
		if oa := newObservedAnomaly(m.Instance); oa.Size > 0 {
			o.Sightings = append(o.Sightings, oa)
		} else if o.Test != "" { // for all runs, they would fill the state
			o.Checks = append(o.Checks, oa.Check)
		}
	}

	for _, f := range a.Faults {
		if f.Evidence.IsVerified() {
			o.Kinds = failure.Union(o.Kinds, []string{failure.FaultKind(f.Fault)})
		}
	}
	return o
}

func (o *runObservation) addSighting(a observedAnomaly) {
	for i, other := range o.Sightings {
		if other.resembles(a) && containsAll(a.Possible, other.Possible) && len(a.Causes) <= len(other.Causes) {
			if len(other.Causes) > 0 { // or else the anomaly needs no fault
				o.Sightings[i].Causes = failure.Union(other.Causes, a.Causes)
			}
			return
		}
	}
	o.Sightings = append(o.Sightings, a)
}

// decidedChecks returns the checks of a finished run that have come to a decision, even if other
// checks have not.
func (a *attempt) decidedChecks() (checks []string) {
	switch {
	case a.successfulWrites() == 0:
		return nil
	case a.endedAtHang.Load(): // its load is complete, so the checks that need no final reads count
	case a.wasShortened(), a.Trouble != "":
		return nil
	case a.Verdict != harness.Unknown || a.Thin:
		checks = []string{anyCheck}
	}

	workloads := a.round.workloads()
	for _, f := range a.Findings {
		if f.Verdict == harness.Unknown || f.Unchecked || f.Informational {
			continue
		}

		checks = append(checks, f.Checker)
		if f.Workload == "" {
			for _, workload := range workloads {
				checks = append(checks, qualifiedCheckerName(workload, f.Checker))
			}
		}
	}
	return checks
}

// violationCount returns how many violations like those of a sighting the run has had.
func (o runObservation) violationCount(like observedAnomaly) (size int) {
	for _, a := range o.Sightings {
		if a.resembles(like) {
			size = max(size, a.Size)
		}
	}
	return size
}

// symptoms returns the distinct symptoms of the run.
func (o runObservation) symptoms() (all []string) {
	for _, a := range o.Sightings {
		all = append(all, a.Symptom)
	}
	return failure.Union(all)
}

func (o runObservation) hasSymptom(matches func(symptom string) bool) bool {
	return slices.ContainsFunc(o.Sightings, func(a observedAnomaly) bool { return matches(a.Symptom) })
}
