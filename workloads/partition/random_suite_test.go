package partition_test

import (
	"cmp"
	"os"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"

	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
	"cartwheel/workloads/spec/mark"
)

// quickFaults fits at least two partitions into the load of a spec with the label [mark.Short].
const quickFaults = "fault-time=4.5s&gap-time=1.5s"

// partitionShapes deals all shapes out to three specs, in another way for each seed. Each spec gets
// one shape that splits the cluster, and one that leaves its sides partly connected.
func partitionShapes(hand int) string {
	splits := []string{"halves", "minority", "isolate"}
	partial := []string{"bridge", "majorities-ring", "one-way"}
	order := runner.RandomStream(spec.Current(os.LookupEnv).Seed, "shapes").Perm(len(partial))
	return "partition=" + splits[hand] + "+" + partial[order[hand]]
}

var _ = DescribeTable("under random faults,",
	func(ctx SpecContext, workload string, hand int, moreFaults ...string) {
		spec.ExpectValid(spec.Run(ctx, os.LookupEnv, suite.Config{
			Suite: workload, Workload: workload, Flags: quickFaults,
			Nemesis: strings.Join(append([]string{partitionShapes(hand)}, moreFaults...), ","),
		}))
	},
	// Without a pause, the run is valid only if the smaller half has acknowledged a write.
	Entry("cart: no acknowledged add is lost", versioning, Label(mark.Short), limit, "cart", 0),
	Entry("counter: no acknowledged increment is lost", versioning, Label(mark.Short), limit, "counter", 1, "pause"),
	Entry("register: strict quorums are linearizable", quorums, Label(mark.Short), limit, "register", 2, "pause=one"),
)

var simulated = Label(mark.Simulated)

// Together, the faults and settings of these specs reach the store's rare paths, such as a transfer
// that fails or a comparison that needs several rounds. A spec's name is also its default workload.
var _ = DescribeTable("under random faults,",
	func(ctx SpecContext, k suite.Config) {
		k.Suite, _, _ = strings.Cut(CurrentSpecReport().LeafNodeText, ":")
		k.Workload, k.Flags, k.Time = cmp.Or(k.Workload, k.Suite), quickFaults, 30*time.Second
		spec.ExpectValid(spec.Run(ctx, os.LookupEnv, k))
	},
	Entry("session: clients read their writes", quorums, simulated, limit, suite.Config{
		Workload: "session+session-spared", Nemesis: "partition,pause",
	}),
	Entry("session-mixed: another key's context does no harm", quorums, simulated, limit, suite.Config{
		Workload: "session-mixed+session-spared", Nemesis: "partition,membership=rivals+abort",
	}),
	Entry("session-repeated: a retried put takes effect once", quorums, simulated, limit, suite.Config{
		Nemesis: "partition,pause=coordinator",
	}),
	Entry("cart-full: a refused hint is no acknowledgement", handoff, simulated, limit, suite.Config{
		Nemesis: "partition", Settings: "check-interval=5s",
	}),
	Entry("register-repair: read repair alone is enough", readRepair, simulated, limit, suite.Config{
		Workload: "register-mended", Nemesis: "partition,membership=amid-leave",
	}),
	Entry("bulk: no key of a bulk load is lost", antiEntropy, simulated, limit, suite.Config{
		Nemesis: "partition=isolate+minority", Settings: "partitions=4,batch-keys=1,hint-bytes=4096",
	}),
	Entry("all-options: any request works on hot and cold keys", quorums, simulated, limit, suite.Config{
		Workload: "anything",
		Nemesis:  "partition=coordinator+replicas+deaf+flapping,pause=coordinator+stutter",
	}),
	Entry("cart-deleted-late: deleted carts stay deleted through crashes", deletes, simulated, limit, suite.Config{
		Nemesis: "partition,kill,membership=join", Settings: "partitions=16", // so that joins are quick with any N
	}),
	Entry("listed: a listing has every key while members change", recovery, simulated, limit, suite.Config{
		Nemesis: "partition,membership",
	}),
	Entry("expiring: an expired value stays expired", deletes, simulated, limit, suite.Config{
		Nemesis: "partition,kill=terminate",
	}),
	Entry("grpc: connections and streams recover", recovery, simulated, limit, suite.Config{
		Workload: "cart", Rate: 40, Cluster: "sim-grpc", Nemesis: "partition,kill",
	}),
	Entry("old-disks: a restored, wiped or full disk loses no write", recovery, simulated, limit, suite.Config{
		Workload: "cart", Rate: 40, Settings: "partitions=16",
		Nemesis: "partition,disk=rollback+wipe+backup+no-database+full",
	}),
)

var _ = Describe("under random faults,", simulated, func() {
	It("operator: the last copy survives any restores and wipes", recovery, limit, func(ctx SpecContext) {
		spec.Needs("the default N, R and W", spec.CurrentQuorums(os.LookupEnv) == spec.Quorums{N: 3, R: 2, W: 2})
		spec.ExpectValid(spec.Run(ctx, os.LookupEnv, suite.Config{
			Suite: "operator", Workload: "aging", Nemesis: "operator=intervention", Time: time.Minute,
		}))
	})
})

var control = Label(mark.Control)

var _ = DescribeTable("as a control,", controls,
	func(ctx SpecContext, workload string, anomalies ...string) {
		k := suite.Config{Suite: workload, Workload: workload, Nemesis: "partition"}
		spec.ExpectAnomalies(spec.RunControl(ctx, os.LookupEnv, k, anomalies...), anomalies...)
	},
	Entry("cart-lww: last-write-wins loses items", control, Label(mark.Short), limit,
		"cart-lww", replica.LostWrite, datatype.LostElement),
	Entry("counter-lww: last-write-wins loses increments", control, simulated, limit,
		"counter-lww", replica.LostWrite, datatype.LostCount),
	Entry("register-weak: R = W = 1 is not linearizable", control, simulated, limit,
		"register-weak", register.NotLinearizable),
	Entry("session-weak: reads without a context go back in time", control, simulated, limit,
		"session-weak", causality.OwnWriteUnread, causality.ReadWentBack),
)
