package partition_test

import (
	"os"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/reference"
	"cartwheel/harness/suite"
	"cartwheel/nemesis/episode"
	"cartwheel/workloads/spec"
)

// A repairSetting says how the store repairs its replicas in some episodes.
type repairSetting struct {
	name, title string
	subject     Labels
	config      suite.Config
	episodes    int            // so many of the [episodeNames] that it can repair
	lacks       harness.Effect // it cannot undo faults with these effects
}

// Each way of repair would hide a bug in the others. Only anti-entropy can refill a disk.
var repairSettings = []repairSetting{
	{"all", "with all repair", recovery, suite.Config{Workload: reference.ScenarioWorkload}, 11, 0},
	{"hints", "with only hints", handoff, suite.Config{
		Workload: reference.ScenarioWorkload, NoAntiEntropy: true, Repair: "none",
	}, 6, harness.ImpairsDisk},
	{"reads", "with only read repair", readRepair, suite.Config{
		Workload: reference.ReadRepairWorkload,
	}, 5, harness.ImpairsDisk},
	{"trees", "with only anti-entropy", antiEntropy, suite.Config{
		Workload: reference.ScenarioWorkload, HintBytes: noHints, Repair: "none",
	}, 8, 0},
}

// episodeNames are part of the names of the specs, so they do not follow the order of a hunt. A
// simulated kill is a power loss, so the episodes with restarts stand for both.
var episodeNames = []string{
	"partition.returns", "partition.restart-side.quiet", "write-errors-all", "kill.clock-behind", "pause",
	"partition.moves", "partition.wipe-side", "kill.restart-rest.quiet", "isolate.write-errors-side.quiet",
	"isolate.rollback-side", "partition.full-side",
}

var _ = Describe("in an episode", simulated, func() {
	for _, repair := range repairSettings {
		var possible []episode.Episode
		for _, name := range episodeNames {
			e, err := episode.Find(name)
			Expect(err).NotTo(HaveOccurred())
			if !(engine.Test{Nemesis: e.Nemesis()}).MayHaveEffect(repair.lacks) {
				possible = append(possible, e)
			}
		}

		for _, e := range possible[:repair.episodes] {
			k := repair.config
			k.Suite, k.Flags = repair.name+"."+e.Name, "episode="+e.Name
			It(k.Suite+": "+repair.title+", "+e.Sentence, repair.subject, limit, func(ctx SpecContext) {
				spec.ExpectValid(spec.Run(ctx, os.LookupEnv, k))
			})
		}
	}
})
