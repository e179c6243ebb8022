// Package paper has moved to cartwheel/harness/lab/paper.
//
// Deprecated: use cartwheel/harness/lab/paper.
package paper

import (
	"cartwheel/harness/lab/paper"
)

type (
	Chart   = paper.Chart
	Figure  = paper.Figure
	Number  = paper.Number
	Options = paper.Options
	Result  = paper.Result
	Series  = paper.Series
	Table   = paper.Table
)

// Figures is paper.Figures.
func Figures() []paper.Figure {
	return paper.Figures()
}
