package nemesis

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/grudge"
)

const (
	// time after a membership change that is kept free of partitions, pauses and kills
	quietTimeAfterChange = 12 * time.Second
	// how long before a membership change movePartitionsBeforeChanges starts a partition
	partitionLeadTime = time.Second
	// delay from the end of a partition to a "late" membership change
	lateChangeDelay         = 100 * time.Millisecond
	partitionNodesUpTimeMax = 2 * time.Second // part of each partition that is kept free of node faults
	minAdjustedLength       = time.Second     // adjustments drop faults that they make shorter than this
)

// keepNodesUpInPartitions moves pauses, kills and disk faults out of the first or the last part of
// each partition. If no node ran, the partition would drop no packet and a minority would
// acknowledge no write, so the run would be unknown. The part is chosen at random, so that some
// faults still overlap an end of a partition. A conflicting fault is shortened or dropped.
func keepNodesUpInPartitions(r *rand.Rand, faults []harness.Fault) []harness.Fault {
	plan := slices.Clone(faults)
	for _, p := range faults {
		if p.Kind != PartitionKind {
			continue
		}

		room := min(partitionNodesUpTimeMax, (p.Stop-p.Start)/2)
		from, to := p.Start, p.Start+room
		if r.IntN(2) == 0 {
			from, to = p.Stop-room, p.Stop
		}

		trimFaultsFromInterval(plan, from, to, stopsNodesOrDisks)
	}
	return dropTooShort(plan, faults)
}

// dropTooShort drops the faults that an adjustment has made shorter than a second.
func dropTooShort(plan, before []harness.Fault) (kept []harness.Fault) {
	for i, f := range plan {
		if lasts, planned := f.Stop-f.Start,
			before[i].Stop-before[i].Start; lasts >= min(minAdjustedLength, planned) {
			kept = append(kept, f)
		}
	}
	return kept
}

// clearFaultsAfterChanges moves partitions, pauses and kills out of the seconds after each
// membership change. The change is reverted then, which needs all nodes and would never finish if
// they were partitioned every few seconds. Faults are still injected while the change is made. The
// changes of a tour overlap, so the seconds before each of them are kept free too.
func clearFaultsAfterChanges(faults []harness.Fault) []harness.Fault {
	plan := slices.Clone(faults)
	for _, m := range faults {
		if m.Kind != MembershipKind {
			continue
		}
		trimFaultsFromInterval(plan, m.Stop, m.Stop+quietTimeAfterChange, separatesNodes)
		if isPartOfTour(m) {
			trimFaultsFromInterval(plan, m.Start-quietTimeAfterChange, m.Start-partitionLeadTime, separatesNodes)
		}
	}
	return dropReplacedNodePartitions(dropTooShort(plan, faults))
}

// clearFaultsAfterDisasters keeps partitions, pauses and kills out of the recovery from a disaster.
// That recovery blocks links itself, so a partition could not be verified meanwhile.
func clearFaultsAfterDisasters(faults []harness.Fault) []harness.Fault {
	plan := slices.Clone(faults)
	for _, f := range faults {
		if f.Kind == DiskKind && f.Name == harness.DiskDisaster {
			trimFaultsFromInterval(plan, f.Stop-killAvoidanceMargin, f.Stop+2*runTimeOnOldDisk, separatesNodes)
		}
	}
	return dropTooShort(plan, faults)
}

func separatesNodes(f harness.Fault) bool { return stopsNodes(f) || f.Kind == PartitionKind }

func stopsNodesOrDisks(f harness.Fault) bool { return stopsNodes(f) || f.Kind == DiskKind }

// trimFaultsFromInterval shortens the faults that conflict, so that none is active between from and
// to.
func trimFaultsFromInterval(plan []harness.Fault, from, to time.Duration, conflicts func(harness.Fault) bool) {
	for i := range plan {
		f := &plan[i]
		switch {
		case !conflicts(*f) || f.Stop <= from || to <= f.Start:
		case f.Start < from:
			f.Stop = from
		default:
			f.Start = max(to, 0)
			f.Stop = max(f.Stop, f.Start)
		}
	}
}

