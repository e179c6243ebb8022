package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
)

// upgradeName is the fault that restarts all nodes in turn. If they start on an old version, it
// happens once in a run and moves them to the new one.
const upgradeName = "upgrade"

// upgradeDowntime is how long a node stays down for its upgrade, in a load that is long enough.
const upgradeDowntime = 2 * time.Second

// planUpgrade spreads one rolling upgrade over the load. The old version writes data first, every
// mix of versions serves for a while, and the new version serves alone at the end.
func planUpgrade(r *rand.Rand, nodes []harness.NodeID, span time.Duration) (plan []harness.Fault) {
	step := span / time.Duration(len(nodes)+1)
	down := min(upgradeDowntime, step/3)
	for i, which := range r.Perm(len(nodes)) {
		start := time.Duration(i+1)*step - down/2
		plan = append(plan, harness.Fault{
			Kind: KillKind, Name: upgradeName, Start: start, Stop: start + down,
			Nodes: nodes[which : which+1 : which+1], Signal: SignalTerm, Upgrade: true,
		})
	}
	return plan
}

// namesOtherThanUpgrade returns the names of the other kill faults in a run with an upgrade.
func (k *Kill) namesOtherThanUpgrade(nodes []harness.NodeID) (names []string) {
	for _, m := range killFaults.withFaults(explicitNodeMakers(k.Names, nodes)).selectMakers(k.Names) {
		names = append(names, m.Name)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == upgradeName })
}

// upgradeNodes moves the fault's dead nodes to the new version, and records what they ran before.
func upgradeNodes(ctx context.Context, e evidenceRecorder, c harness.Cluster, f harness.Fault) error {
	u, ok := c.(harness.Upgrader)
	if !ok || !u.Upgrading() {
		return errors.New("the nodes did not start on an older version: add --upgrade-from")
	}

	for _, n := range f.Nodes {
		image, _, err := u.Image(ctx, n)
		if err == nil {
			e.addProbe(phaseBefore, fmt.Sprintf("%s ran %s", n, image), true, true)
			err = u.Upgrade(ctx, n)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// expectUpgraded verifies that the fault's nodes have the new version.
func expectUpgraded(ctx context.Context, e evidenceRecorder, c harness.Cluster, f harness.Fault) {
	u, ok := c.(harness.Upgrader)
	if !ok {
		return // upgradeNodes has reported it
	}
	for _, n := range f.Nodes {
		image, upgraded, err := u.Image(ctx, n)
		e.checkNodeState(phaseAfter, n, "on the new version", true, func() (bool, error) { return upgraded, err })
		if err == nil {
			e.addProbe(phaseAfter, fmt.Sprintf("%s runs %s", n, image), true, true)
		}
	}
}
