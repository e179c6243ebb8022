package realnodes

import (
	"slices"

	"cartwheel/harness/hunt"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/failure"
)

// knownEvery is the distance between later rounds with a fault that has a known failure.
const knownEvery = 10

// An order decides what each round of a hunt may draw from. The zero value leaves all to [draw].
//
// Old failures come first, and then each kind of fault alone, the least tried first. A kind with a
// known failure stays alone and becomes rare: with others, each failure would need experiments.
type order struct {
	old          []round
	first        []suite.FaultChoice
	workloads    []string // the least tried first
	known, usual []suite.FaultChoice
	offset       uint64 // rounds of earlier hunts
}

func newOrder(o suite.Offer, known failure.Known, s state) order {
	var kinds []string
	for name := range known.Failures {
		if _, needed := failure.Split(name); len(needed) == 1 {
			kinds = append(kinds, needed[0])
		}
	}
	or := order{offset: s.Rounds, workloads: slices.Clone(o.Workloads)}
	or.known, or.usual = split(o.Faults, kinds...)
	if s.Rounds > 0 {
		or.first = slices.Clone(or.usual)
	}
	slices.SortStableFunc(or.first, func(a, b suite.FaultChoice) int {
		return s.Tried[hunt.FaultRow(a.Kind)] - s.Tried[hunt.FaultRow(b.Kind)]
	})
	slices.SortStableFunc(or.workloads, func(a, b string) int {
		return s.Tried[hunt.WorkloadRow(a)] - s.Tried[hunt.WorkloadRow(b)]
	})
	return or
}

// round returns the n-th round of a hunt.
func (or order) round(o suite.Offer, k suite.Knobs, n, seed uint64) round {
	if n < uint64(len(or.old)) {
		r := or.old[n]
		r.Seed = seed
		return r
	}
	if n -= uint64(len(or.old)); n < uint64(len(or.first)) {
		i := int(n) % len(or.workloads)
		o.Faults, o.Workloads = or.first[n:n+1], slices.Concat(or.workloads[i:], or.workloads[:i])
		return draw(o, k, 0, seed)
	}
	n += or.offset - uint64(len(or.first))
	if len(or.known) == 0 {
		return draw(o, k, n, seed)
	}
	if len(or.usual) > 0 {
		// The first such round follows one of each other kind.
		shifted := n + knownEvery - 1 - uint64(min(len(or.usual), knownEvery-1))
		if shifted%knownEvery < knownEvery-1 {
			o.Faults = or.usual
			return draw(o, k, n-shifted/knownEvery, seed)
		}
		n = shifted / knownEvery
	}
	count := uint64(len(or.known))
	o.Faults = or.known[n%count:][:1]
	return draw(o, k, n/count, seed)
}
