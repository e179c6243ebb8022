package report

import (
	"math"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

// The axis spans only the measured points, and a step without gets is a gap.
func TestVisibilityIsDrawnWhereItWasMeasured(t *testing.T) {
	a := newAnalysis(harness.Result{Findings: []harness.Finding{{
		Checker: "recency",
		Figures: map[string]float64{
			"visible_within/4ms": 0.5, "visible_within_reads/4ms": 10,
			"visible_within/16ms": 1, "visible_within_reads/16ms": 1000,
		},
	}}}, batch.Of(nil))

	p, ok := a.visibilityPlot()
	if !ok || p.plot.X.Max != 3 || p.legend[0].Label != "measured on "+GroupDigits(1010)+" gets" {
		t.Fatalf("drawn %t, %+v to %v; want 1010 gets drawn to 3", ok, p.legend, p.plot.X.Max)
	}
	if first := p.plot.X.Tick.Marker.Ticks(0, 3)[0].Label; first != "4 ms" {
		t.Errorf("the axis begins at %s, want 4 ms", first)
	}
	if len(p.legend) != 1 || strings.Contains(p.caption, "prediction") {
		t.Errorf("nothing was predicted, but told: %+v, %s", p.legend, p.caption)
	}

	if v := a.figureNamed("visible_within/8ms"); !math.IsNaN(v) {
		t.Errorf("a step without gets is %v", v)
	}
	if _, ok := newAnalysis(harness.Result{}, batch.Of(nil)).visibilityPlot(); ok {
		t.Error("a curve without a measurement")
	}
}

// The legend of a prediction must name the quorums that it assumes.
func TestVisibilityPlotIncludesPrediction(t *testing.T) {
	p, _ := newAnalysis(harness.Result{Findings: []harness.Finding{{
		Checker: "recency",
		Figures: map[string]float64{
			"visible_within/4ms": 0.5, "visible_within_reads/4ms": 10, "visible_predicted/4ms": 0.9,
			"predicted_n": 3, "predicted_r": 1, "predicted_w": 2,
		},
	}}}, batch.Of(nil)).visibilityPlot()
	if len(p.legend) != 2 || !strings.HasSuffix(p.legend[1].Label, "N=3 R=1 W=2") ||
		p.legend[1].Role == p.legend[0].Role {
		t.Errorf("got the legend %+v, want a second entry for N=3 R=1 W=2 in its own colour", p.legend)
	}
}
