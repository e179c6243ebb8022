package report

import (
	"html/template"
	"slices"
	"sort"

	"cartwheel/harness"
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
	c = asWritten(c)
	op := *c.inv
	row = opRowOf(c, false)
	if op.Fault != nil {
		row.What, row.Saw = op.Action+" "+op.Fault.ID+": "+DescribeFault(*op.Fault), c.done.Error
	}

	return row, script.IsRequest(op) || op.Fault != nil
}

// asWritten returns a call with its values as the script has written them.
func asWritten(c call) call {
	c.inv, c.done = new(script.AsWritten(*c.inv)), new(script.AsWritten(*c.done))
	return c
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

// drawSiblings returns the causal graph of the first key for which a read has returned siblings, or
// nothing.
func (a *analysis) drawSiblings() template.HTML {
	i := slices.IndexFunc(a.calls, func(c call) bool { return c.inv.F == harness.Get && len(c.done.Siblings) > 1 })
	if i < 0 {
		return ""
	}

	g := &causalGraph{a: a, an: harness.Anomaly{Key: a.calls[i].inv.Key}}
	writes := g.buildNodes()
	for _, n := range writes {
		isSibling := func(s harness.Sibling) bool { return s.Value == n.c.inv.Value }
		n.isEvidence = slices.ContainsFunc(a.calls[i].done.Siblings, isSibling)
		n.c = new(asWritten(*n.c))
	}
	for j, state := range g.copies {
		g.copies[j].sibs = script.AsWritten(harness.Op{Siblings: state.sibs}).Siblings
	}

	g.selectWrites(writes)
	g.layout()
	width, height := g.draw()
	return g.d.finish(width, height, "graph", "causal graph of key "+g.an.Key)
}
