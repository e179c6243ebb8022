package property

import (
	"context"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/history/batch"
)

// FinalCopies tells the runner what the last reads of the local copies have shown.
type FinalCopies struct {
	// Unconverged has the keys whose copies should be read again: those with a copy that differs,
	// is missing or could not be read. If the store does not claim that copies converge, it has
	// such keys only until enough keys have confirmed that the store keeps N copies. It always has
	// the keys for which nodes name conflicting owners.
	Unconverged map[string]bool
	// Equal has the keys whose replicas have all been read, agree, and lack no acknowledged write.
	Equal map[string]EqualCopies
}

// EqualCopies is what all replicas of a key have.
type EqualCopies struct {
	Nodes  []harness.NodeID // that have shown it
	values []string
}

// AreShownBy reports whether a successful read has the values of the copies.
func (c EqualCopies) AreShownBy(read harness.Op) bool {
	return slices.Equal(liveValues(read), c.values)
}

func liveValues(read harness.Op) (values []string) {
	for _, s := range index.Live(read.Siblings) {
		values = append(values, strings.Clone(s.Value))
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// CompareFinalCopies compares the copies that were read after the load.
func CompareFinalCopies(ctx context.Context, terms harness.Terms, h *batch.History) FinalCopies {
	s := collectSamples(ctx, terms, h)
	all := FinalCopies{Unconverged: map[string]bool{}, Equal: map[string]EqualCopies{}}
	unsettled, counts := make(map[string]bool), make(replicationCounts)
	var replicated claim.CaseCounter

	for _, keys := range s.batches() {
		for _, k := range keys {
			p, name := s.finalPlacement(k), strings.Clone(k.name)
			p.countReplicationCase(&replicated)
			counts.add(k, p)

			switch {
			case s.hasOwnerConflict(k):
				all.Unconverged[name] = true
			case p.anomalyKind != "" || p.failedRead != nil && s.successfulReads > 0:
				unsettled[name] = true
			case p.exemption == "" && s.nonEmptyReads > 0 && p.want >= max(terms.Replication.N, 1):
				if copies, areCurrent := k.equalCopiesOf(p); areCurrent {
					all.Equal[name] = copies
				}
			}
		}
	}

	if terms.Replication.Converges || replicated.Result("").Outcome != harness.ClaimHeld ||
		s.underReplicationDoubts(counts) != nil {
		maps.Copy(all.Unconverged, unsettled)
	}
	return all
}

// equalCopiesOf leaves out the nodes that lack the key, unless all do.
func (k *sampledKey) equalCopiesOf(p keyPlacement) (c EqualCopies, areCurrent bool) {
	for _, read := range p.copies {
		if p.copiesWithValue == 0 || !isEmptyCopy(read) {
			c.Nodes, c.values = append(c.Nodes, read.inv.Node), liveValues(*read.done)
			areCurrent = len(FinalState{Type: k.typ}.writesMissingFrom(k.keyHistory, read)) == 0
		}
	}
	return c, areCurrent
}