// movePartitionsBeforeChanges picks half of the membership changes at random, and moves the next
// partition to start a second before each. A change propagates within moments, so otherwise it
// would be nearly complete when the partition begins.
func movePartitionsBeforeChanges(r *rand.Rand, faults []harness.Fault) []harness.Fault {
	plan := slices.Clone(faults)
	for _, m := range faults {
		if m.Kind != MembershipKind || r.IntN(2) == 0 || isDuringPartition(m.Name) {
			continue
		}
		for i := range plan {
			if f := &plan[i]; f.Kind == PartitionKind && m.Start < f.Start && f.Start < m.Stop &&
				m.Start > partitionLeadTime {
				lasts := f.Stop - f.Start
				f.Start = m.Start - partitionLeadTime
				f.Stop = f.Start + lasts
				break
			}
		}
	}
	return plan
}

// rescheduleLateChanges moves each "late" membership change to the end of the nearest partition,
// when writes from the partition have not yet reached their owners. The change targets a node
// outside the partition's named side, because such a node has the writes that the others lack.
func rescheduleLateChanges(faults []harness.Fault) []harness.Fault {
	plan := slices.Clone(faults)
	for i := range plan {
		m := &plan[i]
		if m.Kind != MembershipKind || !strings.HasPrefix(m.Name, latePrefix) {
			continue
		}

		var ends *harness.Fault
		for j := range faults {
			if p := &faults[j]; p.Kind == PartitionKind && !p.OfClients() &&
				(ends == nil || (p.Stop-m.Start).Abs() < (ends.Stop-m.Start).Abs()) {
				ends = p
			}
		}
		if ends == nil {
			continue
		}

		m.Start, m.Stop = ends.Stop+lateChangeDelay, ends.Stop+lateChangeDelay+m.Stop-m.Start
		if len(m.Nodes) == 0 || !slices.Contains(ends.Nodes, m.Nodes[0]) {
			continue
		}

		for _, l := range ends.Links {
			if l.To != harness.Clients && !slices.Contains(ends.Nodes, l.To) {
				m.Nodes = []harness.NodeID{l.To}
			}
		}
	}
	return plan
}

// Timing of a membership change that is made during a partition.
const (
	amidDurationMin = 18 * time.Second // minimum duration
	amidDurationMax = 22 * time.Second // maximum duration, exclusive
	// the partition starts this much earlier, so that nodes have detected it when the change is
	// requested
	amidPartitionLeadTime = 3 * time.Second
)

// extendPartitionsOverChanges extends the nearest partition to cover each "amid" membership change,
// and drops the partitions that this one would overlap. The change targets the most isolated node,
// so that this node does not learn of it.
func extendPartitionsOverChanges(faults []harness.Fault) []harness.Fault {
	plan := slices.Clone(faults)
	for i := range plan {
		m := &plan[i]
		if m.Kind != MembershipKind || !isDuringPartition(m.Name) {
			continue
		}

		var around *harness.Fault
		for j := range plan {
			if p := &plan[j]; p.Kind == PartitionKind && !p.OfClients() && p.Stop > p.Start &&
				(around == nil || (p.Start-m.Start).Abs() < (around.Start-m.Start).Abs()) {
				around = p
			}
		}
		if around == nil {
			continue
		}

		around.Start, around.Stop = max(0, m.Start-amidPartitionLeadTime), m.Stop
		if n := mostIsolatedNode(*around); n != "" {
			m.Nodes = []harness.NodeID{n}
		}

		for j := range plan {
			if p := &plan[j]; p.Kind == PartitionKind && p != around && p.Start < around.Stop && around.Start < p.Stop {
				p.Stop = p.Start
			}
		}
	}

	return slices.DeleteFunc(plan, func(f harness.Fault) bool {
		return f.Kind == PartitionKind && f.Stop <= f.Start
	})
}

