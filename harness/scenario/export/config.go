package export

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/scenario"
	"cartwheel/harness/suite"
	"cartwheel/harness/verdict/failure"
)

// config returns the settings for a draft: those of the stored test about the store, without its
// random load. Paths are relative to the working directory.
func (d draft) config(t engine.Test, symptom string) suite.Config {
	t = t.WithRelativePaths(t.Dir)
	t.Workload, t.Overlay = "", ""

	var faults []harness.Fault
	for _, s := range d.steps {
		if s.fault != nil {
			faults = append(faults, *s.fault)
		}
		if slices.ContainsFunc(s.requests, func(r request) bool { return r.ttl > 0 }) {
			t.Workload = "ttl"
		}
	}

	t.Name = failure.FileName(failure.Name(symptom, failure.FaultKinds(faults)))
	ofThatRun := []string{"nemesis", "time", "seed", "cluster", "capture"}
	k := suite.ConfigOf(t, append(ofThatRun, scenario.RandomLoadFlags...)...)
	if length := d.roundLength(); length > longRoundsTime { // the default limit may be too short
		k.Time = (2 * length).Round(time.Minute)
	}
	return k
}
