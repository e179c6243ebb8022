package spec

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/onsi/ginkgo/v2"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference"
	"cartwheel/harness/runner"
	"cartwheel/harness/scenario"
	"cartwheel/harness/suite"
)

// RunScript is [Run] for a run that a script drives; see package scenario.
func RunScript(
	ctx ginkgo.SpecContext, lookup func(string) (string, bool), k suite.Config, script runner.Script,
) harness.Result {
	ginkgo.GinkgoHelper()
	k, s, err := scriptSettings(lookup, ginkgo.GinkgoRandomSeed(), ginkgo.GinkgoLabelFilter(), countEntries("seed"), k)
	failOnInvalidSettings(err)
	Needs("Docker or the simulation", s.Cluster != launch.KubernetesCluster)

	prepared, env, run := prepare(ctx, lookup, s, k)
	prepared.Seed, prepared.Time, prepared.Rate = cmp.Or(k.Seed, prepared.Seed), k.Time, k.Rate
	j, err := scenario.NewJob(prepared)
	if err != nil {
		ginkgo.Fail(err.Error())
	}
	if _, own := findModule(); !own {
		defer awaitNextGinkgoSeed()
	}

	j.Repeat, j.Title, j.Script = env.Repeat, env.Title, script
	return runAndPrint(ctx, j, run)
}

// awaitNextGinkgoSeed returns once "ginkgo --repeat" would choose another seed. Its seed is the
// current time in seconds, and a simulation may take less than one.
func awaitNextGinkgoSeed() {
	if now := time.Now(); now.Unix() == ginkgo.GinkgoRandomSeed() {
		time.Sleep(time.Until(now.Truncate(time.Second).Add(time.Second)))
	}
}

func countEntries(name string) (count int) {
	for _, e := range ginkgo.CurrentSpecReport().ReportEntries {
		if e.Name == name {
			count++
		}
	}
	return count
}

// ConfigureScript applies the environment to the settings of a script that runs without Ginkgo.
// The default of SEED derives from random. variables repeat the run, if they precede its command.
func ConfigureScript(
	lookup func(string) (string, bool), random int64, k suite.Config,
) (j launch.Job, variables string, err error) {
	k, s, err := scriptSettings(lookup, random, "", 1, k)
	q, quorumsErr := readQuorums(lookup)
	if err := errors.Join(err, quorumsErr); err != nil {
		return j, "", err
	}

	k, needs := q.applyTo(k)
	if needs != "" {
		return j, "", fmt.Errorf("the scenario needs %s", needs)
	}

	k.Cluster, k.Seed, k.Results = s.Cluster, cmp.Or(k.Seed, s.seedFor(k.Suite)), cmp.Or(k.Results, s.Results)
	j, err = scenario.NewJob(k)
	return j, repeatVariables(lookup, s), err
}

// scriptSettings is [Read] for a script, and also returns k with a script's defaults. Without SEED,
// each repetition of a spec has another seed.
//
// In a user's module, labels only choose specs, and variables that the script would ignore are
// refused. Our own suites are exempt, because their labels and variables are also meant for other
// specs.
func scriptSettings(
	lookup func(string) (string, bool), random int64, labels string, repetition int, k suite.Config,
) (suite.Config, Settings, error) {
	get := func(name string) string {
		value, _ := lookup(name)
		return value
	}

	k.Suite = cmp.Or(k.Suite, "scenario")
	cluster := cmp.Or(get("CLUSTER"), k.Cluster)
	if cluster == "sim" && launch.Simulated(k.Cluster) { // a scenario may choose the kind of simulation
		cluster = k.Cluster
	}
	if isReferenceStore(k) {
		k.Workload = cmp.Or(k.Workload, reference.ScenarioWorkload)
	} else {
		cluster = cmp.Or(cluster, "docker")
	}

	var p engine.Problems
	p.Require(k.Cluster == "" || k.Cluster == cluster, "CLUSTER=%s, but the scenario asks for %s", cluster, k.Cluster)
	_, own := findModule()
	if !own {
		k.Results, labels = cmp.Or(k.Results, get("RESULTS")), ""
		p.Require(cluster != launch.KubernetesCluster, "CLUSTER=%s: scenarios do not run on Kubernetes", cluster)
		p.Require(get("TIME") == "", "TIME: a scenario lasts as long as its steps")
		p.Require(isReferenceStore(k) || !launch.Simulated(cluster),
			"CLUSTER=%s: only the reference store can be simulated", cluster)
		p.Require(isReferenceStore(k) || get("N")+get("R")+get("W") == "",
			"N, R and W are for the reference store: put your store's own settings into the field Settings")
	}

	s, err := Read(func(name string) (string, bool) {
		if name == "CLUSTER" {
			return cluster, true
		}
		return lookup(name)
	}, random, labels)

	if get("SEED") == "" && (!own || repetition > 0) {
		s.Seed = 1 + uint64(runner.RandomStream(uint64(random), fmt.Sprint("repetition ", repetition)).Uint32())
	}
	if !own { // so that the seed of the run is the value for SEED
		k.Seed = cmp.Or(k.Seed, s.Seed)
	}
	return k, s, errors.Join(p.Err(), err)
}
