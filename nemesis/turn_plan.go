package nemesis

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

// Turns plans kinds of fault one after another, each in its share of the load. A run can then have
// many kinds, and the store still recovers between them.
type Turns struct {
	TimeLimits     harness.TimeLimits
	TimingOverride schedule.Timing // times that override those of each kind
	// Windows adds faults that are aimed at moving data, see [harness.Trigger].
	Windows bool
	Events  []string // names of the target file's events, which such faults can wait for
	// Changes says that the run changes members. With Windows, a kind then gets no turn of its own
	// if it names only faults that are aimed at the changes.
	Changes bool

	// Outage is the length of the faults that test a claim of availability; 0: there are none. The
	// claim must hold while Tolerated of the cluster's Nodes are away.
	Outage           time.Duration
	Tolerated, Nodes int
}

// TombstoneLifetimeMax is the longest tombstone lifetime that a membership change outlasts.
const TombstoneLifetimeMax = 20 * time.Second

// Timing returns the times that the nemesis of a kind should have.
func (t Turns) Timing(kind string) schedule.Timing {
	least, spread, gap := t.TimeLimits.Notice+2*time.Second, time.Second, time.Second
	switch f := (harness.Fault{Kind: kind}); {
	case f.Does(harness.RunsTask | harness.HoldsThread):
		least, spread = time.Second, time.Second
	case f.Does(harness.DropsUnsynced | harness.TracesCalls): // what counts is the instant, not the absence
		least, spread, gap = 100*time.Millisecond, 200*time.Millisecond, 500*time.Millisecond
	case f.Does(harness.SkewsClocks | harness.ImpairsDisk): // no failure detector needs to notice them
		least, spread = 1500*time.Millisecond, 1500*time.Millisecond
	case f.Does(harness.ChangesMembers): // keys are deleted and collected before they move back
		least += 3 * time.Second
		if t.TimeLimits.Tombstones <= TombstoneLifetimeMax {
			least += t.TimeLimits.Tombstones
		}
	}

	g := t.TimingOverride
	return schedule.Timing{
		Head:     cmp.Or(g.Head, gap/2),
		Tail:     cmp.Or(g.Tail, gap/2),
		Gaps:     g.Gaps,
		FaultMin: cmp.Or(g.FaultMin, least),
		FaultMax: cmp.Or(g.FaultMax, least+spread),
		GapMin:   cmp.Or(g.GapMin, gap/2),
		GapMax:   cmp.Or(g.GapMax, gap),
	}
}

// Length returns how much of the load a kind needs, given as in "kill=one+behind".
func (t Turns) Length(title string) time.Duration {
	if t.hasNoOwnTurn(title) {
		return 0
	}
	return t.lengthOfTurn(title)
}

func (t Turns) lengthOfTurn(title string) time.Duration {
	kind, names, _ := strings.Cut(title, "=")
	timing := t.Timing(kind)
	length := timing.Head + timing.FaultMax + timing.Tail
	switch kind {
	case CrashKind, PowerKind, DiskKind, OperatorKind: // two faults
		length += timing.GapMax + timing.FaultMin
	case PartitionKind: // three
		length += 2 * (timing.GapMax + timing.FaultMin + time.Second)
	}

	if names != "" { // each of them once
		more := time.Duration(strings.Count(names, "+"))
		length = timing.Head + timing.FaultMax + more*(timing.GapMax+timing.FaultMax) + timing.Tail
		if kind == DiskKind { // twice, because a flush or a new log may undo the harm in time
			length *= 2
		}
	} else if t.Reserved(title) > 0 { // in place of one of them
		length -= timing.FaultMin
	}

	for name := range strings.SplitSeq(names, "+") {
		if IsSequence(kind, name) {
			length = max(3*timing.FaultMin, sequenceDurationMin) + sequenceGap
		}
	}
	return length + t.Reserved(title) + t.timeBeforeWindow(kind) + t.timeAfterWindow(kind)
}

