package partition_test

//cartwheel:test slow

import (
	"os"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/workloads/spec"
	"cartwheel/workloads/spec/mark"
)

func TestPartition(t *testing.T) {
	RegisterFailHandler(Fail)
	RunSpecs(t, "partition", Label("partition", "fault"))
}

// Ginkgo builds its specs before flags are parsed, so the timeout comes from the environment.
var limit = SpecTimeout(spec.RunTimeLimit(os.LookupEnv))

// The mechanisms of Dynamo, by which the page of the job groups the specs.
var (
	versioning  = Label(mark.Subject + "Vector clocks and siblings")
	handoff     = Label(mark.Subject + "Sloppy quorums and hinted handoff")
	readRepair  = Label(mark.Subject + "Read repair")
	antiEntropy = Label(mark.Subject + "Anti-entropy")
	quorums     = Label(mark.Subject + "Quorums and sessions")
	deletes     = Label(mark.Subject + "Deletes and expiry")
	recovery    = Label(mark.Subject + "Membership and recovery")
	controls    = Label(mark.Subject + "Expected failures: weak settings that the checkers must catch")
)

var _ = ReportAfterSuite("runs", spec.PrintSummary)
