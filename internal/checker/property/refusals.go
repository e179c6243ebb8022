package property

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/checker/calls"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/text/plaintext"
	"cartwheel/internal/text/storeerror"
)

// mustWrite reports whether a node was required to accept writes, given that all its writes have
// failed since the given time.
func (e *ending) mustWrite(n harness.NodeID, since time.Duration) bool {
	writing := slices.DeleteFunc(e.writers.WritingSince(since), func(m harness.NodeID) bool {
		return e.nodes[m].Line > 0
	})
	return e.writers.MustWrite(n, writing)
}

// excuseForWrites returns why even a correct store may not take a node's writes, or "".
func (e *ending) excuseForWrites(g hang) string {
	damaged := slices.ContainsFunc(slices.Collect(maps.Keys(e.nodes)), e.nodes.MayBeDown)
	_, newKeys := nodestate.WriteForNewKeys(e.h)
	switch {
	case damaged && !e.spare:
		return "the writes may need a node whose files were damaged"
	case e.hadFault(harness.SkewsClocks, g.since):
		return "the store may be waiting for a clock that was skewed"
	case storeerror.Full(g.Error) &&
		!e.hadFault(harness.DisturbsDisk|harness.RunsUserCode, g.since):
		return "the load may have filled the store"
	case g.RefusesWrites && !newKeys:
		return "the run could only repeat earlier operations, which the store may rightly refuse"
	}
	return ""
}

// checkRefusals records the nodes that serve reads, but no longer take writes. It returns the
// headline for these nodes, or "".
func (e *ending) checkRefusals() (summary string) {
	var refusing []harness.NodeID
	for _, n := range slices.Sorted(maps.Keys(e.nodes)) {
		g := hang{node: n, State: e.nodes[n], writes: true, since: endOfLoad(e.h)}
		if !g.RefusesWrites || !e.reads[n] {
			continue
		}
		if failed := e.writers.Failed(n); len(failed) > 0 {
			g.since = failed[0].Done.Time
		}
		what := fmt.Sprintf("%s has taken no write since %s (%q), but ", n, story.Time(g.since),
			plaintext.Clip(g.Error, errorMax))
		switch excuse, doubt := e.excuseForWrites(g), e.doubtOf(g); {
		case excuse != "":
			e.warnings = append(e.warnings, what+excuse)
		case strings.Contains(g.Error, storeerror.NoClient):
			e.doubts = append(e.doubts, what+"the last write was never sent")
		case doubt != "":
			e.doubts = append(e.doubts, what+doubt)
		default:
			refusing = append(refusing, n)
			e.found.Add(Unrecovered, int(g.since), func() harness.Anomaly {
				return e.explainRefusal(g, e.writers.Failed(n), fmt.Sprintf(
					"%s took writes at first and still answers reads, but all its writes have failed since %s.",
					n, story.Time(g.since)))
			})
		}
	}
	if len(refusing) == 0 {
		return ""
	}
	return fmt.Sprintf("%s stopped taking writes and never took one again: %q",
		story.Nodes(refusing), plaintext.Clip(e.nodes[refusing[0]].Error, errorMax))
}

// checkRefusedKeys records keys for which no node takes writes any more, although the nodes take
// writes of other keys. It returns the headline for these keys, or "".
func (e *ending) checkRefusedKeys() (summary string) {
	g := hang{writes: true, since: endOfLoad(e.h)}
	for n, state := range e.nodes {
		if state.RefusedKey != "" { // the runner reports only one node
			g.node, g.State = n, state
		}
	}
	if g.RefusedKey == "" {
		return ""
	}
	if !g.RefusesSeveralKeys {
		e.warnings = append(e.warnings, fmt.Sprintf("no node took a write of key %s at the end of "+
			"the run (%q), although other keys took writes: look at the log of %s", g.RefusedKey,
			plaintext.Clip(g.Error, errorMax), g.node))
		return ""
	}

	refused := e.writers.Refused()
	slices.SortFunc(refused, func(a, b calls.Call) int { return cmp.Compare(a.Done.Time, b.Done.Time) })
	first := slices.IndexFunc(refused, func(c calls.Call) bool {
		return c.Done.Error == g.Error || c.Inv.Key == g.RefusedKey
	})
	if first >= 0 {
		refused, g.since = refused[first:], refused[first].Done.Time
	}
	afterFault := len(e.faults) > 0 && e.faults[0].Begun <= g.since
	summary = fmt.Sprintf("no node takes writes of some keys, such as %s (%q), and %s ended the load with a "+
		"refused write", g.RefusedKey, plaintext.Clip(g.Error, errorMax), story.Count(len(refused), "key", "keys"))

	const unusual = ", but the store may refuse large values or unusual keys"
	switch excuse, doubt := e.excuseForWrites(g), e.doubtOfKeys(g.Error, g.since); {
	case excuse != "":
		e.warnings = append(e.warnings, summary+", but "+excuse)
	case e.unusualWrites && !afterFault:
		e.warnings = append(e.warnings, summary+unusual)
	case e.unusualWrites && !storeerror.ReadOnly(g.Error):
		e.doubts = append(e.doubts, summary+unusual+": repeat the run without --value-size and --unusual-keys")
	case !afterFault:
		e.doubts = append(e.doubts, summary+", although no fault came first: look at the log of "+string(g.node))
	case doubt != "":
		e.doubts = append(e.doubts, summary+", but "+doubt)
	default:
		g.Key = g.RefusedKey
		e.found.Add(Unrecovered, int(g.since), func() harness.Anomaly {
			return e.explainRefusal(g, refused, fmt.Sprintf("Since %s, all nodes refuse the writes of key %s "+
				"and of further keys, although other keys take writes.", story.Time(g.since), g.Key))
		})
		return summary
	}
	return ""
}

