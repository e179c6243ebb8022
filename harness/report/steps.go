package report

import (
	"sort"

	"cartwheel/harness/checker/script"
)

// stepRowsMax limits the rows of a step. Its last ones are shown, because a failure comes last.
const stepRowsMax = 60

// A stepView is a step of a scenario, with what the script has done in it.
type stepView struct {
	Name    string
	Failure string
	Rows    []stepRow
	Omitted int // earlier rows
}

// A stepRow is the injection or heal of a fault, or consecutive requests with the same answer.
type stepRow struct {
	opRow
	Times int
}

// stepViews returns the steps of a scenario, and nil for any other run.
func (a *analysis) stepViews() []stepView {
	o, scripted := script.OutcomeOf(a.ops)
	if !scripted {
		return nil
	}

	// Without the times of the steps, as in runs of earlier releases, all rows go into the first view.
	steps := []stepView{{}}
	for _, name := range o.Steps[:min(len(o.Steps), len(o.Began))] {
		steps = append(steps, stepView{Name: name})
	}
	steps[len(steps)-1].Failure = o.Failure

	for _, c := range a.callsOf(a.ops) {
		if row, ok := scriptRowOf(c); ok {
			steps[sort.Search(len(steps)-1, func(i int) bool { return o.Began[i] >= c.inv.Time })].add(row)
		}
	}
	return steps
}

// scriptRowOf returns the row of a call, unless the harness has made the call by itself.
func scriptRowOf(c call) (row opRow, ok bool) {
	op, done := script.AsWritten(*c.inv), script.AsWritten(*c.done)
	c.inv, c.done = &op, &done
	row = opRowOf(c, false)
	if op.Fault != nil {
		row.What, row.Saw = op.Action+" "+op.Fault.ID+": "+DescribeFault(*op.Fault), c.done.Error
	}

	return row, script.IsRequest(op) || op.Fault != nil
}

func (s *stepView) add(row opRow) {
	if len(s.Rows) > 0 {
		last := &s.Rows[len(s.Rows)-1]
		if last.What == row.What && last.Key == row.Key && last.Node == row.Node && last.Kind == row.Kind &&
			last.Saw == row.Saw {
			last.Times++
			return
		}
	}

	if s.Rows = append(s.Rows, stepRow{row, 1}); len(s.Rows) > stepRowsMax {
		s.Rows = s.Rows[1:]
		s.Omitted++
	}
}