// mostIsolatedNode returns the node with the most blocked incoming links. Ties go to a node that
// the partition names, and then to the first by name.
func mostIsolatedNode(p harness.Fault) (least harness.NodeID) {
	deaf := make(map[harness.NodeID]int)
	for _, l := range p.Links {
		deaf[l.To] += 2
	}

	for _, n := range p.Nodes {
		if deaf[n] > 0 {
			deaf[n]++
		}
	}

	for _, n := range slices.Sorted(maps.Keys(deaf)) {
		if n != harness.Clients && deaf[n] > deaf[least] {
			least = n
		}
	}
	return least
}

// dropReplacedNodePartitions drops partitions that block only links of a node that is being
// replaced. That node is dead, so nothing would be sent over the links.
func dropReplacedNodePartitions(faults []harness.Fault) []harness.Fault {
	return slices.DeleteFunc(slices.Clone(faults), func(p harness.Fault) bool {
		gone := nodesReplacedBetween(faults, p.Start, p.Start+minAdjustedLength)
		return p.Kind == PartitionKind && len(p.Links) > 0 && !slices.ContainsFunc(p.Links, func(l harness.Link) bool {
			return !slices.Contains(gone, l.From) && !slices.Contains(gone, l.To)
		})
	})
}

// nodesReplacedBetween lists the nodes that are being replaced between from and to.
func nodesReplacedBetween(faults []harness.Fault, from, to time.Duration) (gone []harness.NodeID) {
	for _, m := range faults {
		if m.Kind == MembershipKind && (membershipOperation(m) == "replace" || membershipOperation(m) == rewindName) &&
			m.Start < to && from < m.Stop+quietTimeAfterChange {
			gone = append(gone, m.Nodes...)
		}
	}
	return gone
}

// killAvoidanceMargin is how long before and after a planned kill other faults avoid its nodes:
// faults take time to begin and to heal.
const killAvoidanceMargin = 2 * time.Second

// avoidDeadNodes moves node faults away from nodes that are planned to be dead, where they could
// not be verified. It drops a fault if no node is available. Kills may target any node: a kill of
// a paused node ends the pause.
func avoidDeadNodes(faults []harness.Fault, nodes []harness.NodeID, layout harness.Layout) []harness.Fault {
	// Move disk faults last: they need running nodes, so they depend on where the other faults end
	// up.
	faults = avoidDeadNodesIf(faults, nodes, layout, func(f harness.Fault) bool { return f.Kind != DiskKind })
	return avoidDeadNodesIf(faults, nodes, layout, func(f harness.Fault) bool { return f.Kind == DiskKind })
}

func avoidDeadNodesIf(
	faults []harness.Fault, nodes []harness.NodeID, layout harness.Layout, applies func(harness.Fault) bool,
) []harness.Fault {
	var plan []harness.Fault
	for _, f := range faults {
		if f.EndsProcesses() || f.Kind == MembershipKind || len(f.Links) > 0 ||
			len(f.Nodes) == 0 || isPermanentDamage(f) || !applies(f) {
			plan = append(plan, f)
			continue
		}
		dead := nodesDeadAround(faults, f.Start)

		// A replaced node would be gone before Heal can verify the fault on it.
		for _, n := range nodesReplacedBetween(faults, f.Start, f.Stop+killAvoidanceMargin) {
			dead[n] = true
		}
		if f.Kind == DiskKind {
			lacksQuorum := func(n harness.NodeID) bool {
				return !hasRunningQuorum(faults, layout.InRoleOf(n, nodes), f)
			}
			if slices.ContainsFunc(nodes, lacksQuorum) {
				continue
			}
			maps.Copy(dead, mostlyStoppedNodes(faults, nodes, f))
		}

		whom := slices.DeleteFunc(slices.Clone(f.Nodes), func(n harness.NodeID) bool { return dead[n] })
		for _, n := range layout.InRoleOf(f.Nodes[0], nodes) {
			if len(whom) < len(f.Nodes) && !dead[n] && !slices.Contains(whom, n) {
				whom = append(whom, n)
			}
		}

		if len(whom) > 0 {
			slices.Sort(whom)
			f.Nodes = whom
			plan = append(plan, f)
		}
	}
	return plan
}

