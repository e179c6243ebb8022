package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"cartwheel/harness"
)

// ThirdPartyDisks is a cluster whose store has an unknown file layout. Damage to its files is
// permanent, and is confined to the same minority of nodes for the whole run: with damage on a
// majority, data loss would not be the store's fault.
type ThirdPartyDisks interface {
	permanentDamager
	// RefusesDisk says why the named fault cannot be injected and what to do, or returns nil.
	RefusesDisk(name string) error
	// DamagedNodes is the size of that minority.
	DamagedNodes() int
}

// A permanentDamager can inject permanent damage.
type permanentDamager interface {
	harness.DiskFaulter
	// LeaveDamage ends the node's fault like Undisturb, but restores no file.
	LeaveDamage(ctx context.Context, n harness.NodeID) error
}

// errRarelyRead is why read-errors is not a default fault for a third-party store.
var errRarelyRead = errors.New("most stores serve a test's few keys from memory, " +
	"so it is injected only by name")

// thirdPartyDiskSupport returns the disk faults that the cluster allows. It returns an error if the
// cluster refuses a named fault, or all faults.
func thirdPartyDiskSupport(c ThirdPartyDisks, names []string) (s faultSupport, err error) {
	var errs []error
	for _, m := range diskFaults.selectMakers(names) {
		refusalErr := c.RefusesDisk(m.Name)
		if refusalErr == nil && len(names) == 0 && m.Name == harness.DiskReadErrors {
			refusalErr = errRarelyRead
		}
		if refusalErr == nil {
			s.supported = append(s.supported, m.Name)
			continue
		}
		s.skipped = append(s.skipped, harness.Skip{Kind: DiskKind, Name: m.Name, Why: refusalErr.Error()})
		errs = append(errs, fmt.Errorf("nemesis %s: cannot inject %q: %w", DiskKind, m.Name, refusalErr))
	}

	if len(names) == 0 && len(s.supported) > 0 {
		return s, nil
	}
	return s, errors.Join(errs...)
}

// confinePermanentDamage moves all file damage to the same count nodes, and makes it permanent.
func confinePermanentDamage(r *rand.Rand, faults []harness.Fault, nodes []harness.NodeID, count int) {
	var minority []harness.NodeID
	for _, i := range r.Perm(len(nodes))[:min(count, len(nodes))] {
		minority = append(minority, nodes[i])
	}
	slices.Sort(minority)
	for i, f := range faults {
		if f.Disk.HarmsFile() {
			faults[i].Nodes, f.Disk.Stays = slices.Clone(minority), true
		}
	}
}

// avoidPossiblyExitedNodes moves a fault that needs a live node to another node, if all its own
// nodes may have exited because of disk faults. It drops the fault if no node is available.
func (d *Disk) avoidPossiblyExitedNodes(faults []harness.Fault, nodes []harness.NodeID) (plan []harness.Fault) {
	if d.damagedNodes == 0 {
		return faults
	}

	for _, f := range faults {
		if f.EndsProcesses() || f.LeavesDamage() || f.Kind == MembershipKind || len(f.Links) > 0 || len(f.Nodes) == 0 {
			plan = append(plan, f)
			continue
		}

		down := nodesDeadAround(faults, f.Start)
		for _, o := range faults {
			failing := o.FailsDiskIO() && f.Kind != DiskKind && f.Start < o.Stop+killAvoidanceMargin
			for _, n := range o.Nodes {
				down[n] = down[n] || (o.LeavesDamage() || failing) && o.Start-killAvoidanceMargin < f.Start
			}
		}

		up := func(n harness.NodeID) bool { return !down[n] }
		if !slices.ContainsFunc(f.Nodes, up) {
			peers := d.layout.InRoleOf(f.Nodes[0], nodes)
			i := slices.IndexFunc(peers, up)
			if i < 0 {
				continue
			}
			f.Nodes = []harness.NodeID{peers[i]}
		}
		plan = append(plan, f)
	}
	return plan
}

// damagePermanently injects permanent damage. The nodes may be dead or paused, because the damage
// must not move to other nodes.
func (d *Disk) damagePermanently(ctx context.Context, e evidenceRecorder, c harness.Cluster, f harness.Fault) error {
	cl, k, err := diskAndKiller(c)
	if err != nil || !hasCapability[permanentDamager](c) {
		e.addProblem("damage can stay only in Docker containers")
		return fmt.Errorf("inject %s: the cluster cannot leave damage in place", f.ID)
	}

	reg := d.registry()
	var errs []error
	for _, n := range f.Nodes {
		reg.tolerateExit(n, exitCauseDamagedFiles, k)
		disturb := func() error { return e.damageFiles(ctx, c, n, f) }
		if f.Disk.AtRest() {
			err = d.changeFilesWhileDead(ctx, e, phaseDuring, k, n, f, disturb)
		} else {
			err = disturb()
		}
		if err != nil {
			e.addProblem("no file of %s was damaged: %v", n, err)
			errs = append(errs, fmt.Errorf("damage the disk of %s: %w", n, err))
			continue
		}
		e.recordDamagedFileCount(ctx, cl, n)
		e.Injected = e.now()
	}
	return errors.Join(errs...)
}

// endPermanentDamageFault heals a fault whose damage is permanent. For the fault "old", this is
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
		hit, err := cl.Disturbed(ctx, n)
		refused := slices.Contains(d.registry().dead[n], exitCauseDamagedFiles)
		if refused {
			e.addProbe(phaseDuring, fmt.Sprintf("%s has refused to run on a damaged disk", n), true, true)
		}
		if hit > 0 && (f.Disk.Old || refused && !f.Disk.Empty) {
			err = d.changeFilesWhileDead(ctx, e, phaseAfter, k, n, f, func() error {
				return e.applyAndRecordDamage(ctx, c, phaseAfter, n, func() error { return cl.Undisturb(ctx, n) })
			})
		}
		if err = errors.Join(err, cl.LeaveDamage(ctx, n)); err != nil {
			e.addProblem("the fault did not end on %s: %v", n, err)
			errs = append(errs, fmt.Errorf("end the damage of %s: %w", n, err))
		}
	}

	if len(errs) == 0 {
		e.Healed = e.now()
	}
	return errors.Join(errs...)
}

// changeFilesWhileDead kills a node, changes its files, and starts it again unless another fault
// keeps it dead. The node may refuse to start.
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
	reg.markDead(n, f.ID)
	removeFaultMark(reg.dead, n, exitCauseDamagedFiles) // it may start this time
	err := k.Kill(ctx, n)
	if err == nil {
		err = change()
	}
	err = errors.Join(err, restartDeadNode(ctx, reg, k, n, f.ID))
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
