package launch

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/nemesis"
	"cartwheel/nemesis/inject"
)

// A thirdPartySimulation is a simulated cluster with the disk faults and the changes of members that
// containers give a third-party store.
type thirdPartySimulation struct {
	*sim.Cluster
	damage docker.Damage
}

var (
	_ nemesis.ThirdPartyDisks = thirdPartySimulation{}
	_ thirdparty.JoinPreparer = thirdPartySimulation{}
)

// Enlist has nothing to prepare: a machine that was added or wiped always starts with seed nodes.
func (thirdPartySimulation) Enlist(context.Context, harness.NodeID, []harness.NodeID) error {
	return nil
}

// Restart lets the instant pass. Otherwise the node's first messages would race with the next action,
// such as the restart of their receiver.
func (c thirdPartySimulation) Restart(ctx context.Context, n harness.NodeID) error {
	defer time.Sleep(time.Nanosecond)
	return c.Cluster.Restart(ctx, n)
}

func (c thirdPartySimulation) DamagedNodes() int { return c.damage.DamagedNodes() }

func (c thirdPartySimulation) OnlyByName(fault string) error { return c.damage.OnlyByName(fault) }

func (thirdPartySimulation) RefusesDisk(name string) error {
	if !slices.Contains(append(inject.SupportedDiskFaults(true), harness.DiskRollback, harness.DiskWipe), name) {
		return errors.New("it needs knowledge of the store's files, which a target file does not give")
	}
	return nil
}
