package evidence

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

const (
	rowsMax              = 14 // so that a table fits on one screen with its verdict
	overlappingWritesMax = 2  // see [builder.competingWrites]
	shownWritesMax       = 2  // likewise
)

// An importance decides which rows a table keeps if it has too many.
type importance int

const (
	background importance = iota // a fault that nobody suspects
	supporting                   // the end of a fault, or a read that has supplied a context
	competing                    // a write that is indeterminate, or that the checker has not named
	proving                      // an operation or a fault that the checker has named
	essential                    // the anomaly's own write, and what the nodes show
)

type row struct {
	harness.EvidenceRow
	importance importance
	isNodeRead bool
	changes    int // of a node's read, see [builder.countAnswerChanges]
	nodes      []harness.NodeID
}

// AddTables gives each anomaly of a result its table, unless it has one. h has at least the lines
// of the anomalies' keys and operations.
func AddTables(res harness.Result, h []harness.Op) {
	var all []calls.Call
	var incidents []crash.Incident
	for _, f := range res.Findings {
		for i := range f.Anomalies {
			if f.Anomalies[i].Table != nil {
				continue
			}
			if all == nil {
				all = slices.DeleteFunc(calls.FromHistory(h), func(c calls.Call) bool { return !isRequest(c.Inv) })
				incidents, _ = crash.Incidents(h) // the checker of crashes reports the error
			}
			f.Anomalies[i].Table = newTable(f.Anomalies[i], all, incidents, res)
		}
	}
}

// A builder has the requests from which the table of one anomaly is chosen.
type builder struct {
	harness.Anomaly
	named []calls.Call // by the checker
	ofKey []calls.Call
}

// newTable returns nil if the anomaly has neither requests nor faults, as a crash may.
func newTable(
	a harness.Anomaly, all []calls.Call, incidents []crash.Incident, res harness.Result,
) *harness.EvidenceTable {
	b, lines := builder{Anomaly: a}, a.Ops
	if len(lines) == 0 {
		lines = a.Core
	}
	for _, c := range all {
		if slices.Contains(lines, c.Inv.Index) || slices.Contains(lines, c.Done.Index) {
			b.named = append(b.named, c)
		}
		if c.Inv.Key == a.Key && c.Inv.Page == nil && (a.Key != "" || c.Inv.Process >= 0 && !c.Inv.IsCustom()) {
			b.ofKey = append(b.ofKey, c)
		}
	}

	var rows []row
	for _, c := range slices.Concat(b.named, b.lastNodeReads()) {
		rows = append(rows, b.requestRow(c, b.importanceOf(c)))
	}
	for _, c := range b.competingWrites() {
		rows = append(rows, b.requestRow(c, competing))
	}
	if rows = append(rows, b.faultRows(res.Faults, incidents)...); len(rows) == 0 {
		return nil
	}

	slices.SortStableFunc(rows, func(x, y row) int { return cmp.Compare(x.Start, y.Start) })
	rows, omitted := shorten(mergeNodeReads(rows))

	table := &harness.EvidenceTable{Omitted: omitted, WithoutFaults: res.Plan.Backend != "" && len(res.Faults) == 0}
	for _, r := range rows {
		r.Nodes = nameNodes(r.nodes, res.Plan.Nodes)
		table.Rows = append(table.Rows, r.EvidenceRow)
	}
	for _, c := range b.ofKey {
		if len(c.Done.Owners) > 0 {
			table.Owners = c.Done.Owners
		}
		table.StoredKey = cmp.Or(c.Done.StoredKey, table.StoredKey)
	}
	return table
}

func (b builder) importanceOf(c calls.Call) importance {
	suppliesContext := func(w calls.Call) bool { return w.Inv.Changes() && b.sourceOfContext(w) == c }
	switch {
	case isNodeRead(c.Inv), b.isOwnWrite(c):
		return essential
	case !c.Inv.Changes() && slices.ContainsFunc(b.named, suppliesContext):
		return supporting
	case c.Inv.Changes() && c.Done.Kind == harness.Info:
		return competing
	}
	return proving
}

// isOwnWrite reports whether a request has written the value or the element of the anomaly.
func (b builder) isOwnWrite(c calls.Call) bool {
	return b.Element != "" && c.Inv.Changes() && (c.Inv.Element == b.Element || c.Inv.Value == b.Element)
}

