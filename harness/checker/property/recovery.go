package property

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/errorkind"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/storeerror"
)

// quotedErrorLenMax is how many characters of an error a headline quotes.
const quotedErrorLenMax = 120

// A recoveryCheck is the state of the part of [LivenessChecker] that checks whether the nodes serve
// after the last fault.
type recoveryCheck struct {
	history  *batch.History
	outline  []harness.Op // only the outline, see [batch.History.Outline]
	requests batch.Requests
	faults   timeline.Faults
	nodes    nodestate.States
	writers  nodestate.WriteOutcomes
	recovery time.Duration // see [uptime.AllowedRecoveryTime]
	lastHeal time.Duration // when the last fault was healed

	unusualWrites    bool // see [livenessChecker]
	downBeforeFaults bool // the store was down before the first fault
	toleratesDamaged bool // the store claims to serve without the damaged nodes that are down

	servedSinceHeal   map[harness.NodeID]bool                // the node has served since the last heal
	answeredFinalRead map[harness.NodeID]bool                // the node has answered a final read
	unread            map[harness.NodeID]failedFinalReadKeys // has each node that was read at the end
	lastFailedRead    map[harness.NodeID]harness.Op          // each node's last failed final read
	lastSentFailure   map[harness.NodeID]harness.Op          // the last of those that was not skipped

	found            *finding.Collector
	doubts, warnings []string
}

// failedFinalReadKeys are the keys whose last final read through a node has failed.
type failedFinalReadKeys struct {
	sent       int      // a failed read was really sent
	skipped    int      // the runner only skipped the key
	firstAsked []string // sorted, and at most unreadKeysNamed
}

const unreadKeysNamed = 3

func (l livenessChecker) newRecoveryCheck(
	h *batch.History, requests batch.Requests, faults timeline.Faults,
) *recoveryCheck {
	c := &recoveryCheck{
		history:           h,
		outline:           h.Outline(),
		requests:          requests,
		faults:            faults,
		lastHeal:          faults.LastHeal(),
		writers:           nodestate.NewWriteOutcomes(h),
		recovery:          uptime.AllowedRecoveryTime(l.pace),
		servedSinceHeal:   make(map[harness.NodeID]bool),
		answeredFinalRead: make(map[harness.NodeID]bool),
		unread:            make(map[harness.NodeID]failedFinalReadKeys),
		lastFailedRead:    make(map[harness.NodeID]harness.Op),
		lastSentFailure:   make(map[harness.NodeID]harness.Op),

		found: finding.Collect(finding.Terms{}, PermanentError, UnreadableKey, Unrecovered, Hang, StuckChange),
	}
	c.nodes, c.unusualWrites = nodestate.FromProbes(c.outline, c.writers), l.unusualWrites
	if down := c.nodes.UnavailableDamagedNodes(); len(down) > 0 { // a run damages the nodes of only one role
		c.toleratesDamaged = l.claim.ToleratesDown(len(l.layout.InRoleOf(down[0], l.nodes)), len(down))
	}
	for r := range requests.Since(c.lastHeal).Where(batch.Request.Served).All() {
		c.servedSinceHeal[r.Inv.Node] = true
	}

	batches := slices.Values([][]harness.Op{c.outline})
	if nodestate.HasFailedFinalRead(h) {
		batches = h.Batches()
	}
	for lines := range batches {
		c.addFinalReads(lines)
	}
	return c
}

