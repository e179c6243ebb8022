package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/schedule"
)

// DiskKind is the kind of a [Disk]'s faults.
const DiskKind = "disk"

// A Disk injects disk faults on a minority of nodes, since a single disk may be idle: slow,
// write-errors, read-errors, full, read-only, rotten (a flipped bit in a file of a stopped node)
// and rotting (the same while the node runs). The zero value injects those that the checked cluster
// supports.
//
// Other faults must be named. With truncated, a file loses its end; if it was a log, the store
// cannot detect the loss. With bad-hints and bad-records, the node itself writes corrupted data,
// which other replicas must repair. With bit-flips, reads return corruption that the storage
// engine's checksums missed, which a store need not tolerate.
//
// Damage to the files of a third-party store is permanent, see [ThirdPartyDisks]. So are rollback,
// wipe and the other faults that replace a node's data, on every store (disk_permanent.go).
type Disk struct {
	Names  []string        // default all
	Timing schedule.Timing // fault durations and gaps

	faultSupport          // the faults that the cluster supports; set by Check
	damagedNodes int      // see [ThirdPartyDisks]; 0 for other clusters
	tolerated    []string // see [toleratedDiskLosses]
	faultSerializer
	registryHolder
	layout harness.Layout         // set by Check
	store  optional.FenceOperator // nil: the target has none
}

// targetMinorityOrOne selects a minority of the nodes, but at least one.
var targetMinorityOrOne = nodeSelector{1, func(r *rand.Rand, n int) int { return max(1, targetMinority.count(r, n)) }}

var diskFaults = Kind{
	Name: DiskKind,
	Faults: []schedule.Maker{
		targetMinorityOrOne.faultMaker(harness.DiskSlow, withDiskFault(func(r *rand.Rand) harness.DiskFault {
			return harness.DiskFault{Slow: randomDuration(r, 20*time.Millisecond, 300*time.Millisecond)}
		})),
		targetMinorityOrOne.faultMaker(harness.DiskWriteErrors, withDiskFault(func(r *rand.Rand) harness.DiskFault {
			return harness.DiskFault{WriteErrors: randomFloat(r, 0.2, 1)}
		})),
		targetMinorityOrOne.faultMaker(harness.DiskReadErrors, withDiskFault(func(r *rand.Rand) harness.DiskFault {
			return harness.DiskFault{ReadErrors: randomFloat(r, 0.1, 0.5)}
		})),
		targetMinorityOrOne.faultMaker(harness.DiskFull, withFixedDiskFault(harness.DiskFault{Full: true})),
		targetMinorityOrOne.faultMaker(harness.DiskReadOnly, withFixedDiskFault(harness.DiskFault{ReadOnly: true})),
		targetOne.faultMaker(harness.DiskRotten, withDiskFault(randomOfflineBitFlip)),
		targetOne.faultMaker(harness.DiskRotting, withDiskFault(randomOnlineBitFlip)),
		asOptIn("a node restarts with a truncated file",
			targetOne.faultMaker(harness.DiskTruncated, withDiskFault(randomTruncation))),
		asOptIn("simulated only: reads return flipped bits",
			targetMinorityOrOne.faultMaker(harness.DiskBitFlips, withDiskFault(func(r *rand.Rand) harness.DiskFault {
				return harness.DiskFault{BitFlips: randomFloat(r, 0.1, 0.5)}
			}))),
		asOptIn("simulated only: a node writes corrupted hints",
			targetOne.faultMaker(harness.DiskBadHints, withDiskFault(func(r *rand.Rand) harness.DiskFault {
				return harness.DiskFault{BadHints: randomFloat(r, 0.5, 1)}
			}))),
		asOptIn("simulated only: a node writes corrupted records",
			targetOne.faultMaker(harness.DiskBadRecords, withDiskFault(func(r *rand.Rand) harness.DiskFault {
				return harness.DiskFault{BadRecords: randomFloat(r, 0.03, 0.06)}
			}))),
		asOptIn("a node restarts on an earlier copy of its data",
			targetOne.faultMaker(harness.DiskRollback, withDiskFault(func(r *rand.Rand) harness.DiskFault {
				return harness.DiskFault{Old: true, Stopped: r.IntN(2) == 0}
			}))),
		asOptIn("a node restarts without its data",
			targetOne.faultMaker(harness.DiskWipe, withFixedDiskFault(harness.DiskFault{Empty: true}))),
		asOptIn("simulated only: a node is restored from a backup",
			targetOne.faultMaker(harness.DiskBackup, withFixedDiskFault(harness.DiskFault{Backup: true}))),
		asOptIn("simulated only: a node loses its databases, and keeps its other files",
			targetOne.faultMaker(harness.DiskNoDatabase, withFixedDiskFault(harness.DiskFault{NoDatabase: true}))),
		asOptIn("simulated only: a node cannot open its database",
			targetOne.faultMaker(harness.DiskBadManifest, withFixedDiskFault(harness.DiskFault{BadManifest: true}))),
		asOptIn("simulated only: a restored and a wiped node meet before they reach the others",
			targetTwo.faultMaker(harness.DiskDisaster, withDiskFault(func(r *rand.Rand) harness.DiskFault {
				isBackup := r.IntN(3) == 0 // otherwise a snapshot, which serves without a confirmation
				return harness.DiskFault{Backup: isBackup, Old: !isBackup}
			}))),
		asOptIn("reference store only: all disks are full",
			targetAll.faultMaker(harness.DiskFullAll, withFixedDiskFault(harness.DiskFault{Full: true}))),
	},
	New: func(names []string, t schedule.Timing) harness.Nemesis {
		return &Disk{Names: names, Timing: t}
	},
	Containers:     "ptrace, and changes to the volume's files",
	Simulated:      "a simulated disk",
	Verification:   "the number of calls that were hit",
	IsSupportedBy:  hasCapability[harness.DiskFaulter],
	capability:     "inject disk faults",
	whyUnsupported: "disk faults need nodes in Docker, or the reference store",
}

