package report

import (
	"fmt"
	"testing"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/recorder"
)

func TestFaultBandsLeaveOutNamesThatWouldOverlap(t *testing.T) {
	for faults, wantAtLeast := range map[int]int{5: 5, 500: 20} {
		var a analysis
		for i := range faults {
			start := time.Duration(2*i) * time.Second
			w := faultWindow{Start: start, Stop: start + time.Second, Injected: true}
			w.Fault.ID, w.Fault.Kind = fmt.Sprint("f", i+1), "pause"
			a.windows = append(a.windows, w)
		}

		var canvas recorder.Canvas
		p := plot.New()
		p.X.Min, p.X.Max = 0, float64(2*faults)
		a.newFaultBands().Plot(draw.NewCanvas(&canvas, 800, 200), p)

		names, end := 0, vg.Length(0)
		for _, action := range canvas.Actions {
			if name, ok := action.(*recorder.FillString); ok {
				if name.Point.X < end {
					t.Errorf("got %q at %v, want it after %v", name.String, name.Point.X, end)
				}
				width, _, _ := p.TextHandler.Box(name.String, name.Font)
				names, end = names+1, name.Point.X+width
			}
		}
		if names < wantAtLeast {
			t.Errorf("got %d names of %d faults, want at least %d", names, faults, wantAtLeast)
		}
	}
}