// Of returns a nemesis whose parts take turns. n is one kind, or from [Compose] or
// [ComposeSupported].
func (t Turns) Of(n harness.Nemesis) harness.Nemesis {
	switch n := n.(type) {
	case *supportedNemeses:
		n.turns = &t
	case *composedNemesis:
		n.turns = &t
	case None:
	default:
		return t.Of(compose([]harness.Nemesis{n}))
	}
	return n
}

func (t Turns) plan(
	r *rand.Rand, parts []harness.Nemesis, nodes []harness.NodeID, layout harness.Layout, span time.Duration,
) (plan []harness.Fault) {
	parts = slices.Clone(parts)
	// After a disk fault a node may not run again.
	if i := slices.IndexFunc(parts, func(n harness.Nemesis) bool {
		return n.Name() == DiskKind || strings.HasPrefix(n.Name(), DiskKind+"=")
	}); i >= 0 {
		parts = slices.Concat(parts[:i], parts[i+1:], parts[i:i+1])
	}

	var total time.Duration // of the turns that are not planned yet
	weight := func(n harness.Nemesis) time.Duration {
		return t.Length(n.Name()) - t.Reserved(n.Name())
	}
	var samples, upgrades []harness.Fault
	for _, n := range parts {
		total += weight(n)
		samples = append(samples, n.Plan(r, nodes, 10*t.lengthOfTurn(n.Name()))...)
	}

	parts = slices.DeleteFunc(parts, func(n harness.Nemesis) bool { return t.hasNoOwnTurn(n.Name()) })
	for _, f := range samples {
		if f.Upgrade {
			f.Start, f.Stop = 0, max(span/100, 10*time.Millisecond)
			upgrades = append(upgrades, f)
		}
	}

	at := min(2*time.Second, span/10) // the store gets some data first
	left := span - at - at/2 - time.Duration(len(upgrades))*(span/50)
	add := func(faults []harness.Fault, length time.Duration) {
		for _, f := range faults {
			f.Start, f.Stop = at+f.Start, at+f.Stop
			plan = append(plan, f)
		}
		at += length
	}

	for _, n := range parts {
		reserved := t.Reserved(n.Name())
		if f, ok := t.longFault(r, n.Name(), dropFaultsOnSoleNodes(samples, layout)); ok && reserved < left {
			add([]harness.Fault{f}, reserved)
			left -= reserved
		}
	}

	for i, n := range parts {
		for j := range upgrades { // so that the other kinds meet mixed versions
			if j*len(parts)/len(upgrades) == i {
				add(upgrades[j:j+1], span/50)
			}
		}
		share := time.Duration(float64(left) * float64(weight(n)) / float64(total))
		own, used := t.planTurn(r, n, nodes, share, samples)
		add(own, used)
		left -= used // later kinds get the time in which no further fault of this one fits
		total -= weight(n)
	}
	return schedule.Merge(givePacketFaultsOpenLink(plan, nodes))
}

// planTurn plans the faults of one kind, and returns how much of its share they take.
func (t Turns) planTurn(
	r *rand.Rand, n harness.Nemesis, nodes []harness.NodeID, share time.Duration, samples []harness.Fault,
) (own []harness.Fault, used time.Duration) {
	kind, _, _ := strings.Cut(n.Name(), "=")
	before, after := min(t.timeBeforeWindow(kind), share/4), min(t.timeAfterWindow(kind), share/3)
	own = slices.DeleteFunc(n.Plan(r, nodes, share-before-after), func(f harness.Fault) bool {
		return f.Upgrade
	})
	if after > 0 && len(own) > 0 {
		opener := &own[len(own)-1]
		lagging := t.laggingMemberFault(r, *opener, nodes, samples, before)
		if lagging != nil {
			opener.Start += before
			opener.Stop += before
		}
		own = append(own, t.planWindowFaults(r, *opener, lagging, samples, after)...)
	}

	for _, f := range own {
		used = max(used, f.Stop+t.Timing(kind).Tail)
	}
	return own, min(used, share)
}
