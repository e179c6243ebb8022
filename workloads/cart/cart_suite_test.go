package cart_test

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

func TestCart(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "cart")
}

// Ginkgo builds its specs before flags are parsed, so the timeout comes from the environment.
var limit = SpecTimeout(spec.RunTimeLimit(os.LookupEnv))

var _ = ReportAfterSuite("runs", spec.PrintSummary)

var _ = DescribeTable("a cart keeps every acknowledged add, and its replicas converge",
	func(ctx SpecContext, nemesis string) {
		res := spec.Run(ctx, os.LookupEnv, suite.Config{
			Suite:    spec.RunName("cart", nemesis),
			Workload: "cart", Nemesis: nemesis,
		})
		spec.ExpectValid(res)
	},
	Entry("under pauses", Label("pause", "fault"), limit, "pause"),
	Entry("under kills and restarts", Label("kill", "fault"), limit, "kill"),
	Entry("under packet loss, delay and reordering", Label("packet", "fault"), limit, "packet"),
	Entry("under clock skew", Label("clock", "fault"), limit, "clock"),
	Entry("while disks are slow, full or failing", Label("disk", "fault"), limit, "disk"),
	Entry("under membership changes", Label("membership", "fault"), limit, "membership"),
	Entry("under membership changes and partitions", Label("membership", "fault"), limit, "membership,partition"),
	Entry("under all faults at once", Label("chaos", "fault"), limit, "all"),
)

// In containers this takes two and a half minutes.
var _ = It("a cart keeps every acknowledged add under partitions, while the cluster "+
	"grows to seven nodes, shrinks to four and replaces one",
	Label("soak", "fault"), limit, func(ctx SpecContext) {
		nemesis := "membership=tour,partition"
		res := spec.Run(ctx, os.LookupEnv, suite.Config{
			Suite:    spec.RunName("cart", nemesis),
			Workload: "cart", Nemesis: nemesis, Time: 150 * time.Second,
		})
		spec.ExpectValid(res)
	},
)
