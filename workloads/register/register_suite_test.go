package register_test

import (
	"os"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
	"cartwheel/workloads/spec/mark"
)

func TestRegister(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "register")
}

// Ginkgo builds its specs before flags are parsed, so the timeout comes from the environment.
var limit = SpecTimeout(spec.Limit(os.LookupEnv))

var _ = ReportAfterSuite("runs", spec.Tell)

var _ = Describe("a single-writer register", func() {
	// R = W = 1 allows stale reads. No checker but that of linearizability may fail.
	It("is not linearizable with R = W = 1, and the checkers detect it (control)",
		Label("partition", "fault", mark.Control), limit, func(ctx SpecContext) {
			res := spec.Find(ctx, os.LookupEnv, suite.Config{
				Suite:    "register-weak",
				Workload: "register-weak", Nemesis: "partition",
			}, checker.NotLinearizable)
			Expect(res.Verdict).To(Equal(harness.Invalid), spec.Where(res))
			for _, f := range res.Findings {
				if f.Checker == "linearizable" {
					Expect(f.Counts).To(HaveKeyWithValue(checker.NotLinearizable, BeNumerically(">", 0)),
						spec.Where(res))
					continue
				}
				if f.Checker == "recency" {
					Expect(f.Figures).To(HaveKeyWithValue("measured/"+checker.Stale, BeNumerically(">", 0)),
						spec.Where(res))
				}
				Expect(f.Verdict).To(Equal(harness.Valid), "%s: %s\n%s", f.Checker, f.Summary, spec.Where(res))
			}
		})

	DescribeTable("is linearizable with strict quorums and blocking read repair",
		func(ctx SpecContext, nemesis string) {
			res := spec.Play(ctx, os.LookupEnv, suite.Config{
				Suite:    spec.Suite("register", nemesis),
				Workload: "register", Nemesis: nemesis,
			})
			Expect(res.Verdict).To(Equal(harness.Valid), spec.Where(res))
		},
		Entry("under partitions", Label("partition", "fault"), limit, "partition"),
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
			res := spec.Play(ctx, os.LookupEnv, suite.Config{
				Suite:    "register-one",
				Workload: "register-one", Nemesis: "membership",
			})
			Expect(res.Verdict).To(Equal(harness.Valid), spec.Where(res))
		})
})
