package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

// PowerKind is the kind of a [Power]'s faults.
const PowerKind = "power"

// A Power cuts the power of nodes: their processes end, and their disks lose all or a part of
// what has not been synced. It heals by restarting them. The zero value injects one, minority,
// majority and all.
type Power struct {
	// the faults to inject; default all of the above; also roles, see [harness.Role], and lists of
	// nodes ("n1-n3")
	Names  []string
	Timing schedule.Timing // fault durations and gaps

	registryHolder
	zonePlanner
	layout harness.Layout // set by Check
}

var powerFaults = Kind{
	Name: PowerKind,
	Faults: append(roleFaultMakers(),
		targetOne.faultMaker("one", nil),
		targetMinority.faultMaker("minority", nil),
		targetMajority.faultMaker("majority", nil),
		targetAll.faultMaker("all", nil),
		zoneFaultMaker(),
	),
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Power{Names: names, Timing: t}
	},
	Containers:   "ext4 on a loop device is shut down",
	Verification: "an unsynced canary is gone, a synced one is intact",
	IsSupportedBy: func(c harness.Cluster) bool {
		return hasCapability[harness.PowerCutter](c) && hasCapability[harness.Killer](c)
	},
	capability: "cut the power of nodes",
	whyUnsupported: "the run itself must start the nodes in Docker, on disks of its own: " +
		"use a target file with an image and a data directory",
}

// Name returns "power", followed by the selected fault names, if any.
func (p *Power) Name() string { return powerFaults.flagValue(p.Names) }

func (p *Power) kinds() []string { return []string{PowerKind} }

// Check requires a cluster that can cut the power, and has it prepare the disks for that.
func (p *Power) Check(c harness.Cluster) error {
	p.layout = harness.LayoutOf(c)
	if harness.Simulated(c.World()) {
		return fmt.Errorf("nemesis %s: in a simulation every kill is a power loss: use %q", PowerKind, KillKind)
	}

	if err := powerFaults.withFaults(explicitNodeMakers(p.Names, c.Nodes())).checkSupported(c, p.Names); err != nil {
		return err
	}
	if err := p.checkZones(PowerKind, p.Names, c); err != nil {
		return err
	}
	if err := c.(harness.PowerCutter).PreparePower(); err != nil {
		return fmt.Errorf("nemesis %s: %w", PowerKind, err)
	}
	return nil
}

// Plan schedules power losses one at a time. The first keeps nothing that was not synced, which
// best shows a missing sync. Three of four later ones tear writes.
func (p *Power) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	plan := powerFaults.withFaults(explicitNodeMakers(p.Names, nodes)).forLayout(p.layout).planFaults(r,
		nodes, span, p.Timing, p.Names)
	for i, f := range p.assignZoneNodes(r, nodes, plan) {
		if f.Name == "all" {
			plan[i].Stop = min(f.Stop, f.Start+fullOutageTimeMax)
		}
		// A draw from r would change the other faults of stored seeds.
		if own := rand.New(rand.NewPCG(uint64(f.Start), uint64(f.Stop))); own.IntN(4) > 0 && i > 0 {
			plan[i].Tear = 1 + own.Uint32N(1e6)
		}
	}
	return plan
}

// Inject cuts the power of the fault's nodes at the same time. It verifies that they are dead, as
// a kill does, and checks the canary files on each disk. Losing no data is fine, since the store
// may have synced everything, but it must have written its records to its data directory.
func (p *Power) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	e, reg := evidenceRecorder{&harness.Evidence{}, now}, p.registry()
	if !powerFaults.IsSupportedBy(c) || len(f.Nodes) == 0 {
		e.addProblem("the cluster cannot cut the power, or the fault names no node")
		return *e.Evidence, fmt.Errorf("inject %s: the fault is incomplete, or unsupported", f.ID)
	}
	if err := reg.lockAndRecordExits(ctx, e, injectStep, f); err != nil {
		return *e.Evidence, err
	}
	defer reg.release()
	newKillWithRegistry(reg).verifyBefore(ctx, e, c.(harness.Killer), f)
	err := reg.cutPower(ctx, e, c, f)
	return *e.Evidence, err
}