// addFinalReads notes the outcomes of the final reads in a batch.
func (rc *recoveryCheck) addFinalReads(lines []harness.Op) {
	wasSent := make(map[harness.NodeID]map[string]bool) // has the keys whose last read has failed
	for i := range lines {
		op := &lines[i]
		if op.F != harness.ReplicaRead || op.Kind == harness.Invoke {
			continue
		}
		if wasSent[op.Node] == nil {
			wasSent[op.Node] = make(map[string]bool)
		}
		if op.Kind == harness.OK {
			rc.servedSinceHeal[op.Node], rc.answeredFinalRead[op.Node] = true, true
			delete(wasSent[op.Node], op.Key)
			continue
		}

		sent := errorkind.WasSent(*op) || op.Key == rc.nodes[op.Node].Key
		wasSent[op.Node][op.Key] = wasSent[op.Node][op.Key] || sent
		if op.Index >= rc.lastFailedRead[op.Node].Index {
			rc.lastFailedRead[op.Node] = *op
		}
		if errorkind.WasSent(*op) && op.Index >= rc.lastSentFailure[op.Node].Index {
			rc.lastSentFailure[op.Node] = *op
		}
	}

	for n, keys := range wasSent {
		unread := rc.unread[n]
		for key, sent := range keys {
			if sent {
				unread.sent, unread.firstAsked = unread.sent+1, append(unread.firstAsked, key)
			} else {
				unread.skipped++
			}
		}
		slices.Sort(unread.firstAsked)
		unread.firstAsked = unread.firstAsked[:min(unread.sent, unreadKeysNamed)]
		rc.unread[n] = unread
	}
}

// lastReadError returns the error that made a node's last final read fail. If that read was skipped,
// this is the error of an earlier request.
func (rc *recoveryCheck) lastReadError(n harness.NodeID) (text string, kind harness.ErrorKind) {
	if state := rc.nodes[n]; state.TimesOut == nodestate.Reads && !errorkind.WasSent(rc.lastFailedRead[n]) {
		return state.Error, state.ErrorKind
	}
	return rc.lastSentFailure[n].Error, rc.lastSentFailure[n].ErrorKind
}

// check records the anomalies and the doubts. It returns the headline, if there is an anomaly.
func (rc *recoveryCheck) check() (summary string) {
	stuck := rc.checkMembershipChanges()
	hasKey := func(op harness.Op) bool { return op.Process >= 0 && len(op.AllKeys()) > 0 }
	if len(rc.unread) == 0 && slices.ContainsFunc(rc.outline, hasKey) {
		rc.doubts = append(rc.doubts, "no key was read at the end")
		return stuck
	}

	hung := rc.checkHangs()
	failing := slices.DeleteFunc(rc.nodesFailingFinalReads(), func(n harness.NodeID) bool {
		return slices.ContainsFunc(hung, func(g hangingNode) bool { return g.node == n })
	})
	summary = rc.checkRecovery(failing)
	if summary == "" {
		summary = rc.checkUnreadableKeys()
	}
	if summary == "" && len(hung) > 0 {
		summary = hangSummary(hung)
	}
	return cmp.Or(summary, rc.checkNodesRefusingWrites(), rc.checkUnwritableKeys(), stuck)
}

// nodesFailingFinalReads returns the nodes that must serve, and through which a key could not be
// read.
func (rc *recoveryCheck) nodesFailingFinalReads() []harness.NodeID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(rc.unread)), func(n harness.NodeID) bool {
		return rc.unread[n].sent+rc.unread[n].skipped == 0 || rc.nodes.MayBeDownFromDamage(n)
	})
}

// hasTooManyDamagedDown reports whether damaged nodes are down, and the store does not claim to
// serve without them.
func (rc *recoveryCheck) hasTooManyDamagedDown() bool {
	return len(rc.nodes.UnavailableDamagedNodes()) > 0 && !rc.toleratesDamaged
}

// isUnrecovered reports whether a node has served nothing since the faults. That counts as a
// failure to recover only if the store worked before the faults, and every fault was verifiably
// healed.
func (rc *recoveryCheck) isUnrecovered(n harness.NodeID) bool {
	_, kind := rc.lastReadError(n)
	return len(rc.faults) > 0 && !rc.downBeforeFaults && !rc.servedSinceHeal[n] && rc.faults.AreGone() &&
		kind != errorkind.NoClient
}