// withDiskFault returns a function that gives a fault a random DiskFault.
func withDiskFault(draw func(*rand.Rand) harness.DiskFault) func(*rand.Rand, *harness.Fault) {
	return func(r *rand.Rand, f *harness.Fault) {
		d := draw(r)
		f.Disk = &d
	}
}

func withFixedDiskFault(d harness.DiskFault) func(*rand.Rand, *harness.Fault) {
	return withDiskFault(func(*rand.Rand) harness.DiskFault { return d })
}

// SetTarget lets the faults answer a node that is fenced because they have given it an old disk.
func (d *Disk) SetTarget(t harness.Target) { d.store, _ = t.(optional.FenceOperator) }

// Name returns "disk", followed by the selected fault names, if any.
func (d *Disk) Name() string { return diskFaults.flagValue(d.Names) }

func (d *Disk) kinds() []string { return []string{DiskKind} }

// Check requires a cluster that can inject disk faults. It must support all named faults or,
// without names, at least one. Check records which.
func (d *Disk) Check(c harness.Cluster) (err error) {
	d.layout = harness.LayoutOf(c)
	if err := diskFaults.checkSupported(c, d.Names); err != nil {
		return err
	}
	if thirdParty, ok := c.(ThirdPartyDisks); ok {
		d.damagedNodes, d.tolerated = thirdParty.DamagedNodes(), toleratedDiskLosses(thirdParty)
		d.faultSupport, err = thirdPartyDiskSupport(thirdParty, d.Names)
		return err
	}

	d.faultSupport, err = diskFaults.supportOn(c, d.Names, c.(harness.DiskFaulter).DiskFaults(),
		func(f harness.Fault) []string { return f.Disk.Does() })
	return err
}

