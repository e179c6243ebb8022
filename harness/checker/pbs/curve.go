package pbs

import (
	"fmt"
	"math/bits"
	"time"
)

// A Curve measures the share of gets that see the newest write, by the time since that write was
// acknowledged, and the share that the model predicts. Its buckets double in width, starting at
// one millisecond.
type Curve struct {
	steps     [stepsMax]curvePoint
	Predicted *Prediction // nil: no prediction
}

type curvePoint struct {
	seen, all int
	predicted float64 // sum of the predicted probabilities
}

const stepsMax = 20 // up to nine minutes

// Add records a get that began after this delay since the newest acknowledgement, and whether it
// saw that write.
func (v *Curve) Add(after time.Duration, seen bool) {
	p := &v.steps[min(bits.Len64(uint64(after/time.Millisecond)), stepsMax-1)]
	p.all++
	if seen {
		p.seen++
	}
	if v.Predicted != nil {
		p.predicted += v.Predicted.visibleProbabilityAfter(after)
	}
}

// Into adds the curve to figures. Each point is named by the upper bound of its bucket, for
// example "visible_within/4ms", and comes with its number of gets. If there is a prediction, Into
// also adds its points and the N, R and W that it assumes.
func (v *Curve) Into(figures map[string]float64) {
	for step, p := range v.steps {
		if p.all == 0 {
			continue
		}
		name := fmt.Sprintf("%dms", 1<<step)
		figures["visible_within/"+name] = float64(p.seen) / float64(p.all)
		figures["visible_within_reads/"+name] = float64(p.all)
		if v.Predicted != nil {
			figures["visible_predicted/"+name] = p.predicted / float64(p.all)
		}
	}
	if p := v.Predicted; p != nil {
		figures["predicted_n"], figures["predicted_r"], figures["predicted_w"] = float64(p.n),
			float64(p.r), float64(p.w)
	}
}
