package property

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

// missingWriteNouns says what the kinds of anomalies count whose write no final read shows.
var missingWriteNouns = map[string][2]string{
	replica.LostWrite:    {"acknowledged write was", "acknowledged writes were"},
	datatype.LostElement: {"acknowledged add was", "acknowledged adds were"},
	datatype.LostCount:   {"counter had acknowledged adds", "counters had acknowledged adds"},
}

// allowForUnreadReplicas qualifies the finding f of checker c if the store has replicas
// that the final reads need not ask. The finding then says only what the reads have returned.
//
// A store without repair and without quorums may rightly keep a write on such replicas alone. Its
// finding stands only if a write is missing that no fault can have kept from a replica.
func allowForUnreadReplicas(
	ctx context.Context, terms harness.Terms, c harness.Checker, h *batch.History, f harness.Finding,
) harness.Finding {
	isMissingWrite := func(a harness.Anomaly) bool { return missingWriteNouns[a.Kind][0] != "" }
	mayStayStale := terms.Repair == harness.RepairNever && !forbidsStaleReads(terms.Model)
	dependsOnReplicas := slices.ContainsFunc(f.Anomalies, isMissingWrite) || mayStayStale && isRepairable(f)
	if f.Verdict != harness.Invalid || !dependsOnReplicas {
		return f
	}

	why, copiesWereRead := describeUnreadReplicas(h, f.Anomalies)
	if why == "" && mayStayStale && (!copiesWereRead || f.Counts[datatype.LostCount] > 0) {
		why = "A read through a node need not ask every replica."
	}
	if why == "" {
		return f
	}

	if mayStayStale {
		faults := timeline.Attempts(h.Shared())
		certain := batch.Check(ctx, c, h.Map(func(lines []harness.Op) []harness.Op {
			return withDoubtfulAcknowledgements(lines, faults, terms.TimeLimits)
		}))
		if certain.Verdict != harness.Invalid {
			f.Verdict, f.Doubt, f.Summary = harness.Unknown, doubt.UnreadReplicas, describeMissingWrites(f.Counts)+
				", but faults may have left them on only some replicas, which the store never repairs. "+why
			f.Anomalies, f.Counts = nil, nil
			return f
		}
		f = certain
	}

	for i, a := range f.Anomalies {
		if isMissingWrite(a) {
			f.Summary = describeMissingWrites(f.Counts)
			f.Anomalies[i].Story = slices.Insert(a.Story, min(2, len(a.Story)), why+
				" Possible causes: the store has lost the write, or only replicas that these reads do not ask have it.")
		}
	}
	return f
}

// describeUnreadReplicas returns a sentence that says why the final reads have missed a replica, or "".
// copiesWereRead is set if every node's own copy of the anomalies' keys is known.
func describeUnreadReplicas(h *batch.History, anomalies []harness.Anomaly) (why string, copiesWereRead bool) {
	if backends := finalstate.Backends(h.Shared()); len(backends) > 0 {
		return "The reads went through gateways, and " + story.Nodes(backends) + " could not be read directly.", false
	}

	unread := make(map[string]bool)
	for _, a := range anomalies {
		unread[a.Key] = true
	}

	for lines := range h.Batches() {
		keys, _ := groupByKey(Register, lines) // no error: any response is a valid register value
		for _, k := range keys {
			state, odd := k.staleCopies()
			if len(odd) > 0 {
				return fmt.Sprintf("Reads do not ask every replica: the copy of key %s on %s has a value that none returned.",
					k.name, odd[0].inv.Node), false
			}
			if _, copies := k.firstAndLastCopies(); len(copies) >= max(2, len(state.Nodes(state.Reads))) {
				delete(unread, k.name)
			}
		}
	}
	return "", len(unread) == 0
}

func describeMissingWrites(counts map[string]int) string {
	var missing, others []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		if noun, ok := missingWriteNouns[kind]; ok {
			missing = append(missing, story.Count(counts[kind], noun[0], noun[1])+" missing from all final reads")
		} else {
			others = append(others, fmt.Sprint(counts[kind], " ", kind))
		}
	}
	return strings.Join(append(others, missing...), "; ")
}

// withDoubtfulAcknowledgements returns a copy of a history in which the writes that a fault may have
// kept from a replica are indeterminate.
func withDoubtfulAcknowledgements(h []harness.Op, faults timeline.Faults, pace harness.TimeLimits) []harness.Op {
	h, recovery := slices.Clone(h), uptime.AllowedRecoveryTime(pace)
	for _, c := range calls.OfClients(h) {
		if c.Done.Kind == harness.OK && c.Inv.Changes() &&
			faults.MayHaveMissedReplica(c.Inv.Time, c.Done.Time, recovery, timeline.MayTakeSomeCopies) {
			c.Done.Kind = harness.Info
		}
	}
	return h
}
