package property

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/field"
	"cartwheel/harness/history/timeline"
)

// FieldMergeClaim names the claim that replicas merge rows field by field.
const FieldMergeClaim = "merging by field"

// catchUpTime is how long after a fault a replica is assumed to still lack the writes it missed.
const catchUpTime = time.Second

// FieldMergeResult returns the result of [FieldMergeClaim], given the findings of the "fields"
// workload.
//
// A store that keeps the latest whole row loses a write only if a replica changes another field of
// the row before that write has reached the replica. So a field counts as a case only if a fault
// may have kept its last write from a replica until another field was written.
func FieldMergeResult(terms harness.Terms, h *batch.History, findings []harness.Finding) harness.ClaimResult {
	var faults []timeline.Window
	if len(timeline.NodesOf(h.Outline())) > 1 {
		faults = timeline.Windows(h.Shared())
	}

	verdict := harness.Valid
	for _, f := range findings {
		verdict = harness.Worst(verdict, f.Verdict)
	}

	final := FinalState{Type: Register, AnyWinner: terms.Model.Base() == harness.LastWriteWins}
	fields := claim.CaseCounter{Name: FieldMergeClaim, Singular: "field", Plural: "fields"}
	builtIn := slices.DeleteFunc(slices.Clone(faults), func(w timeline.Window) bool {
		return w.Fault.Does(harness.RunsUserCode)
	})
	assumed := 0 // the fields that count only because of a user's fault, whose effect is not known
	for row := range writtenRows(h) {
		for _, k := range row {
			switch {
			case !k.mayHaveNeededMerge(row, faults):
			case verdict == harness.Invalid && len(final.classify(k).Lagging) > 0:
				fields.Violate()
			case final.AnyWinner && (len(k.acked) > 1 || k.mayBeDeleted()):
				fields.Exempt(exemption.Replaced)
			default:
				fields.Pass()
				if !k.mayHaveNeededMerge(row, builtIn) {
					assumed++
				}
			}
		}
	}

	result := fields.Result("")
	if result.Checked+len(result.Exempt) == 0 {
		result.Detail = "no replicas had to merge two versions of a row: run several nodes under " +
			"--nemesis partition"
	}
	if result.Outcome == harness.ClaimHeld && verdict != harness.Valid {
		return claim.PartlyChecked(result, "the workload did not pass for another reason")
	}
	if result.Outcome == harness.ClaimHeld && assumed > 0 {
		result.Detail += fmt.Sprintf("; for %d of the checked fields, this assumes that your own "+
			"fault kept writes from replicas, which cartwheel cannot verify", assumed)
	}
	return result
}

// writtenRows yields, for each row, the fields that have an acknowledged write.
func writtenRows(h *batch.History) iter.Seq[[]*keyHistory] {
	rowOf := func(key string) string {
		_, row := field.SplitKey(key)
		return row
	}

	return func(yield func([]*keyHistory) bool) {
		for lines := range h.BatchesBy(rowOf) {
			keys, _ := groupByKey(Register, lines) // no error: any response is a valid register value
			rows := make(map[string][]*keyHistory)
			for _, k := range keys {
				if name, row := field.SplitKey(k.name); name != "" && len(k.acked) > 0 {
					rows[row] = append(rows[row], k)
				}
			}

			for _, row := range rows {
				if !yield(row) {
					return
				}
			}
		}
	}
}

// mayHaveNeededMerge reports whether a replica may have changed another field of the row while a
// fault had kept the last write of this field from that replica.
func (k *keyHistory) mayHaveNeededMerge(row []*keyHistory, faults []timeline.Window) bool {
	w := k.acked[len(k.acked)-1]
	for _, f := range faults {
		if f.Fault.Does(harness.SkewsClocks|harness.RunsTask) || !f.Overlaps(w.inv.Time, w.end) {
			continue
		}
		conflicts := func(v *operation) bool {
			return v.end > w.inv.Time && v.inv.Time-catchUpTime <= f.To &&
				(v.end >= f.LastConfirmedActive || maySeparate(f.Fault, w.inv.Node, v.inv.Node))
		}
		if slices.ContainsFunc(row, func(other *keyHistory) bool {
			return other != k && slices.ContainsFunc(other.acked, conflicts)
		}) {
			return true
		}
	}
	return false
}

// maySeparate reports whether a fault may keep the messages of one node from another.
func maySeparate(f harness.Fault, from, to harness.NodeID) bool {
	if len(f.Links) > 0 {
		return slices.Contains(f.Links, harness.Link{From: from, To: to})
	}
	return from != to && (slices.Contains(f.Nodes, from) || slices.Contains(f.Nodes, to))
}
