package property

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// A keyPlacement is where a key is after the load, before the final reads can repair it.
type keyPlacement struct {
	owners      []harness.NodeID // nil if they are not known
	copies      []*operation     // the reads of the owners, or of all nodes if owners is nil
	failedRead  *operation       // a failed read of such a copy
	anomalyKind string           // the anomaly, if any
	exemption   exemption.ID     // why the copies may differ
	spare       bool             // the differing copy may be a spare one, on a non-owner

	copiesWithValue, want int // copies that have a value, and how many should
}

// finalOwners returns the owners on which the nodes' last answers agree. Only answers between the
// end of the load and until count. It returns nil if there are no such answers, or if the answers
// agree on fewer than N owners.
func (s *copySamples) finalOwners(k *sampledKey, until time.Duration) []harness.NodeID {
	owners, _ := s.ownersIn(k.finalOwnerListsByNode(until))
	if len(owners) < max(1, min(s.terms.Replication.N, len(k.readsAfterLoad))) {
		return nil
	}
	return owners
}

func (s *copySamples) finalPlacement(k *sampledKey) (p keyPlacement) {
	until := timeline.Forever
	if len(k.finalRounds) > 0 {
		until = k.finalRounds[0][0].inv.Time
	}

	var last *operation
	if len(k.acked) > 0 {
		last = k.acked[len(k.acked)-1]
	}

	p.owners = s.finalOwners(k, until)
	p.want = min(s.terms.Replication.N, len(k.readsAfterLoad))
	elsewhere := false
	for _, n := range slices.Sorted(maps.Keys(k.readsAfterLoad)) {
		read := k.readsAfterLoad[n]
		switch {
		case s.mayHaveExpired(k, last, read.done.Time):
			return keyPlacement{owners: p.owners, exemption: exemption.Expired}
		case s.isExcusedByDamage(n):
			p.want--
		case p.owners != nil && !slices.Contains(p.owners, n):
			elsewhere = elsewhere || read.outcome == harness.OK && !isEmptyCopy(read)
		case read.outcome != harness.OK:
			p.failedRead = read
			p.want--
		default:
			p.copies = append(p.copies, read)
		}
	}

	if p.owners != nil {
		p.want = len(p.copies)
	}

	held := slices.DeleteFunc(slices.Clone(p.copies), isEmptyCopy)
	p.copiesWithValue = len(held)
	empty, equal := len(p.copies)-len(held), largestEqualGroup(held)
	mustExist := len(k.acked) > 0 && len(k.deletes) == 0
	enough := p.owners == nil && (equal >= p.want || !mustExist && empty >= p.want)
	switch {
	case len(p.copies) < min(2, s.terms.Replication.N, len(k.readsAfterLoad)) || len(p.copies) == 0:
		p.exemption = exemption.UnreadCopy
	case len(held) == 0 && !mustExist:
	case len(held) == 0 && !elsewhere: // other checkers report a lost key
		p.exemption = exemption.MissingCopy
	case equal >= max(p.want, len(held)):
	case enough && s.mayHaveLeftoverCopies():
		p.exemption = exemption.UnknownOwners
	case len(held) < p.want && len(k.deletes) == 0:
		p.anomalyKind = finalstate.MissingReplicaKind
	default:
		p.anomalyKind = finalstate.DivergentKind
		p.spare = enough && s.spareCopies
	}
	return p
}

// isExcusedByDamage reports whether a node's copies are left out because of damage, which may need an
// operator's repair. A store that claims convergence must itself refill a node that serves after a
// rollback or a wipe.
func (s *copySamples) isExcusedByDamage(n harness.NodeID) bool {
	mustBeRefilled := s.terms.Replication.Converges && !s.states.HasCorruptedFiles(n) && !s.states[n].Refuses
	return s.states.IsDamaged(n) && !mustBeRefilled
}

// countReplicationCase counts the key for the claim that the store keeps N copies. A key that
// rightly has no value is not counted.
func (p keyPlacement) countReplicationCase(replicated *claim.CaseCounter) {
	switch {
	case p.failedRead != nil:
		replicated.Exempt(exemption.UnreadCopy)
	case p.copiesWithValue > 0 && p.copiesWithValue >= p.want:
		replicated.Pass()
	case p.exemption != "":
		replicated.Exempt(p.exemption)
	case p.anomalyKind != "":
		replicated.Exempt(exemption.MissingCopy)
	}
}

// largestEqualGroup returns the size of the largest group of equal copies.
func largestEqualGroup(copies []*operation) (most int) {
	for _, a := range copies {
		n := 0
		for _, b := range copies {
			if showSameValue(a, b) {
				n++
			}
		}
		most = max(most, n)
	}
	return most
}

// undecidedKeyCounts counts the keys whose copies neither confirm nor refute convergence.
type undecidedKeyCounts struct {
	late, changedLate, spare, unread int
	readError                        string // of the first unread key
}

func (u *undecidedKeyCounts) addUnread(failed *operation) {
	u.unread++
	u.readError = cmp.Or(u.readError, fmt.Sprintf("%s: %q", failed.inv.Node, failed.done.Error))
}

func (u *undecidedKeyCounts) unreadDoubt() string {
	return fmt.Sprintf("a local copy of %s could not be read (%s)", story.Count(u.unread, "key", "keys"), u.readError)
}