// sourceOfContext returns the last request whose answer had the context of a write, if there is
// one.
func (b builder) sourceOfContext(write calls.Call) (source calls.Call) {
	for _, c := range b.ofKey {
		isEarlier := c.Completed() && c.Done.Index < write.Inv.Index
		isOwn := source.Inv == nil || source.Inv.Process != write.Inv.Process || c.Inv.Process == write.Inv.Process
		if isEarlier && isOwn && len(c.Done.Token) > 0 && slices.Equal(c.Done.Token, write.Inv.Context) {
			source = c
		}
	}
	return source
}

// competingWrites returns writes of the key that the checker has not named. These are the deletes
// that can have removed a value, the writes that overlap the anomaly's own write, and the writes
// whose values a named read shows.
func (b builder) competingWrites() (writes []calls.Call) {
	add := func(most int, candidates iter.Seq2[int, calls.Call], competes func(calls.Call) bool) {
		for _, c := range candidates {
			if most == 0 || !c.Inv.Changes() || c.Done.Kind == harness.Fail || !competes(c) {
				continue
			}
			if most--; !slices.Contains(b.named, c) && !slices.Contains(writes, c) {
				writes = append(writes, c)
			}
		}
	}

	reads := slices.DeleteFunc(slices.Clone(b.named), func(c calls.Call) bool {
		return c.Inv.Changes() || c.Done.Kind != harness.OK || b.importanceOf(c) == supporting
	})
	if i := slices.IndexFunc(reads, showsDeletion); i >= 0 {
		add(1, slices.Backward(b.ofKey), func(c calls.Call) bool {
			return c.Inv.F == harness.Delete && c.Inv.Index < reads[i].Done.Index
		})
	}

	if i := slices.IndexFunc(b.named, b.isOwnWrite); i >= 0 {
		own := b.named[i]
		add(1, slices.All(b.ofKey), func(c calls.Call) bool {
			return c.Inv.F == harness.Delete && c.Done.Time > own.Inv.Time && c.Inv.Time < b.endOfEvidence()
		})
		add(overlappingWritesMax, slices.All(b.ofKey), func(c calls.Call) bool {
			overlaps := own.Completed() && c.Inv.Time < own.Done.Time && own.Inv.Time < c.Done.Time
			return overlaps && !slices.Contains(b.named, c)
		})
	}

	reads = slices.DeleteFunc(reads, func(c calls.Call) bool { return c.Inv.Time > b.endOfEvidence() })
	add(shownWritesMax, slices.Backward(b.ofKey), func(c calls.Call) bool {
		isItsValue := func(s harness.Sibling) bool { return s.Value != "" && s.Value == c.Inv.Value }
		return slices.ContainsFunc(reads, func(r calls.Call) bool {
			return c.Inv.Index < r.Done.Index && slices.ContainsFunc(r.Done.Siblings, isItsValue)
		})
	})
	return writes
}

// showsDeletion reports whether a read has returned a tombstone, or no value.
func showsDeletion(read calls.Call) bool {
	isTombstone := func(s harness.Sibling) bool { return s.Tombstone }
	return len(read.Done.Siblings) == 0 || slices.ContainsFunc(read.Done.Siblings, isTombstone)
}

// endOfEvidence returns when the anomaly had shown. If the last client request that the checker
// names is a read, the final reads only confirm what that read has shown.
func (b builder) endOfEvidence() (end time.Duration) {
	for _, c := range slices.Backward(b.named) {
		if c.Inv.Process >= 0 && !c.Inv.Changes() && c.Completed() {
			return c.Done.Time
		}
		if end = max(end, c.Inv.Time); c.Inv.Process >= 0 {
			break
		}
	}
	return end
}

// lastNodeReads returns what the nodes showed in the end, unless the checker has named that answer:
// each node's last final read, and its own copy before the final reads could repair it.
func (b builder) lastNodeReads() (reads []calls.Call) {
	hasFinalReads := false
	for _, c := range b.ofKey {
		hasFinalReads = hasFinalReads || c.Inv.F == harness.ReplicaRead
		if isNodeReadAfterLoad(c) && !(hasFinalReads && c.Inv.F == harness.GetLocal) {
			reads = append(slices.DeleteFunc(reads, func(r calls.Call) bool { return isSameNodeRead(r, c) }), c)
		}
	}

	return slices.DeleteFunc(reads, func(last calls.Call) bool {
		for _, c := range slices.Backward(b.named) {
			if isSameNodeRead(c, last) {
				return c.Inv.Index >= last.Inv.Index ||
					c.Done.Kind == last.Done.Kind && FormatResponse(*c.Done) == FormatResponse(*last.Done)
			}
		}
		return false
	})
}

