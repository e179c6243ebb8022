package session_test

import (
	"os"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
	"cartwheel/workloads/spec/mark"
)

func TestSession(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "session")
}

// Ginkgo builds its specs before flags are parsed, so the timeout comes from the environment.
var limit = SpecTimeout(spec.Limit(os.LookupEnv))

var _ = ReportAfterSuite("runs", spec.Tell)

var _ = Describe("a session", func() {
	// No checker but that of the session guarantees may fail.
	It("goes back in time if reads carry no context, and the checkers detect it (control)",
		Label("partition", "fault", mark.Control), limit, func(ctx SpecContext) {
			res := spec.Find(ctx, os.LookupEnv, suite.Config{
				Suite:    "session-weak",
				Workload: "session-weak", Nemesis: "partition",
			}, checker.OwnWriteUnread, checker.ReadWentBack)
			Expect(res.Verdict).To(Equal(harness.Invalid), spec.Where(res))
			for _, f := range res.Findings {
				if f.Checker == "sessions" {
					Expect(f.Counts).To(HaveKeyWithValue(checker.OwnWriteUnread, BeNumerically(">", 0)),
						spec.Where(res))
					Expect(f.Counts).To(HaveKeyWithValue(checker.ReadWentBack, BeNumerically(">", 0)), spec.Where(res))
					continue
				}
				Expect(f.Verdict).To(Equal(harness.Valid), "%s: %s\n%s", f.Checker, f.Summary, spec.Where(res))
			}
		})

	DescribeTable("has read-your-writes and monotonic reads",
		func(ctx SpecContext, workload, nemesis string) {
			// Shorter runs often have only one partition, and then no read may meet a replica that
			// is behind its session.
			res := spec.Play(ctx, os.LookupEnv, suite.Config{
				Suite:    spec.Suite(workload, nemesis),
				Workload: workload, Nemesis: nemesis, Time: 30 * time.Second,
			})
			Expect(res.Verdict).To(Equal(harness.Valid), spec.Where(res))
		},
		Entry("under partitions", Label("partition", "fault"), limit, "session", "partition"),
		Entry("under pauses", Label("pause", "fault"), limit, "session", "pause"),
		Entry("with sampled read repair, under packet loss, delay and reordering",
			Label("packet", "fault"), limit, "session-spared", "packet"),
	)

	DescribeTable("stays consistent under partitions",
		func(ctx SpecContext, workload string) {
			res := spec.Play(ctx, os.LookupEnv, suite.Config{
				Suite: workload, Workload: workload,
				Nemesis: "partition",
			})
			Expect(res.Verdict).To(Equal(harness.Valid), spec.Where(res))
		},
		Entry("when puts carry the context of another key", Label("partition", "fault"), limit, "session-mixed"),
		Entry("when indeterminate puts are retried", Label("partition", "fault"), limit, "session-repeated"),
	)
})