// Plan schedules faults one at a time. Hints are written only while another fault is active, so
// bad-hints faults last longer and leave time after the last one. Between two bad-records faults
// the other owners need time to repair the records. All of these affect the same node: corruption
// stays until it is read, and a record that is corrupted on two owners cannot be restored.
// Likewise, only one node has its data replaced, because a write may be on just two.
func (d *Disk) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	t := d.Timing
	if slices.Contains(d.Names, harness.DiskBadHints) {
		t.FaultMin, t.FaultMax, t.Tail = cmp.Or(t.FaultMin, 6*time.Second),
			cmp.Or(t.FaultMax, 9*time.Second), cmp.Or(t.Tail, 12*time.Second)
	}
	if slices.Contains(d.Names, harness.DiskBadRecords) {
		t.GapMin, t.GapMax = cmp.Or(t.GapMin, 12*time.Second), cmp.Or(t.GapMax, 18*time.Second)
	}
	if slices.Contains(d.Names, harness.DiskFullAll) { // time for all nodes to notice
		t.FaultMin, t.FaultMax = cmp.Or(t.FaultMin, 5*time.Second), cmp.Or(t.FaultMax, 8*time.Second)
	}
	if slices.Contains(d.Names, harness.DiskDisaster) { // time to collect tombstones, and to recover
		t.FaultMin, t.FaultMax = cmp.Or(t.FaultMin, 20*time.Second), cmp.Or(t.FaultMax, 30*time.Second)
		t.Head, t.GapMin = cmp.Or(t.Head, 10*time.Second), cmp.Or(t.GapMin, 30*time.Second)
	}

	faults := diskFaults.forLayout(d.layout).planFaults(r, nodes, span, t, d.requestedOrSupported(d.Names))
	if d.damagedNodes > 0 {
		confinePermanentDamage(r, faults, damageCandidates(r, d.layout, nodes, d.damagedNodes), d.damagedNodes)
		for _, f := range faults {
			f.Disk.Tolerated = slices.Contains(d.tolerated, f.Name)
		}
		return d.avoidPossiblyExitedNodes(faults, nodes)
	}

	var victim []harness.NodeID
	for i, f := range faults {
		if f.Name == harness.DiskBadRecords || f.Disk.ReplacesData() && f.Name != harness.DiskDisaster {
			if victim == nil {
				victim = f.Nodes
			}
			faults[i].Nodes = slices.Clone(victim)
		}
	}
	return faults
}

// Inject verifies that the disks of the fault's live nodes are healthy, and then injects the fault.
// Its effect is verified by Heal.
func (d *Disk) Inject(
	ctx context.Context, c harness.Cluster, f harness.Fault, now func() time.Duration,
) (harness.Evidence, error) {
	e, reg := evidenceRecorder{&harness.Evidence{}, now}, d.registry()
	cl, ok := c.(harness.DiskFaulter)
	if !ok || len(f.Nodes) == 0 || f.Disk == nil {
		e.addProblem(
			"the cluster cannot inject disk faults, or the fault names no node, or no disk fault",
		)
		return *e.Evidence, fmt.Errorf("inject %s: the fault is incomplete, or unsupported", f.ID)
	}

	if err := d.beginFault(ctx, reg, e, f); err != nil {
		return *e.Evidence, err
	}
	defer reg.release()

	if isPermanentDamage(f) {
		err := d.damagePermanently(ctx, e, c, f)
		return *e.Evidence, err
	}
	if f.Disk.HarmsFile() {
		err := d.injectDamage(ctx, e, c, f)
		return *e.Evidence, err
	}

	whom := reg.skipDeadNodes(ctx, e, f.Nodes)
	if len(whom) == 0 {
		e.markNothingAffected("all of its nodes were dead, so no disk was in use")
		return *e.Evidence, nil
	}

	var errs []error
	for _, n := range whom {
		d.expectNoAffectedCalls(ctx, e, cl, phaseBefore, n)
		if k, ok := c.(harness.Killer); ok && f.Disk.Fails() && hasCapability[ThirdPartyDisks](c) {
			reg.tolerateExit(n, f.ID, k)
		}
		if err := cl.InjectDiskFault(ctx, n, *f.Disk); err != nil {
			e.addProblem("the disk fault of %s was not injected: %v", n, err)
			errs = append(errs, fmt.Errorf("inject %s: %w", n, err))
		}
	}

	if len(errs) < len(whom) {
		e.Injected = now()
	}
	return *e.Evidence, errors.Join(errs...)
}

// runTimeAfterDiskFull is how long a third-party store runs on a disk that has room again, before
// it restarts. What it appends after a write that was cut short must then be readable.
const runTimeAfterDiskFull = 1500 * time.Millisecond