// readOnlyAlone reports whether a node says at once that it is read-only, while another node takes
// writes.
func (e *ending) readOnlyAlone(g hang) bool {
	timedOut := func(c calls.Call) bool {
		return e.writers.Undisturbed(c) && nodestate.TimedOut(*c.Done, c.Latency())
	}
	writes := func(n harness.NodeID) bool { return e.nodes[n].Line == 0 }
	return storeerror.ReadOnly(g.Error) &&
		!slices.ContainsFunc(e.writers.Failed(g.node), timedOut) &&
		slices.ContainsFunc(e.writers.WritingSince(g.since), writes)
}

func (e *ending) explainRefusal(g hang, refused []calls.Call, opening string) harness.Anomaly {
	a := e.explainFailures(g, refused, opening)
	a.AllRunning = e.allRunning()
	a.Story = append(a.Story, "Note: if the store needs longer to take writes again, raise --settle.")
	return a
}

// warnOfIdleWriters warns of nodes that never took a write, unless they behave like followers. A
// follower refuses writes at once, while a single other node takes them.
func (e *ending) warnOfIdleWriters() {
	writing := e.writers.WritingSince(e.healed)
	for _, n := range e.writers.Nodes() {
		failed := e.writers.Failed(n)
		if e.writers.Wrote(n) || len(writing) == 0 || e.nodes.MayBeDown(n) ||
			!slices.ContainsFunc(failed, e.writers.Undisturbed) {
			continue
		}
		last := failed[len(failed)-1]
		hangs := e.writers.Undisturbed(last) && nodestate.TimedOut(*last.Done, last.Latency())
		if hangs || len(writing) > 1 {
			e.warnings = append(e.warnings, fmt.Sprintf("%s took none of its %s (%q), although %s took "+
				"writes: unless %[1]s is a read-only replica, look at its log", n,
				story.Count(len(failed), "write", "writes"), plaintext.Clip(last.Done.Error, errorMax),
				story.Nodes(writing)))
		}
	}
}

// failedCallsMin is how many calls of a function must fail outside faults to cause a warning.
const failedCallsMin = 3

// warnOfFailingFunctions warns of each kind of write or custom function that never succeeded. A
// store need not offer every function, but the user should know that the run has not tested this
// one. Scans and TTLs have their own warnings.
func (e *ending) warnOfFailingFunctions() {
	type keyValue struct{ key, value string }
	written, works := make(map[keyValue]bool), make(map[string]bool)
	failed := make(map[string][]calls.Call)
	for _, r := range e.requests {
		switch op := r.Inv; {
		case !op.Changes() && !op.IsCustom(), op.TTL > 0:
		case r.Done.Kind == harness.OK:
			works[r.Function()], written[keyValue{op.Key, op.Value}] = true, true
		case r.Function() == harness.CAS && r.Served() && !written[keyValue{op.Key, op.Element}]:
			// The expected value had not been written, so this compare-and-set was meant to fail.
		case e.writers.Undisturbed(r):
			failed[r.Function()] = append(failed[r.Function()], r)
		}
	}
	for _, function := range slices.Sorted(maps.Keys(failed)) {
		n := len(failed[function])
		if works[function] || n < failedCallsMin {
			continue
		}
		why := "because the store found its condition false"
		if text := failed[function][n-1].Done.Error; text != "" {
			why = fmt.Sprintf("with %q", plaintext.Clip(text, errorMax))
		}
		e.warnings = append(e.warnings, fmt.Sprintf("no %s ever succeeded, so its effect was not "+
			"tested: %d failed while no fault was active, the last %s", function, n, why))
	}
}
