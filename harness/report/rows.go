package report

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/verdict/evidence"
)

// A faultRow is a line of the fault table with its evidence.
type faultRow struct {
	harness.FaultRecord
	Title, Target   string
	Planned, Actual string
	Before          probeSummary
	During          probeSummary
	After           probeSummary
	Failing         []string // probes with an unexpected result
	MoreFailing     int
	Proven          bool
}

// BandClass returns the CSS class of the fault's colour in plots.
func (r faultRow) BandClass() string { return faultColorRole(r.Fault).name }

// A probeSummary summarizes the probes before, during or after a fault.
type probeSummary struct {
	Good, All int
	What      []string
}

// Lines lists the probes if there are few, or else counts those with the expected result.
func (s probeSummary) Lines() []string {
	switch {
	case s.All == 0:
		return []string{"–"}
	case len(s.What) <= probesListedMax:
		return s.What
	}
	return []string{fmt.Sprintf("%d of %d", s.Good, s.All)}
}

// HasFailure reports whether a probe failed.
func (s probeSummary) HasFailure() bool { return s.Good < s.All }

func (a *analysis) faultRows() []faultRow {
	windows := slices.Clone(a.windows)
	for _, f := range injectedAndPlannedFaults(a.res)[len(a.res.Faults):] {
		windows = append(windows, a.windowOf(f))
	}

	out := make([]faultRow, 0, len(windows))
	for _, w := range windows {
		row := faultRow{
			FaultRecord: w.FaultRecord,
			Title:       story.Fault(w.Fault),
			Target:      faultTarget(w.Fault),
			Planned:     formatSpan(w.Fault.Start, w.Fault.Stop),
			Actual:      "never injected",
			Proven:      w.Evidence.IsVerified(),
		}

		switch {
		case w.Injected && w.Evidence.Healed > 0:
			row.Actual = formatSpan(w.Start, w.Stop)
		case w.Injected:
			row.Actual = fmt.Sprintf("%.2f s – never healed", w.Start.Seconds())
		}

		sums := map[string]*probeSummary{"before": &row.Before, "during": &row.During, "after": &row.After}
		for _, p := range w.Evidence.Probes {
			s := sums[p.When]
			if s == nil {
				continue
			}
			s.All++
			s.What = append(s.What, p.What+": "+formatProbe(p))
			if p.Want == p.Got {
				s.Good++
				continue
			}
			if len(row.Failing) == failedProbesShownMax {
				row.MoreFailing++
				continue
			}
			row.Failing = append(row.Failing,
				fmt.Sprintf("%s, at %s: %s: %s", p.When, story.Time(p.Time), p.What, formatProbe(p)))
		}
		out = append(out, row)
	}
	return out
}

// formatProbe formats a probe's result, and whether it was the expected one.
func formatProbe(p harness.Probe) string {
	saw := map[bool]string{true: "yes", false: "no"}[p.Got]
	if p.Want == p.Got {
		return saw + " ✓"
	}
	return saw + " ✗"
}

// A finalStateMatrix shows the final state of each key on each node, where they differ.
type finalStateMatrix struct {
	Nodes []harness.NodeID
	Rows  []matrixRow
	Keys  int // number of keys that were read
	More  int // differing keys that are not shown
}

type matrixRow struct {
	Key   string
	Cells []matrixCell
}

// A matrixCell is one copy: equal letters are equal states.
type matrixCell struct{ Letter, Tip, Class string }

// newFinalStateMatrix compares the last final read of each copy. It is nil if none was read.
func (a *analysis) newFinalStateMatrix() *finalStateMatrix {
	m := new(finalStateMatrix)
	for _, op := range a.history.Outline() {
		if isFinalRead(&op) && !slices.Contains(m.Nodes, op.Node) {
			m.Nodes = append(m.Nodes, op.Node)
		}
	}
	if len(m.Nodes) == 0 {
		return nil
	}
	slices.Sort(m.Nodes)

	for lines := range a.history.Select(isFinalRead).Batches() {
		reads := slices.DeleteFunc(a.callsOf(lines), func(c call) bool { return !isFinalRead(c.inv) })
		m.add(reads)
	}
	return m
}

func isFinalRead(op *harness.Op) bool {
	return op.Process == harness.FinalProcess && op.F == harness.ReplicaRead
}

// add adds the final reads of further keys.
func (m *finalStateMatrix) add(reads []call) {
	last := make(map[string]map[harness.NodeID]call)
	for _, c := range reads {
		if last[c.inv.Key] == nil {
			last[c.inv.Key] = make(map[harness.NodeID]call)
		}
		last[c.inv.Key][c.inv.Node] = c
	}

	m.Keys += len(last)
	for key, copies := range last {
		if haveEqualAnswers(copies) {
			continue
		}
		if row, differs := matrixRowOf(key, m.Nodes, copies); differs {
			m.Rows = append(m.Rows, row)
		}
	}

	slices.SortFunc(m.Rows, func(x, y matrixRow) int { return cmp.Compare(x.Key, y.Key) })
	if len(m.Rows) > keyMatrixMax {
		m.More += len(m.Rows) - keyMatrixMax
		m.Rows = m.Rows[:keyMatrixMax]
	}
}

