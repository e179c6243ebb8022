package property

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/errorkind"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/storeerror"
)

// mustAcceptWrites reports whether a node was required to accept writes, given that all its writes
// have failed since the given time.
func (rc *recoveryCheck) mustAcceptWrites(n harness.NodeID, since time.Duration) bool {
	writing := slices.DeleteFunc(rc.writers.NodesAckingSince(since), func(m harness.NodeID) bool {
		return rc.nodes[m].Line > 0
	})
	return rc.writers.MustAcceptWrites(n, writing)
}

// excuseForRefusedWrites returns why even a correct store may not take a node's writes, or "".
func (rc *recoveryCheck) excuseForRefusedWrites(g hangingNode) string {
	damaged := slices.ContainsFunc(slices.Collect(maps.Keys(rc.nodes)), rc.nodes.MayBeDownFromDamage)
	mayHaveFilledDisk := rc.faults.With(harness.ImpairsDisk | harness.RunsUserCode).Spans()
	_, newKeys := nodestate.TemplateWriteForNewKeys(rc.outline)
	switch {
	case damaged && !rc.toleratesDamaged:
		return "the writes may need a node whose data was damaged or lost"
	case rc.faults.Clocks().WereSkewedBy(g.since):
		return "the store may be waiting for a clock that was skewed"
	case storeerror.IsOutOfSpace(g.Error) && !mayHaveFilledDisk.Overlap(0, g.since):
		return "the load may have filled the store"
	case g.RefusesWrites && !newKeys:
		return "the run could only repeat earlier operations, which the store may rightly refuse"
	}
	return ""
}

// checkNodesRefusingWrites records the nodes that serve reads, but no longer take writes. It
// returns the headline for these nodes, or "".
func (rc *recoveryCheck) checkNodesRefusingWrites() (summary string) {
	var refusing []harness.NodeID
	for _, n := range slices.Sorted(maps.Keys(rc.nodes)) {
		g := hangingNode{node: n, State: rc.nodes[n], writes: true, since: finalstate.EndOfLoad(rc.outline)}
		if !g.RefusesWrites || !rc.answeredFinalRead[n] {
			continue
		}
		if failed, found := rc.writers.FailedSinceLastAck(n).First(); found {
			g.firstFailure, g.since = &failed, failed.Done.Time
		}

		what := fmt.Sprintf("%s has taken no write since %s (%q), but ",
			n, story.Time(g.since), plaintext.Truncate(g.Error, quotedErrorLenMax))
		switch excuse, doubt := rc.excuseForRefusedWrites(g), rc.doubtAboutNode(g); {
		case excuse != "":
			rc.warnings = append(rc.warnings, what+excuse)
		case g.ErrorKind == errorkind.NoClient:
			rc.doubts = append(rc.doubts, what+"the last write was never sent")
		case doubt != "":
			rc.doubts = append(rc.doubts, what+doubt)
		default:
			refusing = append(refusing, n)
			rc.found.Add(Unrecovered, int(g.since), func() harness.Anomaly {
				return rc.explainRefusal(g, fmt.Sprintf(
					"%s took writes at first and still answers reads, but all its writes have failed since %s.",
					n, story.Time(g.since)))
			})
		}
	}

	if len(refusing) == 0 {
		return ""
	}
	return fmt.Sprintf("%s stopped taking writes and never took one again: %q",
		story.Nodes(refusing), plaintext.Truncate(rc.nodes[refusing[0]].Error, quotedErrorLenMax))
}

