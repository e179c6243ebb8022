package property

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// noRepairAdvice is for a store that has not said how it repairs, and whose replicas stay different
// only where a fault or an error has disturbed a write.
const noRepairAdvice = "If the store does not repair its replicas by itself, say so in the target file: " +
	`"repair: COMMAND" if its operator runs the repair, or "repair: never".`

// repairAdvice returns what to tell the user about keys that have not converged. "repair: never"
// would excuse every write under a fault, so it is no advice for a store that has repaired some of
// them.
func repairAdvice(f harness.Finding, h *batch.History) string {
	repaired := countRepairedWrites(f, h)
	if repaired == 0 {
		return noRepairAdvice
	}
	return fmt.Sprintf("The store does repair: the lagging nodes show %s that a fault had kept from them. "+
		"So its repair has missed these keys.", story.Count(repaired, "other write", "other writes"))
}

// countRepairedWrites counts the puts that a fault has kept from one of a finding's lagging nodes,
// and that a final read through that node shows. A connection can outlast a pause or a partition
// and deliver a few writes late. So without a kill, the count is 0 unless it exceeds that of the
// violations.
func countRepairedWrites(f harness.Finding, h *batch.History) int {
	type missedPut struct {
		key, value string
		node       harness.NodeID
	}

	faults, lagging := timeline.Windows(h.Shared()), laggingNodes(f, h)
	wasKilled := make(map[missedPut]bool)
	repaired, afterKill := 0, 0
	for op := range h.Lines() {
		switch {
		case op.Kind != harness.OK:
		case op.F == harness.Put && op.Process >= 0:
			for _, n := range lagging {
				i := slices.IndexFunc(faults, func(w timeline.Window) bool {
					// The fault must outlast the coordinator's own retries.
					return w.From <= op.Time && op.Time+timeline.ReplicationTime/2 <= w.LastConfirmedActive &&
						cause.KeepsWriteFrom(w.Fault, op.Node, n)
				})
				if i >= 0 {
					put := missedPut{strings.Clone(op.Key), strings.Clone(op.Value), n}
					wasKilled[put] = faults[i].Fault.Does(harness.KillsNodes)
				}
			}
		case op.F == harness.ReplicaRead:
			for _, s := range op.Siblings {
				put := missedPut{op.Key, s.Value, op.Node}
				if killed, wasMissed := wasKilled[put]; wasMissed {
					delete(wasKilled, put)
					if repaired++; killed {
						afterKill++
					}
				}
			}
		}
	}

	violations := 0
	for _, n := range f.Counts {
		violations += n
	}
	if afterKill == 0 && repaired <= violations {
		return 0
	}
	return repaired
}

// laggingNodes returns the nodes whose final reads of an example's key lack its last acknowledged
// write.
func laggingNodes(f harness.Finding, h *batch.History) (nodes []harness.NodeID) {
	lastValues := make(map[string]string)
	for _, op := range h.Excerpt(f) {
		isExample := slices.ContainsFunc(f.Anomalies, func(a harness.Anomaly) bool { return a.Key == op.Key })
		switch last, wasWritten := lastValues[op.Key]; {
		case !isExample || op.Kind != harness.OK:
		case op.Process >= 0 && op.Changes():
			lastValues[op.Key] = op.Value
		case op.F == harness.ReplicaRead && wasWritten && !slices.Contains(nodes, op.Node):
			showsLast := slices.ContainsFunc(op.Siblings, func(s harness.Sibling) bool { return s.Value == last })
			if !showsLast && (last != "" || len(op.Siblings) > 0) {
				nodes = append(nodes, op.Node)
			}
		}
	}
	return nodes
}
