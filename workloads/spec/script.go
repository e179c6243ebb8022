package spec

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/onsi/ginkgo/v2"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
	"cartwheel/internal/scenario"
	"cartwheel/internal/target/reference"
)

// RunScript is [Play] for a run that a script drives; see package scenario.
func RunScript(
	ctx ginkgo.SpecContext, lookup func(string) (string, bool), k suite.Config, script runner.Script,
) harness.Result {
	ginkgo.GinkgoHelper()
	k, lookup, err := withScriptDefaults(lookup, k)
	failOnInvalidSettings(err)
	Needs("Docker or the simulation", Current(lookup).Cluster != suite.WorldKubernetes)

	prepared, hooks, run := prepare(ctx, lookup, k)
	prepared.Seed, prepared.Time, prepared.Rate = cmp.Or(k.Seed, prepared.Seed), k.Time, k.Rate
	if prepared, err = scenario.Configure(prepared); err != nil {
		ginkgo.Fail(err.Error())
	}

	hooks.Script = script
	return runAndPrint(ctx, prepared, hooks, run)
}

// ConfigureScript applies the environment to the settings of a script that runs without Ginkgo.
// random is the default of SEED. variables repeat the run, if they precede its command.
func ConfigureScript(
	lookup func(string) (string, bool), random int64, k suite.Config,
) (_ suite.Config, variables string, err error) {
	k, lookup, err = withScriptDefaults(lookup, k)
	s, settingsErr := Read(lookup, random, "")
	q, quorumsErr := readQuorums(lookup)
	if err := errors.Join(err, settingsErr, quorumsErr); err != nil {
		return k, "", err
	}

	k, needs := q.applyTo(k)
	if needs != "" {
		return k, "", fmt.Errorf("the scenario needs %s", needs)
	}

	k.Cluster, k.Seed, k.Results = s.Cluster, cmp.Or(k.Seed, s.seedFor(k.Suite)), cmp.Or(k.Results, s.Results)
	k, err = scenario.Configure(k)
	return k, repeatVariables(lookup, s), err
}

// withScriptDefaults returns the settings of a script, and an environment with the cluster that they
// imply. It refuses variables that the script would ignore. Our own suites are exempt, because their
// variables are also meant for other specs.
func withScriptDefaults(
	lookup func(string) (string, bool), k suite.Config,
) (suite.Config, func(string) (string, bool), error) {
	get := func(name string) string {
		value, _ := lookup(name)
		return value
	}

	k.Suite = cmp.Or(k.Suite, "scenario")
	cluster := cmp.Or(get("CLUSTER"), k.Cluster)
	if isReferenceStore(k) {
		k.Workload = cmp.Or(k.Workload, reference.ScenarioWorkload)
	} else {
		cluster = cmp.Or(cluster, "docker")
	}

	var p engine.Problems
	p.Require(k.Cluster == "" || k.Cluster == cluster, "CLUSTER=%s, but the scenario asks for %s", cluster, k.Cluster)
	if _, own := findModule(); !own {
		k.Results = cmp.Or(k.Results, get("RESULTS"))
		p.Require(cluster != suite.WorldKubernetes, "CLUSTER=%s: scenarios do not run on Kubernetes", cluster)
		p.Require(get("TIME") == "", "TIME: a scenario lasts as long as its steps")
		p.Require(isReferenceStore(k) || !suite.Simulated(cluster),
			"CLUSTER=%s: only the reference store can be simulated", cluster)
		p.Require(isReferenceStore(k) || get("N")+get("R")+get("W") == "",
			"N, R and W are for the reference store: put your store's own settings into the field Settings")
	}

	return k, func(name string) (string, bool) {
		if name == "CLUSTER" {
			return cluster, true
		}
		return lookup(name)
	}, p.Err()
}
