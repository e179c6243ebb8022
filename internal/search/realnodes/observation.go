package realnodes

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/search/failure"
)

// A sighting is an anomaly of one run. Builds are compared by its symptom and its workload.
type sighting struct {
	Symptom  string   `json:"symptom"`
	Workload string   `json:"workload,omitempty"`
	Check    string   `json:"check,omitempty"`    // that has found it, see [checkName]
	Possible []string `json:"possible,omitempty"` // see [failure.Instance]
	Size     int      `json:"size"`               // the number of violations
}

// anyCheck stands for the check of a failure that no particular checker of a replay can find.
const anyCheck = ""

func sightingOf(in failure.Instance) sighting {
	check := checkName(in.Workload, in.Checker)
	if in.Scope() == failure.EarlierKeys {
		check = anyCheck
	}
	return sighting{in.String(), in.Scope(), check, in.Possible, in.Size}
}

// resembles reports whether a sighting shows the failure of another. Replays run on new clusters,
// so any of their workloads stands in for the keys of earlier runs.
func (s sighting) resembles(other sighting) bool {
	return s.Symptom == other.Symptom &&
		(s.Workload == other.Workload || other.Workload == failure.EarlierKeys)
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
		Nodes: a.round.Nodes, Workloads: a.round.workloads(), Operations: a.progress(),
	}
	if a.round.Purpose == forComparison {
		o.Test = a.round.testID()
	}
	if stuck := stuckIn(a.Result); stuck != nil {
		instances = append(slices.Clip(instances), stuck.instance())
	}
	for _, in := range instances {
		s := sightingOf(in)
		if !slices.ContainsFunc(o.Sightings, func(other sighting) bool {
			return other.resembles(s) && containsAll(s.Possible, other.Possible)
		}) {
			o.Sightings = append(o.Sightings, s)
		}
	}
	for _, f := range a.Faults {
		if f.Evidence.Proven() {
			o.Kinds = failure.Union(o.Kinds, []string{failure.Kind(f.Fault)})
		}
	}
	switch {
	case o.Operations == 0:
		return o
	case a.endedAtHang.Load(): // its load is complete, so the checks that need no final reads count
	case a.interrupted, a.Trouble != "", a.Verdict == harness.Unknown && !a.Thin:
		return o
	default:
		o.Checks = []string{anyCheck}
	}
	for _, f := range a.Findings {
		if f.Verdict == harness.Unknown || f.Unchecked || f.Informational {
			continue
		}
		o.Checks = append(o.Checks, f.Checker)
		if prefix, _, _ := strings.Cut(f.Checker, " "); prefix == f.Checker ||
			!slices.Contains(a.round.workloads(), prefix) {
			for _, workload := range a.round.workloads() {
				o.Checks = append(o.Checks, checkName(workload, f.Checker))
			}
		}
	}
	return o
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
