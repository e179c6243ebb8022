package repro

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/search/shrink"
	"cartwheel/harness/verdict/failure"
	"cartwheel/nemesis/schedule"
	"cartwheel/workloads/together"
)

// loadMin is the minimum duration to which [Run.withLoadShortenedFor] shortens a load.
const loadMin = 10 * time.Second

// A Run is a test with its faults.
type Run struct {
	Test   engine.Test     `json:"test"`
	Faults []harness.Fault `json:"faults"`
}

// Equal reports whether two runs have the same test and the same faults.
func (r Run) Equal(other Run) bool {
	return reflect.DeepEqual(r.Test, other.Test) &&
		(len(r.Faults)+len(other.Faults) == 0 || reflect.DeepEqual(r.Faults, other.Faults))
}

// IsIrreducible reports whether the run has neither a fault nor a workload to remove.
func (r Run) IsIrreducible() bool { return len(r.Faults) == 0 && len(r.workloads()) == 1 }

// WithOnlyKinds returns a copy of the run that keeps only the faults of the given kinds.
func (r Run) WithOnlyKinds(kinds []string) Run {
	r.Faults = slices.DeleteFunc(slices.Clone(r.Faults), func(f harness.Fault) bool {
		return !slices.Contains(kinds, failure.FaultKind(f))
	})
	return r
}

// CanRepeatFaults reports whether the run's faults can be injected a second time on the same nodes.
// That requires that no fault changes the cluster permanently.
func (r Run) CanRepeatFaults() bool {
	return !slices.ContainsFunc(r.Faults, func(f harness.Fault) bool {
		return f.Upgrade || f.Does(harness.ChangesMembers|harness.ImpairsDisk)
	})
}

// withDoubleLength returns a run of twice the length, with its faults twice if they are repeatable.
func (r Run) withDoubleLength() Run {
	again := slices.Clone(r.Faults)
	for i := range again {
		again[i].Start += r.Test.Time
		again[i].Stop += r.Test.Time
	}
	if r.CanRepeatFaults() {
		r.Faults = schedule.Merge(r.Faults, again)
	}
	r.Test.Time *= 2
	r.Test.FaultsUntil *= 2
	r.Test.OpsUntil *= 2
	return r
}

// workloads returns the workloads that run at once.
func (r Run) workloads() []string {
	if strings.ContainsAny(r.Test.Workload, "/ ") { // a command
		return []string{r.Test.Workload}
	}
	return strings.Split(r.Test.Workload, together.Separator)
}

// withWorkloads returns the run with only some of its workloads. An empty list keeps all of them.
func (r Run) withWorkloads(workloads []string) Run {
	if name := strings.Join(workloads, together.Separator); name != "" {
		r.Test.Name = strings.Replace(r.Test.Name, r.Test.Workload, name, 1)
		r.Test.Workload = name
	}
	return r
}

// withLoadShortenedFor shortens the run's load. ended is the result of a replay that stopped at the
// failure. The new load lasts twice as long as the load of that replay, at least loadMin, and long
// enough for the faults that have begun to end. Later faults are removed. The run never gets
// longer.
func (r Run) withLoadShortenedFor(ended harness.Result) Run {
	i := slices.IndexFunc(ended.Phases, func(p harness.PhaseRecord) bool { return p.Phase == harness.Load })
	if i < 0 {
		return r
	}
	end := max(loadMin, 2*ended.Phases[i].End.Round(time.Second))
	r.Faults = slices.DeleteFunc(slices.Clone(r.Faults), func(f harness.Fault) bool { return f.Start >= end })
	for _, f := range r.Faults {
		end = max(end, f.Stop+gapUsual)
	}
	r.Test.Time = min(r.Test.Time, end)
	return r
}

// ToShrinkCase returns the run as package shrink takes it. The result has a single placeholder
// client, so that the search does not try to remove clients.
func (r Run) ToShrinkCase(p harness.Plan) shrink.Case {
	return shrink.Case{Seed: p.Seed, Nodes: p.Nodes, Threads: p.Nodes[:1], Time: r.Test.Time, Schedule: r.Faults}
}
