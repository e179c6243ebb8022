package timeline

import (
	"math"
	"time"

	"cartwheel/harness"
)

// Clocks says how far the nodes' wall clocks can be trusted. The zero value is for right clocks.
type Clocks struct {
	skews Faults
	// Scripts are users' faults, which may set any clock, but must restore it.
	Scripts Spans
}

// Clocks returns what the faults have done to clocks.
func (all Faults) Clocks() Clocks {
	isSkew := func(w Window) bool { return w.Fault.Skew != nil || w.Fault.Does(harness.SkewsClocks) }
	scripts := all.With(harness.RunsUserCode).Where(func(w Window) bool { return !isSkew(w) })
	return Clocks{skews: all.Where(isSkew), Scripts: scripts.Spans()}
}

// WithoutScripts assumes that no script has set a clock.
func (c Clocks) WithoutScripts() Clocks { return Clocks{skews: c.skews} }

// WereSkewedBy reports whether a fault had set a clock by a time. A healed fault counts too, because
// its effect lives on in logical clocks and in timestamps that lie in the future.
func (c Clocks) WereSkewedBy(at time.Duration) bool {
	return len(c.skews) > 0 && c.skews[0].Begun <= at
}

// SkewMax returns by how much skews may have lengthened or shortened an interval, as any node has
// measured it. A skew also counts for a while after its heal, because a hybrid logical clock stays
// ahead until real time has caught up.
func (c Clocks) SkewMax(from, to time.Duration) (sum time.Duration) {
	for i := range c.skews {
		w := &c.skews[i]
		if w.Begun > to || w.Fault.Skew == nil {
			continue
		}

		drift := math.Abs(w.Fault.Skew.Drift) * float64(min(w.To, to)-w.Begun)
		if most := w.Fault.Skew.Offset.Abs() + time.Duration(drift); from-most <= w.To {
			sum += most
		}
	}
	return sum
}
