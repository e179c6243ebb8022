package session_test

//cartwheel:test slow

import (
	"os"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
)

func TestSession(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "session")
}

// Ginkgo builds its specs before flags are parsed, so the timeout comes from the environment.
var limit = SpecTimeout(spec.RunTimeLimit(os.LookupEnv))

var _ = ReportAfterSuite("runs", spec.PrintSummary)

var _ = Describe("a session", func() {
	DescribeTable("has read-your-writes and monotonic reads",
		func(ctx SpecContext, workload, nemesis string) {
			// Shorter runs often have only one fault, and then no read may meet a replica that
			// is behind its session.
			res := spec.Run(ctx, os.LookupEnv, suite.Config{
				Suite:    spec.RunName(workload, nemesis),
				Workload: workload, Nemesis: nemesis, Time: 30 * time.Second,
			})
			spec.ExpectValid(res)
		},
		Entry("under pauses", Label("pause", "fault"), limit, "session", "pause"),
		Entry("with sampled read repair, under packet loss, delay and reordering",
			Label("packet", "fault"), limit, "session-spared", "packet"),
	)
})