// compareOwnerCopies reports a key whose copy is missing on an owner, or differs between owners. If
// the store claims that copies converge, the runner has already reread such keys until its
// deadline.
func (c *replicasCheck) compareOwnerCopies(k *sampledKey) {
	if len(k.readsAfterLoad) == 0 { // the key was sampled only during the load
		return
	}

	p := c.finalPlacement(k)
	c.replication.add(k, p)
	if p.failedRead != nil {
		c.undecided.addUnread(p.failedRead)
	}
	if p.owners != nil {
		c.knownOwnerCases.Pass()
	} else {
		c.knownOwnerCases.Exempt(exemption.UnknownOwners)
	}

	c.checkOwnerAgreement(k, c.convergenceWaitOver)
	c.checkZoneSpread(k, p, c.convergenceWaitOver)

	claimed, reported := c.terms.Replication.Converges, false
	switch {
	case p.anomalyKind == "" && len(k.ops) == 0: // nothing was written that could differ
	case p.anomalyKind == "" && k.hasChangedLate(p.copies):
		c.undecided.changedLate++
		c.convergenceCases.Exempt(exemption.Unconverged)
	case p.anomalyKind == "" && slices.ContainsFunc(p.copies, isLateRead):
		c.convergenceCases.Exempt(exemption.Unconverged)
	case p.anomalyKind == "" && p.exemption == "" && p.failedRead == nil:
		c.convergenceCases.Pass()
	case p.anomalyKind == "":
		c.convergenceCases.Exempt(cmp.Or(p.exemption, exemption.UnreadCopy))
	// Repair may need the node that is missing.
	case claimed && (!c.convergenceWaitOver || p.failedRead != nil || len(c.states.UnavailableDamagedNodes()) > 0):
		c.undecided.late++
		c.convergenceCases.Exempt(exemption.Unconverged)
	case claimed && p.spare:
		c.undecided.spare++
		c.convergenceCases.Exempt(exemption.UnknownOwners)
	default:
		c.convergenceCases.Violate()
		reported = claimed
		c.reportIfClaimed(k, p.anomalyKind, claimed, len(k.ops), func() harness.Anomaly {
			return c.explainPlacement(k, p, finalstate.EndOfLoad(c.outline))
		})
	}

	switch {
	case reported && p.anomalyKind == finalstate.MissingReplicaKind:
		c.replicaCountCases.Violate()
	case p.failedRead == nil && p.copiesWithValue > 0 && p.copiesWithValue >= p.want &&
		p.copiesWithValue < min(c.terms.Replication.N, len(c.nodes)):
		c.replicaCountCases.Exempt(exemption.TooFewNodes)
	default:
		p.countReplicationCase(&c.replicaCountCases)
	}
}

func isLateRead(read *operation) bool { return read.inv.Action == harness.LateRead }

// hasChangedLate reports whether one of the last copies still had another value after the time to
// settle.
func (k *sampledKey) hasChangedLate(copies []*operation) bool {
	return slices.ContainsFunc(copies, func(last *operation) bool {
		return slices.ContainsFunc(k.copies[last.inv.Node], func(read *operation) bool {
			return isLateRead(read) && !showSameValue(read, last)
		})
	})
}

// convergenceDoubts returns the reasons why the claim of convergence could not be decided.
func (c *replicasCheck) convergenceDoubts() (doubts []string) {
	if late := c.undecided.late; late > 0 {
		doubts = append(doubts, fmt.Sprintf("the copies of %s differ, but the store had not "+
			"finished", story.Count(late, "key", "keys")))
	}
	if late := c.undecided.changedLate; late > 0 {
		doubts = append(doubts, fmt.Sprintf("the copies of %s converged only after the time to settle had passed: "+
			"raise --settle if the store may take longer", story.Count(late, "key", "keys")))
	}
	if spare := c.undecided.spare; spare > 0 {
		doubts = append(doubts, spareCopyDoubt(spare))
	}
	if c.terms.Replication.Converges && c.undecided.unread > 0 {
		doubts = append(doubts, c.undecided.unreadDoubt())
	}
	return doubts
}

func (s *copySamples) explainPlacement(k *sampledKey, p keyPlacement, loadEnd time.Duration) harness.Anomaly {
	what := "had different copies"
	if p.owners != nil {
		what = "was not the same on its owners " + story.Nodes(p.owners)
	} else if p.anomalyKind == finalstate.MissingReplicaKind {
		what = fmt.Sprintf("had fewer than N = %d copies", s.terms.Replication.N)
	}

	claimed := "The store claims that copies converge without reads."
	if s.terms.Repair == harness.RepairByOperator {
		claimed = "The store's repair command had succeeded, so its copies must converge."
	}

	evidence := slices.Concat(p.copies, k.acked[max(0, len(k.acked)-1):])
	return harness.Anomaly{
		Key: k.name,
		Ops: lineIndices(evidence...),
		Story: []string{
			fmt.Sprintf("Key %s %s, %s after the load and all faults had ended.",
				k.name, what, formatSeconds(p.copies[0].end-loadEnd)),
			claimed + " If it is slower, raise --settle.",
		},
	}
}
