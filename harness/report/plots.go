package report

import (
	"bytes"
	"fmt"
	"html/template"
	"math"
	"slices"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"

	"cartwheel/harness"
)

// plotWidth and plotHeight are the intrinsic size of a plot; the page scales it.
const (
	plotWidth  = vg.Length(920)
	plotHeight = vg.Length(330)
)

// A renderedPlot is a plot with its legend and caption.
type renderedPlot struct {
	Title, Caption string
	Legend         []legendEntry
	SVG            template.HTML
}

// A legendEntry is a mark in the colour of its role, and what it means.
type legendEntry struct{ Mark, Role, Label string }

// An unrenderedPlot is a plot that is not rendered yet, because all plots of a page must get the
// same margins.
type unrenderedPlot struct {
	title, caption string
	plot           *plot.Plot
	legend         []legendEntry
}

// drawPlots draws the plots. It returns none for a history without client operations.
func (a *analysis) drawPlots() ([]renderedPlot, error) {
	if a.requestCount == 0 {
		return nil, nil
	}

	sketches := []unrenderedPlot{a.latencyPlot(), a.throughputPlot()}
	if a.hasSiblingsOrContexts {
		sketches = append(sketches, a.siblingPlot())
	}

	var margin vg.Length
	for _, p := range sketches {
		margin = max(margin, p.plot.DataCanvas(plotArea(vgsvg.New(plotWidth, plotHeight), 0)).Min.X)
	}

	out := make([]renderedPlot, len(sketches))
	for i, p := range sketches {
		canvas := vgsvg.New(plotWidth, plotHeight)
		own := p.plot.DataCanvas(plotArea(canvas, 0)).Min.X
		// Use one margin, so that the time axes of all plots line up.
		p.plot.Draw(plotArea(canvas, margin-own))
		var buf bytes.Buffer
		if _, err := canvas.WriteTo(&buf); err != nil {
			return nil, fmt.Errorf("draw %q: %w", p.title, err)
		}
		// The backend has escaped the texts.
		out[i] = renderedPlot{p.title, p.caption, p.legend, template.HTML(applyTheme(buf.String(), p.title))}
	}
	return out, nil
}

func plotArea(canvas *vgsvg.Canvas, left vg.Length) draw.Canvas {
	return draw.Crop(draw.New(canvas), 4+left, -14, 2, -2)
}

func outcomeKinds() []harness.Kind { return []harness.Kind{harness.OK, harness.Info, harness.Fail} }

func (a *analysis) latencyPlot() unrenderedPlot {
	p := a.newPlot("latency")
	p.Y.Scale = plot.LogScale{}
	p.Y.Tick.Marker = latencyTicks{}
	clouds := map[harness.Kind]*pointCloud{}
	low, high := math.Inf(1), math.Inf(-1)
	for _, kind := range outcomeKinds() {
		clouds[kind] = &pointCloud{kind: kind, color: outcomeColorRole(kind), occupied: make(map[[2]int32]bool)}
	}

	// Of a long history, keep one point in each cell of about a pixel.
	const exactPointsMax, cellsPerDecade = 50_000, 60
	cellTime := max(1, (a.loadBounds[1]-a.loadBounds[0])/time.Duration(plotWidth))
	for r := range a.requests.All() {
		s := max(a.endTimeOf(r)-r.Inv.Time, time.Microsecond).Seconds()
		low, high = min(low, s), max(high, s)
		cl := clouds[r.Done.Kind]
		cl.count++
		if a.requestCount > exactPointsMax {
			cell := [2]int32{int32((r.Inv.Time - a.loadBounds[0]) / cellTime), int32(cellsPerDecade * math.Log10(s))}
			if cl.occupied[cell] {
				continue
			}
			cl.occupied[cell] = true
		}
		cl.points = append(cl.points, plotter.XY{X: r.Inv.Time.Seconds(), Y: s})
	}
	// Whole decades, with room above for the names of the faults.
	p.Y.Min = math.Pow(10, math.Floor(math.Log10(low)))
	p.Y.Max = math.Pow(10, math.Ceil(math.Log10(high*1.01)))
	p.Y.Max *= math.Pow(p.Y.Max/p.Y.Min, a.faultLabelHeadroom())
	p.Add(gridLines{}, a.newFaultBands())
	s := unrenderedPlot{
		title:   "Latency of every operation",
		plot:    p,
		caption: "Each mark is one operation, at the time of its invocation.",
	}
	marks := map[harness.Kind]string{harness.OK: "◆", harness.Info: "▲", harness.Fail: "✕"}
	for _, kind := range outcomeKinds() {
		p.Add(clouds[kind])
		label := fmt.Sprintf("%s %s", outcomeName(kind), GroupDigits(clouds[kind].count))
		s.legend = append(s.legend, legendEntry{marks[kind], outcomeColorRole(kind).name, label})
	}

	if rings := a.violationRings(); len(rings) > 0 {
		p.Add(rings)
		s.legend = append(s.legend, legendEntry{"◯", roleLost.name, "violation"})
		s.caption += " A ring marks each violation that is explained above; for a lost write it marks the write."
	}
	return s
}

