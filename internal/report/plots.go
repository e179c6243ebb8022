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

// A figure is a plot with its legend and caption.
type figure struct {
	Title, Caption string
	Legend         []legendEntry
	SVG            template.HTML
}

// A legendEntry is a mark in the colour of its role, and what it means.
type legendEntry struct{ Mark, Role, Label string }

// A sketch is a plot that is not rendered yet, because all plots of a page must get the same
// margins.
type sketch struct {
	title, caption string
	plot           *plot.Plot
	legend         []legendEntry
}

// figures draws the plots. It returns none for a history without client operations.
func (a *analysis) figures() ([]figure, error) {
	if a.requestCount == 0 {
		return nil, nil
	}
	sketches := []sketch{a.latencyPlot(), a.ratePlot()}
	if a.versioned {
		sketches = append(sketches, a.siblingPlot())
	}
	if s, ok := a.visibilityPlot(); ok {
		sketches = append(sketches, s)
	}
	var margin vg.Length
	for _, s := range sketches {
		margin = max(margin, s.plot.DataCanvas(frame(vgsvg.New(plotWidth, plotHeight), 0)).Min.X)
	}
	out := make([]figure, len(sketches))
	for i, s := range sketches {
		canvas := vgsvg.New(plotWidth, plotHeight)
		own := s.plot.DataCanvas(frame(canvas, 0)).Min.X
		// Use one margin, so that the time axes of all plots line up.
		s.plot.Draw(frame(canvas, margin-own))
		var buf bytes.Buffer
		if _, err := canvas.WriteTo(&buf); err != nil {
			return nil, fmt.Errorf("draw %q: %w", s.title, err)
		}
		// The backend has escaped the texts.
		out[i] = figure{s.title, s.caption, s.legend, template.HTML(themed(buf.String(), s.title))}
	}
	return out, nil
}

func frame(canvas *vgsvg.Canvas, left vg.Length) draw.Canvas {
	return draw.Crop(draw.New(canvas), 4+left, -14, 2, -2)
}

func outcomes() []harness.Kind { return []harness.Kind{harness.OK, harness.Info, harness.Fail} }

