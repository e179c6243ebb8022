package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/grudge"
)

// isPermanentDamage reports whether a fault's changes to files outlast it.
func isPermanentDamage(f harness.Fault) bool {
	return f.LeavesDamage() || f.Disk != nil && f.Disk.ReplacesData()
}

// A permanentDamager can inject permanent damage.
type permanentDamager interface {
	harness.DiskFaulter
	// LeaveDamage ends the node's fault like Undisturb, but restores no file.
	LeaveDamage(ctx context.Context, n harness.NodeID) error
}

// damagePermanently injects permanent damage. The nodes may be dead or paused, because the damage
// must not move to other nodes.
func (d *Disk) damagePermanently(ctx context.Context, e evidenceRecorder, c harness.Cluster, f harness.Fault) error {
	cl, k, err := diskAndKiller(c)
	if err != nil || !hasCapability[permanentDamager](c) {
		e.addProblem("damage can stay only in Docker containers and in simulation")
		return fmt.Errorf("inject %s: the cluster cannot leave damage in place", f.ID)
	}

	reg := d.registry()
	var errs []error
	for _, n := range f.Nodes {
		if f.Disk.Stays {
			reg.tolerateExit(n, exitCauseDamagedFiles, k)
		}

		disturb := func() error { return e.damageFiles(ctx, c, n, f) }
		if f.Disk.AtRest() || f.Disk.Stopped {
			err = d.changeFilesWhileDead(ctx, e, phaseDuring, k, n, f, disturb)
		} else {
			err = disturb()
		}
		if errors.Is(err, harness.ErrNothingToLose) {
			e.markNothingAffected(err.Error())
			continue
		}
		if err != nil {
			e.addProblem("no file of %s was damaged: %v", n, err)
			errs = append(errs, fmt.Errorf("damage the disk of %s: %w", n, err))
			continue
		}
		e.recordDamagedFileCount(ctx, cl, n, f)
		e.Injected = e.now()
	}
	return errors.Join(errs...)
}

// endPermanentDamageFault heals a fault whose damage is permanent. For a rollback, this is
// when the old copy is restored. A node that has refused to run gets its file back, as it would
// from an operator, so that later faults find it alive.
func (d *Disk) endPermanentDamageFault(
	ctx context.Context, e evidenceRecorder, c harness.Cluster, f harness.Fault,
) error {
	cl, ok := c.(permanentDamager)
	k, able := c.(harness.Killer)
	if !ok || !able {
		return nil // nothing was injected
	}

	var errs []error
	for _, n := range f.Nodes {
		hit, err := cl.DiskFaultHits(ctx, n)
		refused := slices.Contains(d.registry().dead[n], exitCauseDamagedFiles)
		if refused {
			e.addProbe(phaseDuring, fmt.Sprintf("%s has refused to run on its files", n), true, true)
		}
		if err == nil && hit == 0 && e.Injected > 0 && f.Disk.RestoresCopy() {
			e.markNothingAffected(fmt.Sprintf("%s has lost the copy of its data", n))
		}

		if hit > 0 && (f.Disk.RestoresCopy() || refused && !f.Disk.Empty) {
			err = d.changeFilesWhileDead(ctx, e, phaseAfter, k, n, f, func() error {
				return e.applyAndRecordDamage(ctx, c, phaseAfter, n, func() error { return cl.HealDiskFault(ctx, n) })
			})
		}
		if errors.Is(err, harness.ErrNothingToLose) {
			e.markNothingAffected(err.Error())
			err = nil
		}

		if err = errors.Join(err, cl.LeaveDamage(ctx, n)); err != nil {
			e.addProblem("the fault did not end on %s: %v", n, err)
			errs = append(errs, fmt.Errorf("end the damage of %s: %w", n, err))
		}
	}

	if len(errs) == 0 {
		e.Healed = e.now()
	}
	e.recordIdleDisks(ctx, c, f.Nodes)
	return errors.Join(errs...)
}

// answerOldDisks does what an operator has to do after nodes have got old disks. A node that is
// fenced only later waits for the next such fault, or for the end of the run.
func (d *Disk) answerOldDisks(ctx context.Context, e evidenceRecorder, c harness.Cluster, f harness.Fault) error {
	k, canKill := c.(harness.Killer)
	if d.store == nil || !canKill || !f.Disk.ReplacesData() {
		return nil
	}

	var discarded []harness.NodeID
	err := d.registry().withoutLock(ctx, func() error {
		ctxtime.Sleep(ctx, firstLookAfter)
		for _, n := range f.Nodes {
			if e.answerFencedNode(ctx, c, d.store, n, "") == harness.DiscardData {
				discarded = append(discarded, n)
			}
		}
		return nil
	})

	for _, n := range discarded { // it would restart by itself, but only after ten seconds
		err = errors.Join(err, d.changeFilesWhileDead(ctx, e, phaseAfter, k, n, f, func() error { return nil }))
	}
	return err
}

