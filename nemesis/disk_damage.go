package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"cartwheel/harness"
)

// File corruption: a node is killed, one of its files is damaged, and it is restarted. Or the file
// is damaged while the node runs. A store may refuse to run on such a disk, or set aside the data
// that it cannot read. Both are acceptable; the checkers decide whether it violated a guarantee.

func randomOfflineBitFlip(r *rand.Rand) harness.DiskFault {
	return harness.DiskFault{File: r.Float64(), Rotten: 1 - r.Float64()}
}

func randomOnlineBitFlip(r *rand.Rand) harness.DiskFault {
	return harness.DiskFault{File: r.Float64(), Rotting: 1 - r.Float64()}
}

// randomTruncation returns a fault that empties a file in half of the cases, as a file system does
// that writes metadata before contents. Otherwise it cuts off a random part.
func randomTruncation(r *rand.Rand) harness.DiskFault {
	f := harness.DiskFault{File: r.Float64(), Truncated: 1}
	if r.IntN(2) == 0 {
		f.Truncated = 1 - r.Float64()
	}
	return f
}

// injectDamage injects a fault that damages files. It first verifies that the nodes are alive and
// that no file is damaged yet.
func (d *Disk) injectDamage(ctx context.Context, e evidenceRecorder, c harness.Cluster, f harness.Fault) error {
	cl, k, err := diskAndKiller(c)
	if err != nil {
		e.addProblem("%v", err)
		return fmt.Errorf("inject %s: %w", f.ID, err)
	}

	reg := d.registry()
	whom := reg.skipDeadNodes(ctx, e, f.Nodes)
	if len(whom) == 0 {
		e.markNothingAffected("all of its nodes were dead, so there was no process to begin on a damaged disk")
		return nil
	}

	var errs []error
	for _, n := range whom {
		e.checkNodeState(phaseBefore, n, "alive", true, func() (bool, error) { return k.Alive(ctx, n) })
		d.expectNoAffectedCalls(ctx, e, cl, phaseBefore, n)
		if !f.Disk.AtRest() {
			if err := e.damageFiles(ctx, c, n, f); err != nil {
				e.addProblem("no file of %s was damaged: %v", n, err)
				errs = append(errs, fmt.Errorf("damage the disk of %s: %w", n, err))
			}
			e.recordDamagedFileCount(ctx, cl, n, f)
			continue
		}

		reg.markDead(n, f.ID) // even after an error it must be restarted
		if err := errors.Join(k.Kill(ctx, n), e.damageFiles(ctx, c, n, f)); err != nil {
			e.addProblem("no file of %s was damaged: %v", n, err)
			errs = append(errs, fmt.Errorf("damage the disk of %s: %w", n, err))
			continue
		}

		e.recordDamagedFileCount(ctx, cl, n, f)
		if refusalErr := k.Restart(ctx, n); refusalErr != nil {
			e.addProbe(phaseDuring, fmt.Sprintf("%s refused to begin on a damaged disk", n), true, true)
			continue
		}
		removeFaultMark(reg.dead, n, f.ID)
		e.addProbe(phaseDuring, fmt.Sprintf("%s began on a damaged disk", n), true, true)
	}

	if len(errs) < len(whom) {
		e.Injected = e.now()
	}
	return errors.Join(errs...)
}

// damageFiles damages a node's files, and records how.
func (e evidenceRecorder) damageFiles(ctx context.Context, c harness.Cluster, n harness.NodeID, f harness.Fault) error {
	return e.applyAndRecordDamage(ctx, c, phaseDuring, n, func() error {
		return c.(harness.DiskFaulter).InjectDiskFault(ctx, n, *f.Disk)
	})
}

// recordDamagedFileCount records how many files of a node were damaged. It counts now, because the
// node may leave the cluster with its disk before the fault is healed.
func (e evidenceRecorder) recordDamagedFileCount(
	ctx context.Context, cl harness.DiskFaulter, n harness.NodeID, f harness.Fault,
) {
	hit, err := cl.DiskFaultHits(ctx, n)
	e.Hit += hit

	what := fmt.Sprintf("%s: %d files were damaged", n, hit)
	if f.Disk.RestoresCopy() {
		what = fmt.Sprintf("%s has a copy of its data", n)
	} else if f.Disk.Empty {
		what = fmt.Sprintf("%s has lost its data", n)
	}
	e.addProbe(phaseDuring, what, true, err == nil && hit > 0)
}

// healDamage heals a fault that damages files: it stops the nodes, restores the files that are
// still damaged, and restarts the nodes. It verifies that files had been damaged, and that
// afterwards none is and the nodes are alive.
func (d *Disk) healDamage(ctx context.Context, e evidenceRecorder, c harness.Cluster, f harness.Fault) error {
	cl, k, err := diskAndKiller(c)
	if err != nil {
		return fmt.Errorf("heal %s: %w", f.ID, err)
	}

	reg := d.registry()
	var errs []error
	for _, n := range f.Nodes {
		hit, err := cl.DiskFaultHits(ctx, n)
		if err == nil && hit == 0 {
			continue // the node was skipped, or never damaged
		}
		removeFaultMark(reg.dead, n, f.ID)
		reg.markDead(n, f.ID)
		err = errors.Join(err, reg.retry(ctx, func() error {
			return errors.Join(k.Kill(ctx, n), cl.HealDiskFault(ctx, n))
		}))
		if held := removeFaultMark(reg.dead, n, f.ID); err == nil && !held {
			err = restartDeadNode(ctx, reg, k, n, f)
		}
		if err != nil {
			e.addProblem("%s was not healed: %v", n, err)
			errs = append(errs, fmt.Errorf("repair the disk of %s: %w", n, err))
		}
	}

	if e.Injected > 0 && e.Hit == 0 {
		e.addProblem("no file was damaged")
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}

	e.Healed = e.now()
	for _, n := range f.Nodes {
		d.expectNoAffectedCalls(ctx, e, cl, phaseAfter, n)
		e.checkNodeState(phaseAfter, n, "alive", !reg.isDead(n), func() (bool, error) { return k.Alive(ctx, n) })
	}
	return nil
}

// diskAndKiller returns the two capabilities that are needed to damage files.
func diskAndKiller(c harness.Cluster) (harness.DiskFaulter, harness.Killer, error) {
	cl, ok := c.(harness.DiskFaulter)
	k, able := c.(harness.Killer)
	if !ok || !able {
		return nil, nil, errors.New("the cluster cannot inject disk faults on dead nodes")
	}
	return cl, k, nil
}
