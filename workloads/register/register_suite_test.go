package register_test

//cartwheel:test slow

import (
	"os"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
)

func TestRegister(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "register")
}

// Ginkgo builds its specs before flags are parsed, so the timeout comes from the environment.
var limit = SpecTimeout(spec.RunTimeLimit(os.LookupEnv))

var _ = ReportAfterSuite("runs", spec.PrintSummary)

var _ = Describe("a single-writer register", func() {
	DescribeTable("is linearizable with strict quorums and blocking read repair",
		func(ctx SpecContext, nemesis string) {
			res := spec.Run(ctx, os.LookupEnv, suite.Config{
				Suite:    spec.RunName("register", nemesis),
				Workload: "register", Nemesis: nemesis,
			})
			spec.ExpectValid(res)
		},
		Entry("under pauses", Label("pause", "fault"), limit, "pause"),
		Entry("under kills and restarts", Label("kill", "fault"), limit, "kill"),
		Entry("under packet loss, delay and reordering", Label("packet", "fault"), limit, "packet"),
		Entry("under clock skew", Label("clock", "fault"), limit, "clock"),
		Entry("while disks are slow, full or failing", Label("disk", "fault"), limit, "disk"),
		Entry("while a node leaves and others can send but not receive",
			Label("membership", "fault"), limit, "membership=amid-leave,partition=deaf"),
		Entry("under all faults at once", Label("chaos", "fault"), limit, "all"),
	)

	It("is linearizable with R = 1 and W = N under membership changes",
		Label("membership", "fault"), limit, func(ctx SpecContext) {
			res := spec.Run(ctx, os.LookupEnv, suite.Config{
				Suite:    "register-one",
				Workload: "register-one", Nemesis: "membership",
			})
			spec.ExpectValid(res)
		})
})
