package counter_test

//cartwheel:test slow

import (
	"os"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
)

func TestCounter(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "counter")
}

// Ginkgo builds its specs before flags are parsed, so the timeout comes from the environment.
var limit = SpecTimeout(spec.RunTimeLimit(os.LookupEnv))

var _ = ReportAfterSuite("runs", spec.PrintSummary)

var _ = Describe("a counter", func() {
	DescribeTable("keeps every acknowledged increment, and its replicas converge",
		func(ctx SpecContext, nemesis string) {
			res := spec.Run(ctx, os.LookupEnv, suite.Config{
				Suite:    spec.RunName("counter", nemesis),
				Workload: "counter", Nemesis: nemesis,
			})
			spec.ExpectValid(res)
		},
		Entry("under pauses", Label("pause", "fault"), limit, "pause"),
		Entry("under kills and restarts", Label("kill", "fault"), limit, "kill"),
		Entry("under packet loss, delay and reordering", Label("packet", "fault"), limit, "packet"),
		Entry("under clock skew", Label("clock", "fault"), limit, "clock"),
		Entry("while disks are slow, full or failing", Label("disk", "fault"), limit, "disk"),
		Entry("under partitions, pauses and kills", Label("soak", "fault"), limit, "partition,pause,kill"),
		Entry("under partitions, while all nodes are killed repeatedly",
			Label("soak", "fault"), limit, "kill=all,partition"),
		Entry("under all faults at once", Label("chaos", "fault"), limit, "all"),
	)
})
