package scenario

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/reference"
	"cartwheel/harness/suite"
	"cartwheel/nemesis"
)

// RandomLoadFlags shape the random operations and faults that a script replaces.
var RandomLoadFlags = []string{
	"concurrency", "rate", "writes", "keys", "unusual-keys", "schedule", "gaps", "overlap", "fault-time", "gap-time",
	"faults-until", "ops-until", "upgrade-from",
}

// Workloads are those whose checkers understand the plain values of a script.
var Workloads = []string{"register", "unique", "delete", "scan", ttlWorkload, reference.ScenarioWorkload}

// timeLimit is the default of Config.Time, which only limits a script.
const timeLimit = 5 * time.Minute

// Configure returns the settings with the defaults for a script. It refuses those that a script
// would ignore.
func Configure(k suite.Config) (suite.Config, error) {
	var t engine.Test
	if err := option.CopyConfigToTest(&t, &k); err != nil {
		return k, err
	}

	var p engine.Problems
	for _, name := range RandomLoadFlags {
		o, _ := option.Lookup(name)
		p.Require(o.FieldInTest(&t).IsZero(),
			"a scenario sends its own requests and injects its own faults: remove %s (--%s)", o.TestField, name)
	}
	p.Require(!k.Control, "a scenario must be valid: remove Control")
	p.Require(k.Workload == "" || slices.Contains(Workloads, k.Workload),
		"the workload %q cannot check a scenario: remove Workload, or choose among %s",
		k.Workload, strings.Join(Workloads, ", "))

	if k.Nemesis == nemesis.PowerKind && suite.Simulated(k.Cluster) {
		k.Nemesis = nemesis.KillKind // see [Cluster.kindOnCluster]
	}
	k.Nemesis, k.Time = cmp.Or(k.Nemesis, engine.NoNemesis), cmp.Or(k.Time, timeLimit)
	return k, p.Err()
}