// cutPower cuts the power of the fault's nodes, and verifies that. The caller holds the lock.
func (reg *faultRegistry) cutPower(ctx context.Context, e evidenceRecorder, c harness.Cluster, f harness.Fault) error {
	cuts, errs := make([]harness.PowerCut, len(f.Nodes)), make([]error, len(f.Nodes))
	var cutting sync.WaitGroup
	for i, n := range f.Nodes {
		cutting.Go(func() { cuts[i], errs[i] = cutPower(ctx, c, n, f.Tear) })
	}

	cutting.Wait()
	var done []harness.PowerCut
	for i, n := range f.Nodes {
		reg.markDead(n, f.ID) // also after an error: it may be dead, and must be started again
		if errs[i] != nil {
			e.addProblem("%s did not lose power: %v", n, errs[i])
			continue
		}
		e.Injected, done = e.now(), append(done, cuts[i])
		e.recordPowerCutLosses(n, cuts[i])
		if !cuts[i].SyncedKept {
			errs[i] = fmt.Errorf("%s lost data that was synced, which no store has to survive", n)
			e.addProblem("%v", errs[i])
		}
	}

	if e.Injected > 0 {
		newKillWithRegistry(reg).verifyActive(ctx, e, c.(harness.Killer), c.Nodes(), f)
		e.recordWritesAtRisk(done)
	}
	return errors.Join(errs...)
}

// recordWritesAtRisk records whether the nodes had anything to lose, and what they could not lose.
func (e evidenceRecorder) recordWritesAtRisk(cuts []harness.PowerCut) {
	const remedy = `name the directory of the store's data with --data, or "data" in a target file`
	var files, written bool
	var outside, direct, records string
	for _, cut := range cuts {
		files, written = files || cut.FilesBefore > 0, written || !cut.Unwritten
		outside, direct = cmp.Or(outside, cut.Outside), cmp.Or(direct, cut.Direct)
		if cut.RecordsOutside {
			records = cut.Outside
		}
	}

	advice := ", so the disk had nothing to lose: " + remedy
	if outside != "" {
		advice += "; it writes in " + outside
		e.Untested = append(e.Untested,
			"power loss did not test the writes in "+outside+", outside the data directory: if they matter, "+remedy)
	}
	if direct != "" {
		e.Untested = append(e.Untested, "power loss did not test the direct writes in "+direct+
			": they survive it even without a sync, which a real disk does not guarantee")
	}

	switch {
	case !files:
		e.markNothingAffected("the data directory has no files" + advice)
	case records != "":
		e.markNothingAffected("the store keeps records in " + records + ", which no power loss reaches: " + remedy)
	case !written:
		e.Idle = "the store wrote no records in the data directory under load" + advice
	}
}

// cutPower cuts the power of one node. Each node tears its writes differently.
func cutPower(ctx context.Context, c harness.Cluster, n harness.NodeID, tear uint32) (harness.PowerCut, error) {
	if t, ok := c.(harness.PowerTearer); ok && tear != 0 {
		return t.TearPower(ctx, n, max(1, crc32.Update(tear, crc32.IEEETable, []byte(n))))
	}
	return c.(harness.PowerCutter).CutPower(ctx, n)
}

// recordPowerCutLosses records what a node's disk has lost.
func (e evidenceRecorder) recordPowerCutLosses(n harness.NodeID, cut harness.PowerCut) {
	e.addProbe(phaseDuring, fmt.Sprintf("%s kept the unsynced canary", n), false, cut.UnsyncedKept)
	if cut.UnsyncedKept {
		e.addProblem("%s kept a file that was not synced: does another program call sync?", n)
	}

	e.addProbe(phaseDuring, fmt.Sprintf("%s kept the synced canary", n), true, cut.SyncedKept)
	e.addProbe(phaseDuring, fmt.Sprintf("%s had %d bytes in %d files, and kept %d bytes in %d",
		n, cut.BytesBefore, cut.FilesBefore, cut.BytesAfter, cut.FilesAfter), true, true)
	if cut.UnsyncedBytes > 0 {
		e.addProbe(phaseDuring,
			fmt.Sprintf("%s kept %d of %d bytes in unsynced sectors", n, cut.TornBytes, cut.UnsyncedBytes), true, true)
	}
	if cut.ManualRepair {
		e.addProbe(phaseDuring, fmt.Sprintf("%s tore no write: its store would need a manual repair", n), true, true)
	}
}

// Heal restarts the nodes, as [Kill.Heal] does.
func (p *Power) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	return newKillWithRegistry(p.registry()).Heal(ctx, c, f, e, now)
}
