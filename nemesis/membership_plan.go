package nemesis

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
)

// Names of the opt-in membership changes.
const (
	abortName   = "abort"
	rivalsName  = "rivals"
	evictName   = "evict"
	moveName    = "move"
	rebuildName = "rebuild"
	rewindName  = "rewind"
	weighName   = "weigh"
	zombieName  = "zombie"
	Tour        = "tour" // several overlapping changes, named "tour-join" and so on

	// Prefixes of a change's name that say when it happens.
	amidPrefix = "amid-" // a partition begins just before the change and ends with it
	latePrefix = "late-" // a partition has just ended
)

// membershipOperation returns the basic operation of a membership fault, without its prefix: join,
// leave, replace, evict, rebuild, rewind, weigh or zombie.
func membershipOperation(f harness.Fault) string {
	if f.Name == abortName || f.Name == rivalsName || f.Name == moveName {
		return weighName
	}
	for _, when := range []string{Tour + "-", latePrefix, amidPrefix} {
		if rest, ok := strings.CutPrefix(f.Name, when); ok {
			return rest
		}
	}
	return f.Name
}

// isPartOfTour reports whether the change is part of a tour: other changes may overlap it.
func isPartOfTour(f harness.Fault) bool { return strings.HasPrefix(f.Name, Tour+"-") }

// isDuringPartition reports whether a change of this name is made during a partition.
func isDuringPartition(name string) bool { return strings.HasPrefix(name, amidPrefix) }

// addsMachine reports whether a change adds a machine.
func addsMachine(f harness.Fault) bool {
	return slices.Contains([]string{"join", "replace", evictName, zombieName, rewindName}, membershipOperation(f))
}

// Plan schedules changes one at a time. Each added machine gets a unique name.
func (m *Membership) Plan(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	t := m.Timing
	for _, d := range []struct {
		field *time.Duration
		value time.Duration
	}{
		{&t.FaultMin, 8 * time.Second},
		{&t.FaultMax, 12 * time.Second},
		{&t.GapMin, 15 * time.Second},
		{&t.GapMax, 25 * time.Second},
	} {
		*d.field = cmp.Or(*d.field, d.value)
	}

	if slices.Contains(m.Names, Tour) {
		return planMembershipTour(r, nodes, span)
	}

	// A change that a partition blocks needs to last long enough for the store's timers to fire.
	if slices.ContainsFunc(m.Names, isDuringPartition) {
		t.FaultMin, t.FaultMax = max(t.FaultMin, amidDurationMin), max(t.FaultMax, amidDurationMax)
		t.Head = max(t.Head, 2*amidPartitionLeadTime)
	}

	plan := m.supportedKind().planFaults(r, nodes, span, t, m.Names)
	added := len(nodes)
	for i := range plan {
		if addsMachine(plan[i]) {
			added++
			plan[i].Spare = harness.NodeID(fmt.Sprintf("n%d", added))
		}
	}
	return plan
}

// planMembershipTour plans one tour over the whole load: five members grow to seven, go back to
// five, and shrink to four, one of which is then wiped and replaced. The times are fractions of the
// load, which should last two minutes in containers.
func planMembershipTour(r *rand.Rand, nodes []harness.NodeID, span time.Duration) []harness.Fault {
	whom := r.Perm(len(nodes))
	var plan []harness.Fault
	for i, step := range []struct {
		sort        string
		from, until float64 // fractions of the load
		// indexes from 1 into the shuffled nodes and the added machines; 0: none
		node, spare int
	}{
		{"join", 0.05, 0.46, 0, 1},
		{"join", 0.17, 0.34, 0, 2},
		{"leave", 0.56, 0.92, 1, 0},
		{"replace", 0.68, 0.80, 2, 3},
	} {
		f := harness.Fault{
			ID:    fmt.Sprintf("f%d", i+1),
			Kind:  MembershipKind,
			Name:  Tour + "-" + step.sort,
			Start: time.Duration(step.from * float64(span)),
			Stop:  time.Duration(step.until * float64(span)),
		}
		if step.node > 0 {
			f.Nodes = []harness.NodeID{nodes[whom[step.node-1]]}
		}
		if step.spare > 0 {
			f.Spare = harness.NodeID(fmt.Sprintf("n%d", len(nodes)+step.spare))
		}
		plan = append(plan, f)
	}
	return plan
}

// dropDamageBeforeChanges drops permanent file damage that is planned before the last membership
// change ends. A damaged node may never run again, so a change could not complete. And a disk that
// the change wipes would be one more loss than the store has to survive.
//
// A store that must recover from replaced data keeps those faults, except on a node that a change
// is removing.
func dropDamageBeforeChanges(plan []harness.Fault) []harness.Fault {
	var over time.Duration
	for _, f := range plan {
		if f.Kind == MembershipKind {
			over = max(over, f.Stop)
		}
	}

	return slices.DeleteFunc(slices.Clone(plan), func(f harness.Fault) bool {
		changesItsNode := func(m harness.Fault) bool {
			return m.Kind == MembershipKind && m.Start < f.Stop && f.Start < m.Stop+quietTimeAfterChange &&
				slices.ContainsFunc(m.Nodes, func(n harness.NodeID) bool { return slices.Contains(f.Nodes, n) })
		}
		return f.LeavesDamage() && f.Start < over || isPermanentDamage(f) && slices.ContainsFunc(plan, changesItsNode)
	})
}