// haveEqualAnswers is a quick test for the usual key, which needs no row.
func haveEqualAnswers(copies map[harness.NodeID]call) bool {
	var first *harness.Op
	for _, c := range copies {
		first = cmp.Or(first, c.done)
		if c.outcome() != harness.OK || c.done.State != first.State ||
			!slices.Equal(c.done.Siblings, first.Siblings) || !bytes.Equal(c.done.Result, first.Result) {
			return false
		}
	}
	return true
}

func matrixRowOf(key string, nodes []harness.NodeID, copies map[harness.NodeID]call) (row matrixRow, differs bool) {
	row.Key = key
	letters := make(map[string]int)
	for _, n := range nodes {
		c, ok := copies[n]
		switch {
		case !ok:
			row.Cells = append(row.Cells, matrixCell{Tip: "not an owner", Class: "none"})
			continue
		case c.outcome() != harness.OK:
			row.Cells = append(row.Cells, matrixCell{Letter: "?", Tip: c.done.Error, Class: "unread"})
			differs = true
			continue
		}

		id := cmp.Or(c.done.State, evidence.FormatResponse(*c.done))
		if _, ok := letters[id]; !ok {
			letters[id] = len(letters)
		}

		i := letters[id]
		row.Cells = append(row.Cells, matrixCell{
			Letter: string(rune('A' + i%26)), Class: fmt.Sprintf("s%d", i%4),
			Tip: fmt.Sprintf("%s: %s", n, evidence.FormatResponse(*c.done)),
		})
	}
	return row, differs || len(letters) > 1
}

// An opRow is an operation of the history as the page lists it.
type opRow struct {
	Index, Done int
	Time, Took  string
	Process     string
	What, Key   string
	Node        harness.NodeID
	Kind        harness.Kind
	Sent, Saw   string
	Replies     string
	Proof       bool
}

// opRows lists the operations that are evidence of anomalies and, as far as there is room, the
// others on the same keys.
func (a *analysis) opRows() (rows []opRow, cut bool) {
	proof, keys := make(map[int]bool), make(map[string]bool)
	for _, f := range a.res.Findings {
		for i, an := range f.Anomalies {
			if i == anomaliesMax {
				break
			}
			keys[an.Key] = true
			for _, op := range slices.Concat(an.Ops, tableInvocations(an)) {
				if c := a.callByLine[op]; c != nil {
					proof[c.inv.Index] = true
				}
			}
		}
	}

	for _, c := range slices.Concat(a.localCopyReads, a.finalRequests) {
		if proof[c.inv.Index] {
			rows = append(rows, opRowOf(c, true))
		}
	}

	room := opRowsMax - len(proof)
	for _, list := range [][]call{a.calls, a.finalReads} {
		for _, c := range list {
			isEvidence := proof[c.inv.Index]
			switch {
			case !isEvidence && !keys[c.inv.Key] &&
				!slices.ContainsFunc(c.inv.Keys, func(key string) bool { return keys[key] }):
				continue
			case !isEvidence && room <= 0:
				cut = true
				continue
			case !isEvidence:
				room--
			}
			rows = append(rows, opRowOf(c, isEvidence))
		}
	}

	slices.SortFunc(rows, func(x, y opRow) int { return x.Index - y.Index })
	return rows, cut
}

func opRowOf(c call, proof bool) opRow {
	c.inv = new(evidence.Request(*c.inv))
	row := opRow{
		Index:   c.inv.Index,
		Done:    c.done.Index,
		Time:    story.Time(c.inv.Time),
		Took:    story.Duration(c.latency()),
		Process: fmt.Sprint(c.inv.Process),
		What:    story.Title(*c.inv),
		Key:     evidence.KeysLabel(*c.inv),
		Node:    c.inv.Node,
		Kind:    c.outcome(),
		Saw:     c.done.Error,
		Proof:   proof,
	}
	if c.inv.IsSample() {
		row.Process = "sample"
	} else if c.inv.Process == harness.FinalProcess {
		row.Process = "final"
	}

	if c.done.Index == 0 {
		row.Done = c.inv.Index // it never completed
	}
	if c.inv.F == harness.Put && c.inv.Action != "" {
		row.Sent = valueText(c.inv.Value)
	}
	if c.outcome() == harness.OK && (!c.inv.IsWrite() || len(c.done.Siblings) > 0) {
		row.Saw = evidence.FormatResponse(*c.done)
	}

	var parts []string
	for _, r := range replies(c) {
		s := string(r.Node) + " " + r.State
		if r.For != "" {
			s += " for " + string(r.For)
		}
		parts = append(parts, s)
	}

	row.Replies = strings.Join(parts, ", ")
	return row
}