func isNodeReadAfterLoad(c calls.Call) bool { return isNodeRead(c.Inv) && c.Inv.Phase != harness.Load }

// isSameNodeRead reports whether both requests come after the load, and ask one node in one way.
func isSameNodeRead(a, b calls.Call) bool {
	return isNodeReadAfterLoad(a) && isNodeReadAfterLoad(b) && a.Inv.F == b.Inv.F && a.Inv.Node == b.Inv.Node
}

// countAnswerChanges returns how often the answer of a read's node had changed, up to that read.
func (b builder) countAnswerChanges(read calls.Call) int {
	var answers []string
	for _, c := range b.ofKey {
		if c.Inv.Index <= read.Inv.Index && isSameNodeRead(c, read) && c.Done.Kind == harness.OK {
			answers = append(answers, FormatResponse(*c.Done))
		}
	}
	return max(len(slices.Compact(answers))-1, 0)
}

// faultRows returns the start and the end of each fault that the checker suspects, or that was
// active between the anomaly's operations.
func (b builder) faultRows(faults []harness.FaultRecord, incidents []crash.Incident) (rows []row) {
	for _, f := range faults {
		began, healed := f.Evidence.Began(), cmp.Or(f.Evidence.Healed, timeline.Forever)
		isBetween := len(b.named) > 0 && began <= b.endOfEvidence() && healed >= b.named[0].Inv.Time
		start := row{importance: proving, Fault: f.Fault.ID, Start: began}
		switch {
		case f.Evidence.Injected == 0:
			continue
		case slices.Contains(b.Faults, f.Fault.ID):
		case slices.Contains(b.Near, f.Fault.ID):
			start.importance = competing
		case isBetween:
			start.importance = background
		default:
			continue
		}

		start.What = cause.DescribeFault(timeline.Window{Fault: f.Fault, Evidence: f.Evidence})
		if healed == timeline.Forever {
			rows = append(rows, start)
			continue
		}
		if f.Fault.Stays() {
			healed = cmp.Or(f.Evidence.ChangeEnded, healed)
		}
		start.Took = healed - began
		end := row{
			importance: min(start.importance, supporting), Fault: f.Fault.ID, Start: healed,
			What: describeHeal(f, incidents),
		}
		rows = append(rows, start, end)
	}
	return rows
}

// mergeNodeReads gives equal reads of several nodes one row, unless something came between them. A
// row has the time of its first read, so a node that came to the answer later gets another row.
func mergeNodeReads(rows []row) (merged []row) {
	from := 0 // the first of the reads that follow each other
	for _, r := range rows {
		if !r.isNodeRead {
			merged = append(merged, r)
			from = len(merged)
			continue
		}

		i := slices.IndexFunc(merged[from:], func(m row) bool {
			return m.What == r.What && m.Result == r.Result && m.changes == r.changes
		})
		if i < 0 {
			merged = append(merged, r)
			continue
		}
		equal := &merged[from+i]
		equal.nodes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(equal.nodes, r.nodes))))
		equal.Took = max(equal.Took, r.Took)
	}
	return merged
}

// shorten removes the least important rows, and of those the one nearest to the middle, until the
// table is small enough.
func shorten(rows []row) (kept []row, omitted int) {
	for len(rows) > rowsMax {
		least := 0
		offCenter := func(i int) int { return max(i, len(rows)-1-i) }
		for i, r := range rows {
			if cmp.Or(cmp.Compare(r.importance, rows[least].importance), offCenter(i)-offCenter(least)) < 0 {
				least = i
			}
		}

		// A fault loses its end before its start, which also says how long it took.
		id := rows[least].Fault
		if end := slices.IndexFunc(rows[least+1:], func(r row) bool { return r.Fault == id }); id != "" && end >= 0 {
			least += 1 + end
		}
		if id == "" || !slices.ContainsFunc(rows[:least], func(r row) bool { return r.Fault == id }) {
			omitted++
		}
		rows = slices.Delete(rows, least, least+1)
	}
	return rows, omitted
}
