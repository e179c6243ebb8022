package collision

import (
	"math"
	"slices"

	"cartwheel/harness/checker/index"
)

// chanceMax is the highest probability with which unrelated losses may look like collisions.
const chanceMax = 0.01

// evidence counts what became of the acknowledged puts of a run.
type evidence struct {
	kept, overwritten int // puts with a rival that survived
	alone, lostAlone  int // puts without a rival
}

func (e *evidence) add(k clockedKey, s scope) {
	for i := range k.Writes {
		w := &k.Writes[i]
		if !w.Acked() || w.Tombstone {
			continue
		}

		rivals := k.rivalsOf(i)
		if len(rivals) == 0 {
			e.alone++
			if !k.survives(w) {
				e.lostAlone++
			}
		}

		rivals = slices.DeleteFunc(rivals, func(r *index.Write) bool { return r.Tombstone || !k.survives(r) })
		sameNode := func(r *index.Write) bool { return k.nodeOf(r) == k.nodeOf(w) }
		switch {
		case len(rivals) == 0, s == perKey && slices.ContainsFunc(rivals, sameNode):
		case !k.survives(w):
			e.overwritten++
		case k.wasReadWith(w, rivals[0]):
			e.kept++
		}
	}
}

// showsCollisions reports whether most puts with a rival were lost, and too many for chance.
func (e *evidence) showsCollisions() bool {
	lossRate := float64(e.lostAlone+1) / float64(e.alone+2) // Laplace's rule of succession
	return e.overwritten > 2*e.kept && math.Pow(2*lossRate, float64(e.overwritten-e.kept)) < chanceMax
}