// checkRecovery records an anomaly for each failing node that never recovered from the faults, and
// a doubt for each other failing node. It returns the headline of the anomalies.
func (rc *recoveryCheck) checkRecovery(failing []harness.NodeID) (summary string) {
	var errs []string
	for _, n := range failing {
		if text, _ := rc.lastReadError(n); rc.isUnrecovered(n) {
			errs = append(errs, text)
		}
	}

	kind, common := Unrecovered, storeerror.CommonPermanentError(errs...)
	if common != "" && len(errs) == len(rc.unread) {
		kind = PermanentError
	}

	var dead []harness.NodeID
	for _, n := range failing {
		doubt := func(format string, args ...any) {
			rc.doubts = append(rc.doubts,
				fmt.Sprintf("%s %s (%q)", n, fmt.Sprintf(format, args...), rc.lastFailedRead[n].Error))
		}
		switch {
		case !rc.isUnrecovered(n):
			doubt("%s", rc.describeFailedFinalReads(n))
		case rc.hasTooManyDamagedDown() && !rc.nodes.HasExitedForGood(n):
			doubt("did not serve again, but it may need %s", story.Nodes(rc.nodes.UnavailableDamagedNodes()))
		case kind == Unrecovered && !rc.nodes.HasExitedForGood(n) && uptime.WasOverloadedSince(rc.outline, rc.lastHeal):
			doubt("did not serve again, but the machine was overloaded")
		default:
			dead = append(dead, n)
			rc.found.Add(kind, 0, func() harness.Anomaly { return rc.explainUnrecovered(n) })
		}
	}

	waited := formatSeconds(rc.outline[len(rc.outline)-1].Time - rc.lastHeal)
	switch {
	case len(dead) == 0:
		return ""
	case kind == PermanentError:
		return fmt.Sprintf("every node still answers %q, %s after all faults were healed",
			plaintext.Truncate(common, quotedErrorLenMax), waited)
	case !slices.ContainsFunc(dead, func(n harness.NodeID) bool { return !rc.nodes.HasExitedForGood(n) }):
		return story.Nodes(dead) + " did not run again, although all faults were healed"
	}
	return fmt.Sprintf("%s never served again in the %s after all faults were healed (if the store "+
		"needs longer, raise --settle, or --startup for restarts)", story.Nodes(dead), waited)
}

func (rc *recoveryCheck) explainUnrecovered(n harness.NodeID) harness.Anomaly {
	op := rc.lastFailedRead[n]
	a := harness.Anomaly{
		Ops: []int{op.Index},
		Story: []string{
			fmt.Sprintf("The last fault was healed at %s, and %s has served no request since.",
				story.Time(rc.lastHeal), n),
			fmt.Sprintf("At %s it still failed with %q.", story.Time(op.Time), op.Error),
		},
	}
	if rc.nodes.HasExitedForGood(n) {
		a.Story = append(a.Story, "Its process has exited, and no fault had damaged its files.")
	}

	a.AllRunning = rc.allRunning()
	a.Story = append(a.Story, threadDumpNote(rc.nodes[n])...)
	return a
}

// allRunning reports whether no node that must serve has exited for good.
func (rc *recoveryCheck) allRunning() bool {
	return !slices.ContainsFunc(slices.Collect(maps.Keys(rc.nodes)), rc.nodes.HasExitedForGood)
}

// describeFailedFinalReads says which final reads a node has failed, and how many keys the node was
// never asked for.
func (rc *recoveryCheck) describeFailedFinalReads(n harness.NodeID) string {
	unread := rc.unread[n]
	text := "did not answer the final reads"
	if unread.sent > unreadKeysNamed {
		text += fmt.Sprintf(" of %d keys, such as %s", unread.sent, unread.firstAsked[0])
	} else {
		text += story.With(" of key ", strings.Join(unread.firstAsked, ", key "))
	}
	if unread.skipped > 0 {
		text += ", and was then not asked for " + story.Count(unread.skipped, "key", "keys")
	}
	return text
}