// checkUnwritableKeys records keys for which no node takes writes any more, although the nodes take
// writes of other keys. It returns the headline for these keys, or "".
func (rc *recoveryCheck) checkUnwritableKeys() (summary string) {
	g := hangingNode{writes: true, since: finalstate.EndOfLoad(rc.outline)}
	for n, state := range rc.nodes {
		if state.RefusedKey != "" { // the runner reports only one node
			g.node, g.State = n, state
		}
	}
	if g.RefusedKey == "" {
		return ""
	}
	if !g.RefusesSeveralKeys {
		rc.warnings = append(rc.warnings, fmt.Sprintf("no node took a write of key %s at the end of "+
			"the run (%q), although other keys took writes: look at the log of %s",
			g.RefusedKey, plaintext.Truncate(g.Error, quotedErrorLenMax), g.node))
		return ""
	}

	// Count the refusals from the first one that resembles the reported one, or else all of them.
	refused, matched := 0, false
	for r := range rc.writers.RefusedLastWrites().ByCompletion() {
		if !matched && (r.Done.Error == g.Error || r.Inv.Key == g.RefusedKey) {
			refused, matched, g.since = 0, true, r.Done.Time
		}
		if refused == 0 {
			g.firstFailure = new(r)
		}
		refused++
	}

	afterFault := rc.faults.FirstBegun() <= g.since
	summary = fmt.Sprintf("no node takes writes of some keys, such as %s (%q), and %s ended the load with a "+
		"refused write", g.RefusedKey, plaintext.Truncate(g.Error, quotedErrorLenMax),
		story.Count(refused, "key", "keys"))

	const unusual = ", but the store may refuse large values or unusual keys"
	switch excuse, doubt := rc.excuseForRefusedWrites(g), rc.doubtAboutKeys(g.Error, g.ErrorKind, g.since); {
	case excuse != "":
		rc.warnings = append(rc.warnings, summary+", but "+excuse)
	case rc.unusualWrites && !afterFault:
		rc.warnings = append(rc.warnings, summary+unusual)
	case rc.unusualWrites && !storeerror.IsReadOnly(g.Error):
		rc.doubts = append(rc.doubts, summary+unusual+": repeat the run without --value-size and --unusual-keys")
	case !afterFault:
		rc.doubts = append(rc.doubts, summary+", although no fault came first: look at the log of "+string(g.node))
	case doubt != "":
		rc.doubts = append(rc.doubts, summary+", but "+doubt)
	default:
		g.Key = g.RefusedKey
		rc.found.Add(Unrecovered, int(g.since), func() harness.Anomaly {
			return rc.explainRefusal(g, fmt.Sprintf("Since %s, all nodes refuse the writes of key %s "+
				"and of further keys, although other keys take writes.", story.Time(g.since), g.Key))
		})
		return summary
	}
	return ""
}

// isReadOnlyWhileOthersWrite reports whether a node says at once that it is read-only, while
// another node takes writes.
func (rc *recoveryCheck) isReadOnlyWhileOthersWrite(g hangingNode) bool {
	timedOut := func(r batch.Request) bool { return rc.writers.IsOutsideFaults(r) && nodestate.RequestTimedOut(r) }
	writes := func(n harness.NodeID) bool { return rc.nodes[n].Line == 0 }
	return storeerror.IsReadOnly(g.Error) && !rc.writers.FailedSinceLastAck(g.node).Contains(timedOut) &&
		slices.ContainsFunc(rc.writers.NodesAckingSince(g.since), writes)
}

func (rc *recoveryCheck) explainRefusal(g hangingNode, opening string) harness.Anomaly {
	a := rc.explainFailures(g, opening)
	a.AllRunning = rc.allRunning()
	a.Story = append(a.Story, "Note: if the store needs longer to take writes again, raise --settle.")
	return a
}

// warnOfNeverWritableNodes warns of nodes that never took a write, unless they behave like
// followers. A follower refuses writes at once, while a single other node takes them.
func (rc *recoveryCheck) warnOfNeverWritableNodes() {
	writing := rc.writers.NodesAckingSince(rc.lastHeal)
	for _, n := range rc.writers.Nodes() {
		failed := rc.writers.FailedSinceLastAck(n)
		if rc.writers.HasAcknowledgedWrite(n) || len(writing) == 0 || rc.nodes.MayBeDownFromDamage(n) ||
			!failed.Contains(rc.writers.IsOutsideFaults) {
			continue
		}
		last, _ := failed.Last()
		hangs := rc.writers.IsOutsideFaults(last) && nodestate.RequestTimedOut(last)
		if hangs || len(writing) > 1 {
			rc.warnings = append(rc.warnings, fmt.Sprintf("%s took none of its %s (%q), although %s took "+
				"writes: unless %[1]s is a read-only replica, look at its log", n, story.Count(failed.Count(),
				"write", "writes"), plaintext.Truncate(last.Done.Error, quotedErrorLenMax), story.Nodes(writing)))
		}
	}
}

// trailingFailuresMin is how many of a node's last calls of a function must fail outside faults to
// cause a warning.
const trailingFailuresMin = 8