func (a *analysis) latencyPlot() sketch {
	p := a.newPlot("latency")
	p.Y.Scale = plot.LogScale{}
	p.Y.Tick.Marker = latencyTicks{}
	clouds := map[harness.Kind]*cloud{}
	low, high := math.Inf(1), math.Inf(-1)
	for _, kind := range outcomes() {
		clouds[kind] = &cloud{kind: kind, ink: outcomeRole(kind), occupied: make(map[[2]int32]bool)}
	}

	// Of a long history, keep one point in each cell of about a pixel.
	const exactPointsMax, cellsPerDecade = 50_000, 60
	cellTime := max(1, (a.load[1]-a.load[0])/time.Duration(plotWidth))
	for r := range a.requests.All() {
		s := max(a.endOf(r)-r.Inv.Time, time.Microsecond).Seconds()
		low, high = min(low, s), max(high, s)
		cl := clouds[r.Done.Kind]
		cl.count++
		if a.requestCount > exactPointsMax {
			cell := [2]int32{int32((r.Inv.Time - a.load[0]) / cellTime), int32(cellsPerDecade * math.Log10(s))}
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
	p.Y.Max *= math.Pow(p.Y.Max/p.Y.Min, a.headroom())
	p.Add(grid{}, a.bands())
	s := sketch{
		title: "Latency of every operation", plot: p,
		caption: "Each mark is one operation, at the time of its invocation. The outcome of an “info” operation is unknown.",
	}
	marks := map[harness.Kind]string{harness.OK: "◆", harness.Info: "▲", harness.Fail: "✕"}
	for _, kind := range outcomes() {
		p.Add(clouds[kind])
		label := fmt.Sprintf("%s %s", kind, thousands(clouds[kind].count))
		s.legend = append(s.legend, legendEntry{marks[kind], outcomeRole(kind).name, label})
	}
	return s
}

func (a *analysis) ratePlot() sketch {
	p := a.newPlot("operations per second")
	b := a.buckets()
	rates, most := a.rates(b)
	p.Y.Min, p.Y.Max = 0, niceAbove(most)*(1+a.headroom())
	p.Y.Tick.Marker = countTicks{top: niceAbove(most)}
	p.Add(grid{}, a.bands())
	s := sketch{
		title: "Rate by outcome", plot: p,
		caption: fmt.Sprintf("Completions per second, in %s of the load.", b.each()),
	}
	for _, kind := range outcomes() {
		p.Add(steps{
			buckets: b, values: rates[kind], end: a.load[1].Seconds(), ink: outcomeRole(kind),
			width: 1.8,
		})
		s.legend = append(s.legend, legendEntry{"━", outcomeRole(kind).name, string(kind)})
	}
	return s
}

// rates returns the completions per second in each bucket, by outcome, and the highest rate (at
// least 1).
func (a *analysis) rates(b buckets) (rates map[harness.Kind][]float64, most float64) {
	rates, most = map[harness.Kind][]float64{}, 1
	for _, kind := range outcomes() {
		rates[kind] = make([]float64, b.count)
	}
	for r := range a.requests.All() {
		rates[r.Done.Kind][b.of(a.endOf(r))]++
	}
	last := a.load[1].Seconds() - b.start(b.count-1)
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

// buckets divide the load into intervals of whole seconds, one second each if possible. The last
// bucket includes the remainder, because a bucket of a few milliseconds would look like a drop in
// throughput.
type buckets struct {
	from, width float64 // seconds
	count       int     // at least 1
}

func (a *analysis) buckets() buckets {
	from := a.began().Seconds()
	span := max(a.load[1].Seconds()-from, 1)
	width := math.Ceil(span / bucketsMax)
	return buckets{from, width, max(1, int(span/width))}
}

// of returns the index of the bucket that contains t.
func (b buckets) of(t time.Duration) int {
	return int(min(max((t.Seconds()-b.from)/b.width, 0), float64(b.count-1)))
}

// start is when a bucket begins, in seconds.
func (b buckets) start(i int) float64 { return b.from + float64(i)*b.width }

// each describes the bucket width for a caption.
func (b buckets) each() string {
	if b.width == 1 {
		return "each second"
	}
	return fmt.Sprintf("each %s seconds", thousands(int(b.width)))
}

func (a *analysis) siblingPlot() sketch {
	p := a.newPlot("siblings")
	b := a.buckets()
	most, mean, reads := make([]float64, b.count), make([]float64, b.count),
		make([]float64, b.count)
	top := 1.0
	for r := range a.requests.All() {
		if r.Inv.F != harness.Get || r.Done.Kind != harness.OK {
			continue
		}
		i, n := b.of(a.endOf(r)), float64(r.Done.LiveSiblings)
		most[i], mean[i], reads[i] = max(most[i], n), mean[i]+n, reads[i]+1
		top = max(top, n)
	}
	for i := range mean {
		if mean[i] /= reads[i]; reads[i] == 0 {
			mean[i], most[i] = math.NaN(), math.NaN()
		}
	}
	p.Y.Min, p.Y.Max = 0, niceAbove(top)*(1+a.headroom())
	p.Y.Tick.Marker = countTicks{top: niceAbove(top)}
	end := a.load[1].Seconds()
	p.Add(grid{}, a.bands(),
		steps{buckets: b, values: most, end: end, ink: roleInfo, width: 1.8},
		steps{buckets: b, values: mean, end: end, ink: roleMean, width: 1.8})
	return sketch{
		title: "Siblings per read", plot: p,
		caption: fmt.Sprintf("Live siblings that reads returned, in %s of the load.", b.each()),
		legend:  []legendEntry{{"━", roleInfo.name, "most"}, {"━", roleMean.name, "mean"}},
	}
}
