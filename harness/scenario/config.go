package scenario

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/reference"
	"cartwheel/harness/suite"
	"cartwheel/nemesis"
)

// RandomLoadFlags shape the random operations and faults that a script replaces.
var RandomLoadFlags = []string{
	"concurrency", "rate", "writes", "keys", "unusual-keys", "schedule", "gaps", "overlap", "fault-time", "gap-time",
	"faults-until", "ops-until", "upgrade-from", "episode",
}

// Workloads are those whose checkers understand the plain values of a script.
var Workloads = []string{"register", "unique", "delete", "scan", ttlWorkload, reference.ScenarioWorkload}

// timeLimit is the default of Config.Time, which only limits a script.
const timeLimit = 5 * time.Minute

// NewJob returns the job for a script with these settings. It refuses those that a script would
// ignore.
func NewJob(k suite.Config) (launch.Job, error) {
	j, err := suite.JobOf(k)
	if err != nil {
		return j, err
	}

	var p engine.Problems
	for _, name := range RandomLoadFlags {
		o, _ := option.Lookup(name)
		p.Require(!o.IsSet(j.Test),
			"a scenario sends its own requests and injects its own faults: remove its setting for --%s", name)
	}
	p.Require(!j.Control, "a scenario must be valid: remove Control")
	p.Require(j.Workload == "" || slices.Contains(Workloads, j.Workload),
		"the workload %q cannot check a scenario: remove Workload, or choose among %s",
		j.Workload, strings.Join(Workloads, ", "))

	if j.Nemesis == nemesis.PowerKind && launch.Simulated(j.Cluster) {
		j.Nemesis = nemesis.KillKind // see [Cluster.kindOnCluster]
	}
	j.Nemesis, j.Time = cmp.Or(j.Nemesis, engine.NoNemesis), cmp.Or(j.Time, timeLimit)
	return j, p.Err()
}