// recordIdleDisks records if none of the nodes keeps its data where the fault has changed files.
func (e evidenceRecorder) recordIdleDisks(ctx context.Context, c harness.Cluster, nodes []harness.NodeID) {
	watcher, ok := c.(optional.WriteWatcher)
	if ok && !slices.ContainsFunc(nodes, func(n harness.NodeID) bool {
		wrote, err := watcher.WroteWhileServing(ctx, n)
		return wrote && err == nil
	}) {
		e.Idle = "the store wrote nothing in the data directory under load"
	}
}

// recoverInIsolation ends a disaster. It wipes the second node and restores the first, and lets
// them run together before they reach the others. It returns when they have had time to learn what
// they lack, since writes that only they have acknowledged until then may be lost.
func (d *Disk) recoverInIsolation(ctx context.Context, e evidenceRecorder, c harness.Cluster, f harness.Fault) error {
	network, ok := c.(harness.Partitioner)
	if !ok || len(f.Nodes) != 2 {
		return fmt.Errorf("heal %s: a disaster needs two nodes, and a cluster that can block links", f.ID)
	}

	wipe, restore := f, f
	wipe.Nodes, wipe.Disk, restore.Nodes = f.Nodes[1:], &harness.DiskFault{Empty: true}, f.Nodes[:1]
	links := slices.DeleteFunc(grudge.All(c.Nodes()), func(l harness.Link) bool {
		return slices.Contains(f.Nodes, l.From) == slices.Contains(f.Nodes, l.To)
	})
	letRun := func() error {
		ctxtime.Sleep(ctx, runTimeOnOldDisk)
		return ctx.Err()
	}

	injected := e.Injected
	err := errors.Join(
		network.Cut(ctx, f.ID, links),
		d.damagePermanently(ctx, e, c, wipe),
		d.endPermanentDamageFault(ctx, e, c, wipe),
		d.endPermanentDamageFault(ctx, e, c, restore),
		d.registry().withoutLock(ctx, letRun),
		network.Mend(ctx, f.ID),
		d.registry().withoutLock(ctx, letRun),
	)
	e.Injected, e.Healed = injected, e.now()
	return err
}

// changeFilesWhileDead kills a node, changes its files, and starts it again unless another fault
// keeps it dead. The node may refuse to start. For the copy of a stopped node it shuts the node
// down gracefully, unless another fault has paused it.
func (d *Disk) changeFilesWhileDead(
	ctx context.Context,
	e evidenceRecorder,
	when string,
	k harness.Killer,
	n harness.NodeID,
	f harness.Fault,
	change func() error,
) error {
	reg := d.registry()
	graceful := f.Disk.Stopped && when == phaseDuring && reg.isRunning(n)
	reg.markDead(n, f.ID)
	removeFaultMark(reg.dead, n, exitCauseDamagedFiles) // it may start this time

	if graceful && terminate(ctx, k, n) == nil { // a store that ignores the signal is killed
		e.addProbe(when, fmt.Sprintf("%s was shut down", n), true, true)
	}
	err := k.Kill(ctx, n)
	if err == nil {
		err = change()
	}
	if err == nil && f.Disk.ReplacesData() {
		reg.replacedDisks++
	}

	if err != nil && ctx.Err() != nil { // a start would fail too, and the node would get the blame
		err = fmt.Errorf("cartwheel took too long to change the files: %w", err)

		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), nodeRestartTimeout)
		defer cancel()
	}

	if startErr := restartDeadNode(ctx, reg, k, n, f); startErr != nil {
		return startErr
	}
	if err == nil && !reg.isDead(n) {
		e.addProbe(when, fmt.Sprintf("%s was started on these files", n), true, true)
	}
	return err
}

// applyAndRecordDamage runs change and records how it altered the node's files, if the cluster logs
// that.
func (e evidenceRecorder) applyAndRecordDamage(
	ctx context.Context, c harness.Cluster, when string, n harness.NodeID, change func() error,
) error {
	logger, ok := c.(harness.DamageLogger)
	if !ok {
		return change()
	}

	earlier, err := logger.DamageLog(ctx, n)
	if err == nil {
		err = change()
	}
	if err != nil {
		return err
	}

	log, err := logger.DamageLog(ctx, n)
	for _, line := range log[min(len(earlier), len(log)):] {
		e.addProbe(when, fmt.Sprintf("%s: %s", n, line), true, true)
	}
	return err
}