// Heal verifies that the fault has affected disk operations, heals it, and verifies that it affects
// no more. A store may have abandoned a failed disk, so its process is shut down gracefully and
// restarted once no other fault holds the node.
func (d *Disk) Heal(
	ctx context.Context, c harness.Cluster, f harness.Fault, e *harness.Evidence, now func() time.Duration,
) error {
	pr, reg := evidenceRecorder{e, now}, d.registry()
	cl, ok := c.(harness.DiskFaulter)
	if !ok || f.Disk == nil {
		return fmt.Errorf(
			"heal %s: the cluster cannot inject disk faults, or there is no disk fault",
			f.ID,
		)
	}

	if err := reg.lockAndRecordExits(ctx, pr, healStep, f); err != nil {
		return err
	}
	defer reg.release()

	if !d.isActive(f) {
		return nil
	}
	defer d.endFault()

	if f.Name == harness.DiskDisaster {
		return errors.Join(d.recoverInIsolation(ctx, pr, c, f), d.answerOldDisks(ctx, pr, c, f))
	}
	if isPermanentDamage(f) {
		return errors.Join(d.endPermanentDamageFault(ctx, pr, c, f), d.answerOldDisks(ctx, pr, c, f))
	}
	if f.Disk.HarmsFile() {
		return d.healDamage(ctx, pr, c, f)
	}
	if e.Injected > 0 {
		d.expectAffectedCalls(ctx, pr, cl, f)
	}

	if f.Disk.Full && hasCapability[ThirdPartyDisks](c) {
		for _, n := range f.Nodes {
			_ = cl.HealDiskFault(ctx, n) // the loop below retries this, and reports an error
		}
		_ = reg.withoutLock(ctx, func() error {
			ctxtime.Sleep(ctx, runTimeAfterDiskFull)
			return nil
		})
	}

	var errs []error
	for _, n := range f.Nodes {
		err := reg.retry(ctx, func() error { return cl.HealDiskFault(ctx, n) })
		reg.stopToleratingExit(n, f.ID)
		if killer, ok := c.(harness.Killer); ok && err == nil && f.Disk.Fails() {
			restart := func(n harness.NodeID) error { return d.restartProcess(ctx, killer, n) }
			_, err = reg.retryStart(ctx, killer, []harness.NodeID{n}, f.RestartPolicy, restart, func(harness.NodeID) {})
		}
		if err != nil {
			pr.addProblem("%s was not healed: %v", n, err)
			errs = append(errs, fmt.Errorf("heal the disk of %s: %w", n, err))
		}
	}

	if len(errs) > 0 {
		return errors.Join(errs...)
	}

	e.Healed = now()
	for _, n := range f.Nodes {
		d.expectNoAffectedCalls(ctx, pr, cl, phaseAfter, n)
	}
	return nil
}

// restartProcess restarts a node's process. It skips a dead node, which is restarted when its kill
// is healed. It fails for a paused node, which cannot shut down.
func (d *Disk) restartProcess(ctx context.Context, c harness.Killer, n harness.NodeID) error {
	reg := d.registry()
	if reg.isDead(n) {
		return nil
	}
	if reg.isPaused(n) {
		return errors.New("it is paused, so it cannot restart")
	}
	if err := terminate(ctx, c, n); err != nil {
		return err
	}
	return c.Restart(ctx, n)
}

// expectAffectedCalls records how many disk operations the fault affected. There must be at least
// one.
func (d *Disk) expectAffectedCalls(ctx context.Context, e evidenceRecorder, cl harness.DiskFaulter, f harness.Fault) {
	brief, cancel := context.WithTimeout(ctx, nodeRestartTimeout)
	defer cancel()

	// Wait for the first hit. The lock is released meanwhile, so that other faults can restart the
	// nodes that use the disks.
	_ = d.registry().retry(brief, func() error {
		if slices.ContainsFunc(f.Nodes, func(n harness.NodeID) bool {
			hit, err := cl.DiskFaultHits(brief, n)
			return hit > 0 || err != nil
		}) {
			return nil
		}
		return errors.New("nobody has used the disks yet")
	})

	for _, n := range f.Nodes {
		hit, err := cl.DiskFaultHits(ctx, n)
		if err != nil {
			e.addProblem("during: the affected disk operations of %s could not be counted: %v", n, err)
			continue
		}
		e.Hit += hit
		e.addProbe(phaseDuring, fmt.Sprintf("%s: %d operations hit", n, hit), true, true)
	}

	switch {
	case e.Hit > 0:
	case d.damagedNodes > 0:
		e.markNothingAffected("no operation met the fault: the store made none of the system calls that it " +
			"hits (see docs/reference/FAULTS.md); name other disk faults, or make the store sync its writes")
	default:
		e.markNothingAffected("no operation met the fault: nobody used the disks")
	}
}

// expectNoAffectedCalls verifies that no fault has affected operations on a node's disk.
func (d *Disk) expectNoAffectedCalls(
	ctx context.Context, e evidenceRecorder, cl harness.DiskFaulter, when string, n harness.NodeID,
) {
	e.checkNodeState(when, n, "hit by its disk", false, func() (bool, error) {
		hit, err := cl.DiskFaultHits(ctx, n)
		return hit > 0, err
	})
}
