package tombstone_test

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

func TestTombstone(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "tombstone")
}

// Ginkgo builds its specs before flags are parsed, so the timeout comes from the environment.
var limit = SpecTimeout(spec.RunTimeLimit(os.LookupEnv))

var _ = ReportAfterSuite("runs", spec.PrintSummary)

// A run has to collect a tombstone and then write its key again. Collection needs all nodes, so
// under partitions it takes about 20 seconds, and a run of one minute often misses the event.
var _ = DescribeTable(
	"tombstone collection neither resurrects deleted carts nor loses new writes",
	func(ctx SpecContext, nemesis string, length time.Duration) {
		res := spec.Run(ctx, os.LookupEnv, suite.Config{
			Suite:    spec.RunName("cart-deleted", nemesis),
			Workload: "cart-deleted", Nemesis: nemesis, Time: length,
		})
		spec.ExpectValid(res)
	},
	Entry("under partitions", Label("soak", "fault"), limit, "partition", 2*time.Minute),
	Entry("under membership changes", Label("soak", "fault"), limit, "membership", time.Minute),
)