// violationRings returns the point of one client operation for each violation that the page explains.
func (a *analysis) violationRings() (points rings) {
	for _, f := range a.res.Findings {
		if f.Verdict != harness.Invalid {
			continue
		}

		for _, an := range f.Anomalies[:min(len(f.Anomalies), anomaliesMax)] {
			c := a.lostWrite(an)
			if op, ok := opThatDatesAnomaly(an, a.ops); c == nil && ok && op.Process >= 0 {
				c = a.callByLine[op.Index]
			}
			if c != nil {
				latency := max(c.latency(), time.Microsecond)
				points = append(points, plotter.XY{X: c.inv.Time.Seconds(), Y: latency.Seconds()})
			}
		}
	}
	return points
}

func (a *analysis) throughputPlot() unrenderedPlot {
	p := a.newPlot("operations per second")
	b := a.newTimeBuckets()
	rates, most := a.completionRates(b)
	p.Y.Min, p.Y.Max = 0, roundUpAxisEnd(most)*(1+a.faultLabelHeadroom())
	p.Y.Tick.Marker = countAxisTicks{top: roundUpAxisEnd(most)}
	p.Add(gridLines{}, a.newFaultBands())
	u := unrenderedPlot{
		title: "Rate by outcome", plot: p,
		caption: fmt.Sprintf("Completions per second, in %s of the load.", b.describeWidth()),
	}

	for _, kind := range outcomeKinds() {
		p.Add(stepLine{
			timeBuckets: b, values: rates[kind], end: a.loadBounds[1].Seconds(), color: outcomeColorRole(kind),
			width: 1.8,
		})
		u.legend = append(u.legend, legendEntry{"━", outcomeColorRole(kind).name, outcomeName(kind)})
	}
	return u
}

// completionRates returns the completions per second in each bucket, by outcome, and the highest
// rate (at least 1).
func (a *analysis) completionRates(b timeBuckets) (rates map[harness.Kind][]float64, most float64) {
	rates, most = map[harness.Kind][]float64{}, 1
	for _, kind := range outcomeKinds() {
		rates[kind] = make([]float64, b.count)
	}

	for r := range a.requests.All() {
		rates[r.Done.Kind][b.indexOf(a.endTimeOf(r))]++
	}

	last := a.loadBounds[1].Seconds() - b.start(b.count-1)
	for _, r := range rates {
		for i := range r[:b.count-1] {
			r[i] /= b.width
		}
		r[b.count-1] /= max(last, 1)
		most = max(most, slices.Max(r))
	}
	return rates, most
}

// bucketsMax limits the buckets of a plot, whatever the timestamps are. More would be narrower
// than a pixel.
const bucketsMax = 3600

// timeBuckets divide the load into intervals of whole seconds, one second each if possible. The
// last bucket includes the remainder, because a bucket of a few milliseconds would look like a drop
// in throughput.
type timeBuckets struct {
	from, width float64 // seconds
	count       int     // at least 1
}

func (a *analysis) newTimeBuckets() timeBuckets {
	from := a.axisOrigin().Seconds()
	span := max(a.loadBounds[1].Seconds()-from, 1)
	width := math.Ceil(span / bucketsMax)
	return timeBuckets{from, width, max(1, int(span/width))}
}

// indexOf returns the index of the bucket that contains t.
func (b timeBuckets) indexOf(t time.Duration) int {
	return int(min(max((t.Seconds()-b.from)/b.width, 0), float64(b.count-1)))
}

// start is when a bucket begins, in seconds.
func (b timeBuckets) start(i int) float64 { return b.from + float64(i)*b.width }

// describeWidth describes the bucket width for a caption.
func (b timeBuckets) describeWidth() string {
	if b.width == 1 {
		return "each second"
	}
	return fmt.Sprintf("each %s seconds", GroupDigits(int(b.width)))
}

func (a *analysis) siblingPlot() unrenderedPlot {
	p := a.newPlot("siblings")
	b := a.newTimeBuckets()
	most, mean, reads := make([]float64, b.count), make([]float64, b.count), make([]float64, b.count)
	top := 1.0
	for r := range a.requests.All() {
		if r.Inv.F != harness.Get || r.Done.Kind != harness.OK {
			continue
		}
		i, n := b.indexOf(a.endTimeOf(r)), float64(r.Done.LiveSiblings)
		most[i], mean[i], reads[i] = max(most[i], n), mean[i]+n, reads[i]+1
		top = max(top, n)
	}

	for i := range mean {
		if mean[i] /= reads[i]; reads[i] == 0 {
			mean[i], most[i] = math.NaN(), math.NaN()
		}
	}

	p.Y.Min, p.Y.Max = 0, roundUpAxisEnd(top)*(1+a.faultLabelHeadroom())
	p.Y.Tick.Marker = countAxisTicks{top: roundUpAxisEnd(top)}
	end := a.loadBounds[1].Seconds()
	p.Add(gridLines{}, a.newFaultBands(), stepLine{timeBuckets: b, values: most, end: end, color: roleInfo, width: 1.8},
		stepLine{timeBuckets: b, values: mean, end: end, color: roleMean, width: 1.8})
	return unrenderedPlot{
		title:   "Siblings per read",
		plot:    p,
		caption: fmt.Sprintf("Live siblings that reads returned, in %s of the load.", b.describeWidth()),
		legend:  []legendEntry{{"━", roleInfo.name, "most"}, {"━", roleMean.name, "mean"}},
	}
}
