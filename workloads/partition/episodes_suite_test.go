package partition_test

import (
	"os"
	"slices"

	. "github.com/onsi/ginkgo/v2"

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
	episodes    int            // so many of the likeliest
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

var _ = Describe("in an episode", simulated, func() {
	for _, repair := range repairSettings {
		// A simulated kill is a power loss, so the episodes with kills stand for both.
		possible := slices.DeleteFunc(slices.Clone(episode.All(reference.DefaultNodes)), func(e episode.Episode) bool {
			return engine.Test{Nemesis: e.Nemesis()}.MayHaveEffect(repair.lacks | harness.DropsUnsynced)
		})

		for _, e := range possible[:repair.episodes] {
			k := repair.config
			k.Suite, k.Flags = repair.name+"."+e.Name, "episode="+e.Name
			It(k.Suite+": "+repair.title+", "+e.Sentence, repair.subject, limit, func(ctx SpecContext) {
				spec.ExpectValid(spec.Run(ctx, os.LookupEnv, k))
			})
		}
	}
})
