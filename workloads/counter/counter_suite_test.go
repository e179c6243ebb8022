package counter_test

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

func TestCounter(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "counter")
}

// Ginkgo builds its specs before flags are parsed, so the timeout comes from the environment.
var limit = SpecTimeout(spec.Limit(os.LookupEnv))

var _ = ReportAfterSuite("runs", spec.Tell)

var _ = Describe("a counter", func() {
	// Replicas must still converge, and no read may show increments that nobody made.
	It("loses increments with last-write-wins, and the checkers detect it (control)",
		Label("partition", "fault", mark.Control), limit, func(ctx SpecContext) {
			res := spec.Play(ctx, os.LookupEnv, suite.Config{
				Suite:    "counter-lww",
				Workload: "counter-lww", Nemesis: "partition",
			})
			Expect(res.Verdict).To(Equal(harness.Invalid), spec.Where(res))
			for _, f := range res.Findings {
				switch f.Checker {
				case "counter":
					Expect(f.Counts).To(HaveKeyWithValue(checker.LostCount, BeNumerically(">", 0)), spec.Where(res))
					Expect(f.Counts).NotTo(HaveKey(checker.ImpossibleCount), spec.Where(res))
				case "lost-writes":
					Expect(f.Counts).To(HaveKeyWithValue(checker.LostWrite, BeNumerically(">", 0)), spec.Where(res))
				default:
					Expect(f.Verdict).To(Equal(harness.Valid), "%s: %s\n%s", f.Checker, f.Summary, spec.Where(res))
				}
			}
		})

	DescribeTable("keeps every acknowledged increment, and its replicas converge",
		func(ctx SpecContext, nemesis string) {
			res := spec.Play(ctx, os.LookupEnv, suite.Config{
				Suite:    spec.Suite("counter", nemesis),
				Workload: "counter", Nemesis: nemesis,
			})
			Expect(res.Verdict).To(Equal(harness.Valid), spec.Where(res))
		},
		Entry("under partitions", Label("partition", "fault"), limit, "partition"),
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