// nodesDeadAround lists the nodes that are planned to be dead around a time, and those that a
// membership change has removed then, whose disks may be idle.
func nodesDeadAround(faults []harness.Fault, at time.Duration) map[harness.NodeID]bool {
	dead := make(map[harness.NodeID]bool)
	for _, k := range faults {
		if (k.EndsProcesses() || k.Kind == MembershipKind) && k.Start-killAvoidanceMargin < at &&
			at < k.Stop+killAvoidanceMargin {
			for _, n := range k.Nodes {
				dead[n] = true
			}
		}
	}
	return dead
}

// givePacketFaultsOpenLink gives each packet fault at least one link that carries packets: one that
// no partition blocks and that has no node being replaced. A fault without such a link gets all
// links, or another pair if it affected a single pair.
func givePacketFaultsOpenLink(faults []harness.Fault, nodes []harness.NodeID) []harness.Fault {
	plan := slices.Clone(faults)
	for i := range plan {
		f := &plan[i]
		if f.Kind != PacketKind {
			continue
		}

		links, cut := grudge.All(nodes), make(map[harness.Link]bool)
		gone := nodesReplacedBetween(faults, f.Start, f.Stop)
		for _, l := range links {
			cut[l] = slices.Contains(gone, l.From) || slices.Contains(gone, l.To)
		}

		for _, p := range faults {
			if p.Kind == PartitionKind && p.Start < f.Stop && f.Start < p.Stop {
				for _, l := range p.Links {
					cut[l] = true
				}
			}
		}

		if slices.ContainsFunc(f.Links, func(l harness.Link) bool { return !cut[l] }) {
			continue
		}
		if free := slices.IndexFunc(links, func(l harness.Link) bool {
			return !cut[l]
		}); len(f.Links) == 2 && free >= 0 {
			links = []harness.Link{links[free], {From: links[free].To, To: links[free].From}}
		}
		f.Links = links
	}
	return plan
}

// diskUseTimeMin is how long a node must run during a disk fault to be sure to use its disk.
const diskUseTimeMin = 1500 * time.Millisecond

// mostlyStoppedNodes lists the nodes that are planned to be paused or dead for nearly all of a
// fault's time.
func mostlyStoppedNodes(faults []harness.Fault, nodes []harness.NodeID, f harness.Fault) map[harness.NodeID]bool {
	lazy := make(map[harness.NodeID]bool)
	for _, n := range nodes {
		runs := f.Stop - f.Start
		for _, o := range faults {
			if (stopsNodes(o) || o.Kind == MembershipKind) && slices.Contains(o.Nodes, n) {
				runs -= max(0, min(o.Stop, f.Stop)-max(o.Start, f.Start))
			}
		}
		if runs < min(diskUseTimeMin, (f.Stop-f.Start)/2) {
			lazy[n] = true
		}
	}
	return lazy
}

// hasRunningQuorum reports whether a majority of the nodes runs for long enough during a fault.
// Without one, requests are refused before any disk is used.
func hasRunningQuorum(faults []harness.Fault, nodes []harness.NodeID, f harness.Fault) bool {
	moments := []time.Duration{f.Start, f.Stop}
	for _, o := range faults {
		for _, at := range []time.Duration{o.Start, o.Stop} {
			if f.Start < at && at < f.Stop {
				moments = append(moments, at)
			}
		}
	}

	slices.Sort(moments)
	var long time.Duration
	for i, from := range moments[:len(moments)-1] {
		held := make(map[harness.NodeID]bool)
		for _, o := range faults {
			if stopsNodes(o) && o.Start <= from && from < o.Stop {
				for _, n := range o.Nodes {
					if slices.Contains(nodes, n) {
						held[n] = true
					}
				}
			}
		}
		if 2*len(held) < len(nodes) {
			long += moments[i+1] - from
		}
	}
	return long >= min(diskUseTimeMin, (f.Stop-f.Start)/2)
}
