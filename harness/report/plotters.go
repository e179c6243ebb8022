package report

import (
	"fmt"
	"math"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/internal/plaintext"
)

// bandLabelHeight is the height that one row of fault names takes at the top of a plot.
const bandLabelHeight = vg.Length(13)

// edgedBandWidthMin is the least width of an unnamed band with edges. They would hide a narrower
// one.
const edgedBandWidthMin = vg.Length(2)

// faultBands shades the time of each fault and writes its name at the top. Overlapping
// faults write theirs in different rows. A name is left out if the one before it is in the way.
type faultBands struct {
	windows []faultWindow
	rows    []int // row of each window's name
	depth   int   // rows in all
}

func (a *analysis) newFaultBands() faultBands {
	var injected []faultWindow
	for _, w := range a.windows {
		if w.Injected {
			injected = append(injected, w)
		}
	}
	rows, depth := assignRows(injected)
	return faultBands{injected, rows, depth}
}

// headroomMax caps the space for fault names, however many faults overlap.
const headroomMax = 2

// faultLabelHeadroom is the share of a plot's height to leave free for the names of faults.
func (a *analysis) faultLabelHeadroom() float64 {
	return min(max(0.06, float64(bandLabelHeight)*(float64(a.newFaultBands().depth)+0.5)/260), headroomMax)
}

// assignRows assigns each window the first free row, so that overlapping windows get different
// rows.
func assignRows(ws []faultWindow) (rows []int, depth int) {
	var free []float64 // when each row is free again
	for _, w := range ws {
		row := 0
		for row < len(free) && free[row] > w.Start.Seconds() {
			row++
		}
		if row == len(free) {
			free = append(free, 0)
		}
		free[row] = w.Stop.Seconds()
		rows = append(rows, row)
	}
	return rows, len(free)
}

func (b faultBands) Plot(c draw.Canvas, p *plot.Plot) {
	x, _ := p.Transforms(&c)
	labelEnds := make([]vg.Length, b.depth) // by row
	for i, w := range b.windows {
		left, right := x(w.Start.Seconds()), x(w.Stop.Seconds())
		c.FillPolygon(faultColorRole(w.Fault).color, []vg.Point{
			{X: left, Y: c.Min.Y},
			{X: right, Y: c.Min.Y},
			{X: right, Y: c.Max.Y},
			{X: left, Y: c.Max.Y},
		})
		if right-left >= edgedBandWidthMin || left >= labelEnds[b.rows[i]] {
			edge := draw.LineStyle{Color: roleBorder.color, Width: 0.5}
			c.StrokeLine2(edge, left, c.Min.Y, left, c.Max.Y)
			c.StrokeLine2(edge, right, c.Min.Y, right, c.Max.Y)
		}

		style := text.Style{
			Color: roleInk.color, Font: font.Font{Typeface: "Liberation", Variant: "Sans", Size: 10},
			YAlign: draw.YTop, Handler: p.TextHandler,
		}
		room := int((right - left) / 5.2)
		name := plaintext.Truncate(w.Fault.ID+" "+story.Fault(w.Fault), max(room, len(w.Fault.ID)))
		if row := b.rows[i]; left >= labelEnds[row] {
			c.FillText(style, vg.Point{X: left + 3, Y: c.Max.Y - 3 - bandLabelHeight*vg.Length(row)}, name)
			labelEnds[row] = right
			if room < len(w.Fault.ID) { // the name is wider than its band
				labelEnds[row] = left + style.Width(name+"  ")
			}
		}
	}
}

// gridLines draws a faint line at each labelled tick of the vertical axis.
type gridLines struct{}

func (gridLines) Plot(c draw.Canvas, p *plot.Plot) {
	_, y := p.Transforms(&c)
	for _, tick := range p.Y.Tick.Marker.Ticks(p.Y.Min, p.Y.Max) {
		if tick.Label != "" && tick.Value >= p.Y.Min && tick.Value <= p.Y.Max {
			c.StrokeLine2(draw.LineStyle{Color: roleGrid.color, Width: 0.6}, c.Min.X, y(tick.Value),
				c.Max.X, y(tick.Value))
		}
	}
}

// rings draws a ring around each point.
type rings plotter.XYs

func (points rings) Plot(c draw.Canvas, p *plot.Plot) {
	const radius = 6

	x, y := p.Transforms(&c)
	c.SetLineStyle(draw.LineStyle{Color: roleLost.color, Width: 1.8})
	for _, pt := range points {
		var ring vg.Path
		ring.Move(vg.Point{X: x(pt.X) + radius, Y: y(pt.Y)})
		ring.Arc(vg.Point{X: x(pt.X), Y: y(pt.Y)}, radius, 0, 2*math.Pi)
		c.Stroke(ring)
	}
}

// marksMax limits the marks of one outcome, and so the size of the page. That many already fill
// the plot.
const marksMax = 12_000

// pointCloud draws the points of one outcome as a single path, which keeps the page small. Each
// outcome has its own shape, so that color is not needed. Points in the same grid cell are drawn
// once, and the grid is coarsened until at most marksMax remain.
type pointCloud struct {
	kind     harness.Kind
	color    colorRole
	points   plotter.XYs
	count    int               // of operations, several of which may share a point
	occupied map[[2]int32]bool // the cells that have a point
}

