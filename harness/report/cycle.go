package report

import (
	"fmt"
	"html/template"
	"unicode/utf8"

	"cartwheel/harness"
	"cartwheel/internal/plaintext"
)

// Layout of a cycle, in pixels.
const (
	cycleRowHeight = 22.0
	cycleGap       = 96.0 // between two transactions
	cycleMargin    = 34.0

	cycleTxnsMax  = 40 // transactions; a longer cycle is only explained in words
	cycleStepsMax = 8  // a longer transaction shows only the steps that its two edges touch
	cycleTextMax  = 48 // characters per step
)

// A txnBox is a transaction in the drawing of a cycle.
type txnBox struct {
	x, w    float64
	rows    []string // the name, and then steps
	in, out int      // the rows of its incoming and outgoing edge
}

func newTxnBox(d harness.Dependency, in int, x float64) txnBox {
	b := txnBox{x: x, rows: []string{d.Name}}
	for i, step := range d.Steps {
		if len(d.Steps) > cycleStepsMax && i != in && i != d.From {
			if step = "…"; b.rows[len(b.rows)-1] == step {
				continue
			}
		}
		if i == in {
			b.in = len(b.rows)
		}
		if i == d.From {
			b.out = len(b.rows)
		}
		b.rows = append(b.rows, plaintext.Truncate(step, cycleTextMax))
	}

	for _, row := range b.rows {
		b.w = max(b.w, 24+7.3*float64(utf8.RuneCountInString(row)))
	}
	return b
}

func cycleRowY(row int) float64 { return 14 + cycleRowHeight*(float64(row)+0.5) }

// drawCycle draws transactions side by side. An arrow leads from a step of each to the dependent
// step of the next. The last arrow runs back underneath them.
func drawCycle(cycle []harness.Dependency) template.HTML {
	if len(cycle) < 2 || len(cycle) > cycleTxnsMax {
		return ""
	}

	var d svgBuilder
	boxes := make([]txnBox, len(cycle))
	x, bottom := cycleMargin, 0.0
	for i, dep := range cycle {
		b := newTxnBox(dep, cycle[(i+len(cycle)-1)%len(cycle)].To, x)
		boxes[i], x = b, x+b.w+cycleGap
		bottom = max(bottom, cycleRowY(len(b.rows))+14)
		d.openGroup("node proof", dep.Name, "")
		d.rect(b.x, 10, b.w, cycleRowHeight*float64(len(b.rows))+8, 6, `class="box"`)
		for row, text := range b.rows {
			class := "step soft"
			if row == 0 {
				class = "bold"
			} else if row == b.in || row == b.out {
				class = "step"
			}
			d.text(b.x+12, cycleRowY(row)+4, `class="`+class+`"`, text)
		}
		d.closeGroup(false)
	}

	for i, dep := range cycle {
		from, to := boxes[i], boxes[(i+1)%len(boxes)]
		x1, y1, x2, y2 := from.x+from.w, cycleRowY(from.out), to.x, cycleRowY(to.in)
		path := fmt.Sprintf("M%.1f,%.1f C%.1f,%.1f %.1f,%.1f %.1f,%.1f",
			x1, y1, (x1+x2)/2, y1, (x1+x2)/2, y2, x2, y2)
		labelY := (y1+y2)/2 - 7
		if i == len(cycle)-1 {
			path = fmt.Sprintf("M%.1f,%.1f h20 V%.1f H%.1f V%.1f H%.1f", x1, y1, bottom, x2-24, y2, x2)
			labelY = bottom + 16
		}
		class := map[string]string{"ww": "ww", "wr": "wr", "rw": "rw"}[dep.Kind]
		d.openGroup("dependency "+class, dep.Kind+" "+dep.Key, "")
		d.path(path, `marker-end="url(#arrow)"`)
		d.text((x1+x2)/2, labelY, `class="mid bold halo"`, dep.Kind+" "+plaintext.Truncate(dep.Key, 8))
		d.closeGroup(false)
	}
	return d.finish(x-cycleGap+cycleMargin, bottom+26, "cycle", "the cycle of dependencies")
}
