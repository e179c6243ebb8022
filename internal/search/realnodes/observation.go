package realnodes

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/repro"
)

// A sighting is an anomaly of one run. Builds are compared by its symptom and its workload.
type sighting struct {
	Symptom  string   `json:"symptom"`
	Workload string   `json:"workload,omitempty"`
	Check    string   `json:"check,omitempty"`    // that has found it, see [checkName]
	Possible []string `json:"possible,omitempty"` // see [failure.Instance]
	Causes   []string `json:"causes,omitempty"`   // the kinds of fault that its examples point to
	Size     int      `json:"size"`               // the number of violations, or the size of a degradation
}

// anyCheck stands for the check of a failure that no particular checker of a replay can find.
const anyCheck = ""

func newSighting(in failure.Instance) sighting {
	s := sighting{Symptom: in.String(), Workload: in.Scope(), Possible: in.Possible, Size: in.Size}
	switch {
	case s.isDegradation():
		s.Check = checkName(in.Workload, s.Symptom)
	case in.Scope() != failure.EarlierKeys:
		s.Check = checkName(in.Workload, in.Checker)
	}

	if cause := in.Cause(""); cause != "" && !s.isDegradation() {
		s.Causes = []string{cause}
	}
	return s
}

func (s sighting) anomalyKind() string { return failure.AnomalyKind(s.Symptom) }

func (s sighting) isDegradation() bool { return failure.IsDegradation(s.Symptom) }

// isUsualInCorrectStores reports whether the sighting is a degradation that is of interest only as
// a regression. Faults cause errors, and no store must accept every key.
func (s sighting) isUsualInCorrectStores() bool {
	return s.anomalyKind() == failure.RefusedKeys || s.isDegradation() && len(s.Possible) > 0
}

func (s sighting) scale() scale {
	if s.anomalyKind() == failure.FrequentErrors {
		return errorScale
	}
	return violationScale
}

func (s sighting) comparableSize() int { return s.scale().comparableTo(s.Size) }

// resembles reports whether a sighting shows the failure of another. Replays lack the keys of
// earlier runs, so any of their workloads stands in for those. Errors are counted for each kind of
// fault.
func (s sighting) resembles(other sighting) bool {
	return s.Symptom == other.Symptom &&
		(s.Workload == other.Workload || other.Workload == failure.EarlierKeys) &&
		(s.scale() != errorScale || slices.Equal(s.Possible, other.Possible))
}

// checkName names a checker in the same way whether its workload runs alone or in a mix.
func checkName(workload, checker string) string {
	return strings.TrimSpace(workload + " " + strings.TrimPrefix(checker, workload+" "))
}

// An observation is what one run says about the failures of its build.
type observation struct {
	Test      string     `json:"test,omitempty"`  // of a replay, see [round.testID]
	Nodes     int        `json:"nodes,omitempty"` // 0 for the default size
	Workloads []string   `json:"workloads,omitempty"`
	Sightings []sighting `json:"sightings,omitempty"`
	// The checks that have come to a decision, and the kinds of fault that were verified.
	Checks     []string `json:"checks,omitempty"`
	Kinds      []string `json:"kinds,omitempty"`
	Operations int      `json:"operations"` // see [attempt.progress]

	// Only replays have the fields below.
	Cluster     string `json:"cluster,omitempty"`      // empty for nodes that the hunt cannot replace
	MissedPoint string `json:"missed_point,omitempty"` // see [repro.MissedPoints]
	Cut         bool   `json:"cut,omitempty"`          // the hunt had no time to finish the run
}

// testID identifies the test and the schedule of a round.
func (r round) testID() string {
	data, _ := json.Marshal([]any{r.Test, r.Faults}) // both are also written to the log
	sum := sha256.Sum256(data)
	return fmt.Sprintf("%x", sum[:6])
}

// progress counts the successful writes of a run, because a store that only serves reads can show
// few bugs. If the workload has no operation that is known to write, all operations count.
func (a *attempt) progress() int {
	if a.seen.triedWrite.Load() {
		return a.seen.record().Writes
	}
	return a.Stats.OK
}

func observe(a *attempt, instances []failure.Instance) *observation {
	o := &observation{
		Nodes: a.round.Nodes, Workloads: a.round.workloads(), Operations: a.progress(), Checks: a.decidedChecks(),
	}
	if a.round.Purpose == forComparison {
		o.Test, o.Cluster = a.round.testID(), a.clusterName
		o.MissedPoint = repro.MissedPoints(a.Result)
		o.Cut = a.interrupted && !a.endedAtHang.Load() && !a.seen.stuck.Load()
	}

	for _, in := range instances {
		o.addSighting(newSighting(in))
	}
	if stuck := stuckIn(a.Result); stuck != nil {
		o.addSighting(newSighting(stuck.instance()))
	}
	for _, m := range a.measurements {
		if s := newSighting(m.Instance); s.Size > 0 {
			o.Sightings = append(o.Sightings, s)
		} else if o.Test != "" { // for all runs, they would fill the state
			o.Checks = append(o.Checks, s.Check)
		}
	}

	for _, f := range a.Faults {
		if f.Evidence.Proven() {
			o.Kinds = failure.Union(o.Kinds, []string{failure.Kind(f.Fault)})
		}
	}
	return o
}

func (o *observation) addSighting(s sighting) {
	for i, other := range o.Sightings {
		if other.resembles(s) && containsAll(s.Possible, other.Possible) && len(s.Causes) <= len(other.Causes) {
			if len(other.Causes) > 0 { // or else the anomaly needs no fault
				o.Sightings[i].Causes = failure.Union(other.Causes, s.Causes)
			}
			return
		}
	}
	o.Sightings = append(o.Sightings, s)
}

// decidedChecks returns the checks of a finished run that have come to a decision, even if other
// checks have not.
func (a *attempt) decidedChecks() (checks []string) {
	switch {
	case a.progress() == 0:
		return nil
	case a.endedAtHang.Load(): // its load is complete, so the checks that need no final reads count
	case a.interrupted, a.Trouble != "":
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
		if prefix, _, _ := strings.Cut(f.Checker, " "); prefix == f.Checker || !slices.Contains(workloads, prefix) {
			for _, workload := range workloads {
				checks = append(checks, checkName(workload, f.Checker))
			}
		}
	}
	return checks
}

// size returns how many violations like those of a sighting the run has had.
func (o observation) size(like sighting) (size int) {
	for _, s := range o.Sightings {
		if s.resembles(like) {
			size = max(size, s.Size)
		}
	}
	return size
}

func (o observation) hasSymptom(matches func(symptom string) bool) bool {
	return slices.ContainsFunc(o.Sightings, func(s sighting) bool { return matches(s.Symptom) })
}
