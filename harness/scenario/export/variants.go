package export

import (
	"slices"

	"cartwheel/harness"
)

// variants returns the drafts to try in place of d, the likeliest first.
func (d draft) variants(p harness.Plan) []draft {
	hasFault := slices.ContainsFunc(d.steps, func(s step) bool { return s.fault != nil })
	hasWait := slices.ContainsFunc(d.steps, func(s step) bool { return s.wait > 0 })

	switch {
	case !hasFault && hasWait && slices.ContainsFunc(d.steps, step.hasRacingWrites):
		return []draft{d.withoutWaits(), d}
	case hasFault && d.hasFreshKeys && len(d.owners) == 0 && p.Terms.Replication.N < len(p.Nodes):
		// A fresh key may have other owners than the nodes of the faults, and the client cannot
		// tell.
		sameKey := d
		sameKey.hasFreshKeys = false
		return []draft{d, sameKey}
	}
	return []draft{d}
}

// withoutWaits returns a draft that has time for many more rounds.
func (d draft) withoutWaits() draft {
	d.steps = slices.Clone(d.steps)
	for i := range d.steps {
		d.steps[i].wait, d.steps[i].isBurst = 0, false
	}

	d.rounds = roundsFor(d)
	d.omissions = append(slices.Clip(d.omissions), "the waits between the requests")
	return d
}