func (cl *pointCloud) Plot(c draw.Canvas, p *plot.Plot) {
	x, y := p.Transforms(&c)
	cells := make([][2]float64, len(cl.points))
	for i, pt := range cl.points {
		cells[i] = [2]float64{float64(x(pt.X)), float64(y(pt.Y))}
	}

	cell := 0.5
	for ; ; cell *= 1.5 {
		cells = snapToGrid(cells, cell)
		if len(cells) <= marksMax {
			break
		}
	}

	var path vg.Path
	for _, at := range cells {
		path = appendMarker(path, cl.kind, vg.Point{X: vg.Length(at[0]), Y: vg.Length(at[1])})
	}
	cl.paint(c, path)
}

// snapToGrid moves points to a grid with the given cell size, and removes duplicates.
func snapToGrid(points [][2]float64, cell float64) [][2]float64 {
	seen := make(map[[2]float64]bool, len(points))
	var out [][2]float64
	for _, p := range points {
		at := [2]float64{math.Round(p[0]/cell) * cell, math.Round(p[1]/cell) * cell}
		if !seen[at] {
			seen[at] = true
			out = append(out, at)
		}
	}
	return out
}

func (cl *pointCloud) paint(c draw.Canvas, path vg.Path) {
	c.SetColor(cl.color.color)
	if cl.kind == harness.Fail {
		c.SetLineStyle(draw.LineStyle{Color: cl.color.color, Width: 1.2})
		c.Stroke(path)
		return
	}
	c.Fill(path)
}

func appendMarker(path vg.Path, kind harness.Kind, at vg.Point) vg.Path {
	line := func(d ...vg.Length) {
		for i := 0; i < len(d); i += 2 {
			pt := vg.Point{X: at.X + d[i], Y: at.Y + d[i+1]}
			if i == 0 {
				path.Move(pt)
			} else {
				path.Line(pt)
			}
		}
	}

	switch kind {
	case harness.OK:
		line(-1.5, 0, 0, 1.5, 1.5, 0, 0, -1.5)
		path.Close()
	case harness.Fail:
		line(-2.5, -2.5, 2.5, 2.5)
		line(-2.5, 2.5, 2.5, -2.5)
	default:
		line(-3, -2.2, 3, -2.2, 0, 3)
		path.Close()
	}
	return path
}

// stepLine draws one value for each bucket as a staircase; NaN leaves a gap.
type stepLine struct {
	timeBuckets
	values []float64
	end    float64 // where the last step ends; default: as wide as the others
	color  colorRole
	width  vg.Length
}

func (s stepLine) style() draw.LineStyle { return draw.LineStyle{Color: s.color.color, Width: s.width} }

func (s stepLine) Plot(c draw.Canvas, p *plot.Plot) {
	x, y := p.Transforms(&c)
	var line []vg.Point
	for i, v := range s.values {
		if math.IsNaN(v) {
			c.StrokeLines(s.style(), line)
			line = nil
			continue
		}
		left, right := s.start(i), min(s.start(i+1), p.X.Max)
		if i == len(s.values)-1 && s.end > 0 {
			right = s.end
		}
		line = append(line, vg.Point{X: x(left), Y: y(v)}, vg.Point{X: x(right), Y: y(v)})
	}

	if len(line) > 0 {
		c.StrokeLines(s.style(), line)
	}
}

// secondTicks marks round numbers of seconds since the axis began, about eight of them.
type secondTicks struct{}

func (secondTicks) Ticks(lo, hi float64) []plot.Tick {
	ticks := roundTicks(0, hi-lo, roundStep((hi-lo)/8, 1))
	for i := range ticks {
		ticks[i].Value += lo
	}
	return ticks
}

// countAxisTicks marks round numbers up to top, about four of them.
type countAxisTicks struct{ top float64 }

func (t countAxisTicks) Ticks(lo, _ float64) []plot.Tick {
	return roundTicks(lo, t.top, roundStep(t.top/4, 1))
}

func roundTicks(lo, hi, step float64) []plot.Tick {
	var ticks []plot.Tick
	for v := math.Ceil(lo/step) * step; v <= hi+step/1e6; v += step {
		ticks = append(ticks, plot.Tick{Value: v, Label: GroupDigits(int(math.Round(v)))})
	}
	return ticks
}

// roundStep returns the smallest of unit times 1, 2, 5, 10, 20, ... that is at least want.
func roundStep(want, unit float64) float64 {
	step := unit
	for factors := []float64{2, 2.5, 2}; step < want; factors = append(factors[1:], factors[0]) {
		step *= factors[0]
	}
	return step
}

// roundUpAxisEnd rounds v up to a round number for the end of an axis.
func roundUpAxisEnd(v float64) float64 {
	step := roundStep(v/4, 1)
	return math.Ceil(v/step) * step
}

// latencyTicks marks decades of seconds with their unit.
type latencyTicks struct{}

func (latencyTicks) Ticks(lo, hi float64) []plot.Tick {
	var ticks []plot.Tick
	for e := math.Floor(math.Log10(lo)); math.Pow(10, e) <= hi*1.001; e++ {
		v := math.Pow(10, e)
		label := ""
		switch {
		case v >= 0.999:
			label = fmt.Sprintf("%.0f s", v)
		case v >= 0.000999:
			label = fmt.Sprintf("%.0f ms", v*1e3)
		default:
			label = fmt.Sprintf("%.0f µs", v*1e6)
		}
		ticks = append(ticks, plot.Tick{Value: v, Label: label})
	}
	return ticks
}
