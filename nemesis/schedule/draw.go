package schedule

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
)

// A Maker generates the faults with one kind and name.
type Maker struct {
	Kind  string
	Name  string
	Nodes int // minimum cluster size
	// Make chooses the fault's nodes and parameters: everything except its id, kind, name and
	// times. The result depends only on the arguments.
	Make func(r *rand.Rand, nodes []harness.NodeID) harness.Fault
	// OptIn marks an opt-in fault, which is injected only if it is named. Draw ignores this field.
	OptIn bool
	Doc   string // a description, if the name is not self-explanatory
}

// Timing sets the durations in a schedule: a fault-free head, then faults with gaps between them,
// then a fault-free tail. A zero field means its default.
type Timing struct {
	Head     time.Duration // before the first fault; default 2s
	Tail     time.Duration // after the last heal; default 3s
	FaultMin time.Duration // minimum length of a fault; default 3s
	FaultMax time.Duration // maximum length, exclusive; default 6s
	GapMin   time.Duration // minimum time from a heal to the next fault; default 2s
	GapMax   time.Duration // maximum time, exclusive; default 4s
	Gaps     string        // distribution of gaps, see [Gaps]; default GapsUniform
}

// Distributions of the gaps between faults.
const (
	GapsUniform = "uniform" // uniform between GapMin and GapMax
	GapsFixed   = "fixed"   // always GapMin
	// GapMin plus an exponentially distributed time; the mean gap is GapMax
	GapsExponential = "exponential"
)

// Gaps lists the distributions of gaps.
func Gaps() []string { return []string{GapsUniform, GapsFixed, GapsExponential} }

// randomGap draws the time to the next fault.
func (t Timing) randomGap(r *rand.Rand) time.Duration {
	switch t.Gaps {
	case GapsFixed:
		return t.GapMin
	case GapsExponential:
		return t.GapMin + time.Duration(r.ExpFloat64()*float64(t.GapMax-t.GapMin))
	}
	return randomDuration(r, t.GapMin, t.GapMax)
}

func (t Timing) withDefaults() Timing {
	t.Head = cmp.Or(t.Head, 2*time.Second)
	t.Tail = cmp.Or(t.Tail, 3*time.Second)
	t.FaultMin = cmp.Or(t.FaultMin, 3*time.Second)
	t.FaultMax = cmp.Or(t.FaultMax, 6*time.Second)
	t.GapMin = cmp.Or(t.GapMin, 2*time.Second)
	t.GapMax = cmp.Or(t.GapMax, 4*time.Second)
	return t
}

// scaledToFit shrinks all durations if necessary, so that at least one fault fits into span.
func (t Timing) scaledToFit(span time.Duration) Timing {
	if needed := t.Head + t.FaultMax + t.Tail; span < needed {
		f := float64(span) / float64(needed)
		for _, d := range []*time.Duration{&t.Head, &t.Tail, &t.FaultMin, &t.FaultMax, &t.GapMin, &t.GapMax} {
			*d = time.Duration(f * float64(*d))
		}
	}
	return t
}

// Draw schedules consecutive faults for a load of the given length. It goes through the makers in
// shuffled rounds, so that each is used once before any is used again. Makers that need more nodes
// than there are are skipped. If span is too short for one fault, all durations are scaled down.
func Draw(r *rand.Rand, nodes []harness.NodeID, span time.Duration, t Timing, makers []Maker) []harness.Fault {
	able := slices.DeleteFunc(slices.Clone(makers), func(m Maker) bool { return m.Nodes > len(nodes) })
	if len(able) == 0 || span <= 0 {
		return nil
	}

	t = t.withDefaults().scaledToFit(span)
	var faults []harness.Fault
	end := span - t.Tail
	for at := t.Head; ; {
		turn := len(faults) % len(able)
		if turn == 0 {
			r.Shuffle(len(able), func(i, j int) { able[i], able[j] = able[j], able[i] })
		}
		stop := at + randomDuration(r, t.FaultMin, t.FaultMax)
		if stop > end {
			if stop = end; stop < at+t.FaultMin { // shorten the last fault, down to FaultMin
				return faults
			}
		}
		m := able[turn]
		f := m.Make(r, nodes)
		f.ID, f.Kind, f.Name = fmt.Sprintf("f%d", len(faults)+1), m.Kind, m.Name
		f.Start, f.Stop = at, stop
		faults = append(faults, f)
		at = stop + t.randomGap(r)
	}
}

// Merge combines schedules, sorts the faults by start time and renumbers them.
func Merge(schedules ...[]harness.Fault) []harness.Fault {
	all := slices.Concat(schedules...)
	slices.SortStableFunc(all, func(a, b harness.Fault) int { return cmp.Compare(a.Start, b.Start) })
	for i := range all {
		all[i].ID = fmt.Sprintf("f%d", i+1)
	}
	return all
}

// randomDuration draws from [low, high), to the nanosecond.
func randomDuration(r *rand.Rand, low, high time.Duration) time.Duration {
	if high <= low {
		return low
	}
	return low + time.Duration(r.Int64N(int64(high-low)))
}
