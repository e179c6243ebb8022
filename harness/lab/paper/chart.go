package paper

import (
	"fmt"
	"image/color"
	"io"
	"math"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

// chartWidth and chartHeight are the size of a chart.
const (
	chartWidth  = 16 * vg.Centimeter
	chartHeight = 9 * vg.Centimeter
)

// lineColors are the colours of lines. People who cannot tell red from green can distinguish them.
var lineColors = []color.RGBA{
	{10, 110, 200, 255},
	{220, 90, 20, 255},
	{10, 130, 110, 255},
	{150, 60, 170, 255},
}

// Draw writes the chart as SVG.
func (c Chart) Draw(w io.Writer) error {
	p := plot.New()
	p.Title.Text, p.X.Label.Text, p.Y.Label.Text = c.Title, c.X, c.Y
	p.Y.Min = 0
	if c.Logarithmic {
		p.X.Scale, p.X.Tick.Marker = plot.LogScale{}, powerOfTwoTicks{}
	}
	p.Add(plotter.NewGrid())

	// text grows to the right, because the viewer's font may be wider than the one used here
	p.Legend.Top, p.Legend.Left = false, true
	for i, s := range c.Series {
		points := make(plotter.XYs, len(s.X))
		for j := range s.X {
			points[j] = plotter.XY{X: s.X[j], Y: s.Y[j]}
		}
		line, dots, err := plotter.NewLinePoints(points)
		if err != nil {
			return fmt.Errorf("draw %s, %s: %w", c.Name, s.Name, err)
		}
		ink := lineColors[i%len(lineColors)]
		line.Color, line.Width = ink, vg.Points(1.5)
		dots.Color, dots.Shape = ink, draw.CircleGlyph{}
		p.Add(line, dots)
		p.Legend.Add(s.Name, line, dots)
	}

	canvas := vgsvg.New(chartWidth, chartHeight)
	p.Draw(draw.New(canvas))
	if _, err := canvas.WriteTo(w); err != nil {
		return fmt.Errorf("draw %s: %w", c.Name, err)
	}
	return nil
}

// powerOfTwoTicks puts ticks at powers of two.
type powerOfTwoTicks struct{}

// Ticks implements plot.Ticker.
func (powerOfTwoTicks) Ticks(low, high float64) (out []plot.Tick) {
	for e := math.Ceil(math.Log2(low)); math.Pow(2, e) <= high; e++ {
		label := fmt.Sprintf("%.0f", math.Pow(2, e))
		if e >= 10 {
			label = fmt.Sprintf("%.0f Ki", math.Pow(2, e-10))
		}
		out = append(out, plot.Tick{Value: math.Pow(2, e), Label: label})
	}
	return out
}
