package report

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness"
)

// Limits of the proof. The finding below it has the whole evidence.
const (
	proofRowsMax     = 8
	proofLogLinesMax = 8
)

// A proofView begins the page of a failing run: the operations that show its first violation.
type proofView struct {
	Rows    []proofRow
	Omitted int      // further operations
	Log     []string // what a crashed node has logged
	// ReadsThroughNodes is set if a row is a final read that a node may answer from other replicas.
	ReadsThroughNodes bool
}

// A proofRow is an operation, or equal final reads of several nodes, or a fault.
type proofRow struct {
	opRow
	Fault  string // its ID, if the row is one
	IsLost bool

	began time.Duration
}

// firstViolation returns the anomaly that a report leads with, or nil. It belongs to the finding
// that the headline is about.
func firstViolation(res harness.Result) *harness.Anomaly {
	i := slices.IndexFunc(res.Findings, func(f harness.Finding) bool { return f.Verdict == harness.Invalid })
	if i < 0 || len(res.Findings[i].Anomalies) == 0 {
		return nil
	}
	return &res.Findings[i].Anomalies[0]
}

// newProofView returns nil if the run has no violation.
func (a *analysis) newProofView() *proofView {
	an := firstViolation(a.res)
	if an == nil {
		return nil
	}

	v := new(proofView)
	_, quoted := splitQuotedLogs(*an)
	v.Log = quoted[:min(len(quoted), proofLogLinesMax)]

	// A core has all that the evidence depends on, which helps only if it is short. Its final
	// reads may be of another round than those that the explanation cites.
	core := slices.DeleteFunc(slices.Clone(an.Core), func(index int) bool {
		c := a.callByLine[index]
		return c != nil && isFinalRead(c.inv)
	})
	if v.Rows = a.proofRows(*an, slices.Concat(an.Ops, core)); len(v.Rows) > proofRowsMax {
		v.Rows = a.proofRows(*an, an.Ops)
	}
	if len(v.Rows) > proofRowsMax {
		v.Rows, v.Omitted = firstAndLastRows(v.Rows), len(v.Rows)-proofRowsMax
	}
	if len(v.Rows) == 0 {
		return v
	}

	v.ReadsThroughNodes = a.res.Plan.ThirdParty() && slices.ContainsFunc(v.Rows, func(r proofRow) bool {
		return isFinalRead(a.callByLine[r.Index].inv)
	})
	v.Rows = append(v.Rows, a.proofFaultRows(*an)...)
	slices.SortStableFunc(v.Rows, func(x, y proofRow) int { return cmp.Compare(x.began, y.began) })
	return v
}

// firstAndLastRows shortens a proof from its middle, but keeps a lost write.
func firstAndLastRows(rows []proofRow) []proofRow {
	for len(rows) > proofRowsMax {
		at := proofRowsMax / 2
		if rows[at].IsLost {
			at++
		}
		rows = slices.Delete(rows, at, at+1)
	}
	return rows
}

// proofRows returns the rows of some lines of the history, in order.
func (a *analysis) proofRows(an harness.Anomaly, lines []int) (rows []proofRow) {
	lost := a.lostWrite(an)
	nodes := make(map[int][]harness.NodeID) // by the position of a row of final reads
	for _, index := range a.evidenceInvocations(harness.Anomaly{Ops: slices.Sorted(slices.Values(lines))}) {
		c := a.callByLine[index]
		row := proofRow{opRow: opRowOf(*c, false), IsLost: c == lost, began: c.inv.Time}
		if !isFinalRead(c.inv) {
			rows = append(rows, row)
			continue
		}

		at := slices.IndexFunc(rows, func(r proofRow) bool {
			return r.What == row.What && r.Key == row.Key && r.Kind == row.Kind && r.Saw == row.Saw
		})
		if at < 0 {
			at, rows = len(rows), append(rows, row)
		}
		nodes[at] = append(nodes[at], row.Node)
	}

	for at, all := range nodes {
		slices.Sort(all)
		rows[at].Node = harness.NodeID(nodeList(slices.Compact(all)))
	}
	return rows
}

// proofFaultRows returns a row for each of the first faults that can have caused an anomaly.
func (a *analysis) proofFaultRows(an harness.Anomaly) (rows []proofRow) {
	for _, w := range a.windows {
		if slices.Contains(an.Faults, w.Fault.ID) && len(rows) < faultsListedMax {
			row := opRow{Time: formatInstant(w.Start), What: DescribeFault(w.Fault), Saw: "never healed"}
			if w.Evidence.Healed > 0 {
				row.Saw = "healed at " + formatInstant(w.Stop)
			}
			rows = append(rows, proofRow{opRow: row, Fault: w.Fault.ID, began: w.Start})
		}
	}
	return rows
}
