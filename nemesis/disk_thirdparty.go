package nemesis

import (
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

// errRarelyRead is why read-errors is not a default fault for a third-party store.
var errRarelyRead = errors.New("most stores serve a test's few keys from memory, " +
	"so it is injected only by name")

// thirdPartyDiskSupport returns the disk faults that the cluster allows. It returns an error if the
// cluster refuses a named fault, or all faults. The default includes rollback and wipe if the store
// claims to survive them.
func thirdPartyDiskSupport(c ThirdPartyDisks, names []string) (s faultSupport, err error) {
	var errs []error
	makers := diskFaults.selectMakers(names)
	for _, name := range toleratedDiskLosses(c) {
		if len(names) == 0 {
			makers = append(makers, diskFaults.selectMakers([]string{name})...)
		}
	}

	for _, m := range makers {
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

// toleratedDiskLosses returns those of the faults that replace a node's data which the store claims
// to survive.
func toleratedDiskLosses(c ThirdPartyDisks) (names []string) {
	for _, name := range []string{harness.DiskRollback, harness.DiskWipe} {
		if optIn, ok := c.(optInCluster); ok && optIn.OnlyByName(DiskKind+"="+name) == nil {
			names = append(names, name)
		}
	}
	return names
}

// DiskFaultOn returns a named disk fault as [Disk.Plan] would plan it for a cluster.
func DiskFaultOn(c harness.Cluster, name string, d harness.DiskFault) harness.DiskFault {
	if thirdParty, ok := c.(ThirdPartyDisks); ok {
		d.Stays, d.Tolerated = d.HarmsFile(), slices.Contains(toleratedDiskLosses(thirdParty), name)
	}
	return d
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