// warnOfFunctionsThatStopped warns of nodes that stopped taking one kind of write, such as deletes,
// while they still take other kinds.
func (rc *recoveryCheck) warnOfFunctionsThatStopped() {
	byFunction := rc.countTrailingFailures()
	compare := func(a, b nodeFunction) int { return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.name, b.name)) }
	for _, function := range slices.SortedFunc(maps.Keys(byFunction), compare) {
		// If most failures came after the node's last acknowledgement, it may take no writes at all.
		if failed := byFunction[function]; failed.count >= trailingFailuresMin && failed.sinceAnyAck < failed.count/2 {
			rc.warnings = append(rc.warnings, fmt.Sprintf("the last %d calls of %s through %s failed (%q), "+
				"although that node took other writes: look at its log",
				failed.count, function.name, function.node, plaintext.Truncate(failed.lastError, quotedErrorLenMax)))
		}
	}
}

type nodeFunction struct {
	node harness.NodeID
	name string
}

// trailingFailures are the failed calls of a function through a node since its last success.
type trailingFailures struct {
	count       int // outside faults
	sinceAnyAck int // since the node has last acknowledged a write of any function
	lastError   string
}

// countTrailingFailures has an entry for each kind of write that has succeeded through a node.
func (rc *recoveryCheck) countTrailingFailures() map[nodeFunction]trailingFailures {
	byFunction := make(map[nodeFunction]trailingFailures)
	for r := range rc.writers.All() {
		function := nodeFunction{r.Inv.Node, r.Inv.Function}
		if r.Done.Kind == harness.OK {
			byFunction[function] = trailingFailures{}
			continue
		}

		failed, hasSucceeded := byFunction[function]
		if !hasSucceeded {
			continue
		}
		if rc.writers.IsOutsideFaults(r) {
			failed.count, failed.lastError = failed.count+1, r.Done.Error
		}
		if rc.writers.IsAfterLastAck(r) {
			failed.sinceAnyAck++
		}
		byFunction[function] = failed
	}
	return byFunction
}

// failedCallsMin is how many calls of a function must fail outside faults to cause a warning.
const failedCallsMin = 3

// warnOfFailingFunctions warns of each kind of write or custom function that never succeeded. A
// store need not offer every function, but the user should know that the run has not tested this
// one. Scans and TTLs have their own warnings.
func (rc *recoveryCheck) warnOfFailingFunctions() {
	works := make(map[string]bool)
	for r := range rc.requests.All() {
		if (r.Inv.Changes || r.Inv.IsCustom) && !r.Inv.HasTTL {
			works[r.Inv.Function] = works[r.Inv.Function] || r.Done.Kind == harness.OK
		}
	}

	for _, function := range slices.Sorted(maps.Keys(works)) {
		if works[function] {
			continue
		}
		n, last := rc.failuresOutsideFaults(function)
		if n < failedCallsMin {
			continue
		}

		why := "because the store found its condition false"
		if text := last.Error; text != "" {
			why = fmt.Sprintf("with %q", plaintext.Truncate(text, quotedErrorLenMax))
		}
		rc.warnings = append(rc.warnings, fmt.Sprintf("no %s ever succeeded, so its effect was not "+
			"tested: %d failed while no fault was active, the last %s", function, n, why))
	}
}

// failuresOutsideFaults counts the calls of a function that have failed while no fault was active.
func (rc *recoveryCheck) failuresOutsideFaults(function string) (n int, last batch.Completion) {
	type keyValue struct{ key, value string }
	for lines := range rc.history.Batches() {
		part, written := batch.Of(lines), make(map[keyValue]bool)
		for r := range part.Requests().Ended().ByCompletion() {
			switch op := part.Invocation(r); {
			case !r.Inv.Changes && !r.Inv.IsCustom, r.Inv.HasTTL:
			case r.Done.Kind == harness.OK:
				written[keyValue{op.Key, op.Value}] = true
			case function == harness.CAS && r.Served() && !written[keyValue{op.Key, op.Element}]:
			// The expected value had not been written, so this compare-and-set was meant to fail.
			case r.Inv.Function == function && rc.writers.IsOutsideFaults(r):
				n++
				if r.Done.Index > last.Index {
					last = r.Done
				}
			}
		}
	}
	return n, last
}
