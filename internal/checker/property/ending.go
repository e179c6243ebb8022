package property

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/checker/nodestate"
	"cartwheel/internal/checker/uptime"
	"cartwheel/internal/text/plaintext"
	"cartwheel/internal/text/storeerror"
)

// errorMax is how many characters of an error a headline quotes.
const errorMax = 120

// An ending is the state of the part of [Liveness] that checks whether the nodes serve after the
// last fault.
type ending struct {
	history  *batch.History
	h        []harness.Op // only the outline, see [batch.History.Outline]
	requests batch.Requests
	faults   []fault
	nodes    nodestate.States
	writers  nodestate.Writers
	recovery time.Duration // see [uptime.RecoveryTime]
	healed   time.Duration // when the last fault was healed

	unusualWrites bool // see [liveness]
	downBefore    bool // the store was down before the first fault
	spare         bool // the store claims to serve without the damaged nodes that are down

	served  map[harness.NodeID]bool       // the node has served since the last heal
	reads   map[harness.NodeID]bool       // the node has answered a final read
	unread  map[harness.NodeID]unreadKeys // has each node that was read at the end
	failure map[harness.NodeID]harness.Op // each node's last failed final read

	found            *finding.Collector
	doubts, warnings []string
}

// unreadKeys are the keys whose last final read through a node has failed.
type unreadKeys struct {
	asked      int      // a failed read was really sent
	skipped    int      // the runner only skipped the key
	firstAsked []string // sorted, and at most unreadKeysNamed
}

const unreadKeysNamed = 3

func (l liveness) endingOf(h *batch.History, requests batch.Requests, faults []fault) *ending {
	e := &ending{
		history: h, h: h.Outline(), requests: requests, faults: faults, nodes: nodestate.Of(h.Outline()),
		writers:  nodestate.WritersOf(h),
		recovery: uptime.RecoveryTime(l.pace),
		served:   make(map[harness.NodeID]bool),
		reads:    make(map[harness.NodeID]bool),
		unread:   make(map[harness.NodeID]unreadKeys),
		failure:  make(map[harness.NodeID]harness.Op),
		found:    finding.Collect(finding.Terms{}, PermanentError, UnreadableKey, Unrecovered, Hang, StuckChange),
	}
	e.unusualWrites = l.unusualWrites
	if down := e.nodes.Refusing(); len(down) > 0 { // a run damages the nodes of only one role
		e.spare = l.claim.Tolerates(len(l.layout.InRoleOf(down[0], l.nodes)), len(down))
	}
	for _, f := range faults {
		e.healed = max(e.healed, f.Healed)
	}
	for r := range requests.Since(e.healed).Where(batch.Request.Served).All() {
		e.served[r.Inv.Node] = true
	}

	batches := slices.Values([][]harness.Op{e.h})
	if nodestate.HasFailedFinalRead(h) {
		batches = h.Batches()
	}
	for lines := range batches {
		e.addFinalReads(lines)
	}
	return e
}

// addFinalReads notes the outcomes of the final reads in a batch.
func (e *ending) addFinalReads(lines []harness.Op) {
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
			e.served[op.Node], e.reads[op.Node] = true, true
			delete(wasSent[op.Node], op.Key)
			continue
		}

		sent := !strings.HasPrefix(op.Error, nodestate.NotSent) || op.Key == e.nodes[op.Node].Key
		wasSent[op.Node][op.Key] = wasSent[op.Node][op.Key] || sent
		if op.Index >= e.failure[op.Node].Index {
			e.failure[op.Node] = *op
		}
	}

	for n, keys := range wasSent {
		unread := e.unread[n]
		for key, sent := range keys {
			if sent {
				unread.asked, unread.firstAsked = unread.asked+1, append(unread.firstAsked, key)
			} else {
				unread.skipped++
			}
		}
		slices.Sort(unread.firstAsked)
		unread.firstAsked = unread.firstAsked[:min(unread.asked, unreadKeysNamed)]
		e.unread[n] = unread
	}
}

// check records the anomalies and the doubts. It returns the headline, if there is an anomaly.
func (e *ending) check() (summary string) {
	stuck := e.checkChanges()
	hasKey := func(op harness.Op) bool { return op.Process >= 0 && len(op.AllKeys()) > 0 }
	if len(e.unread) == 0 && slices.ContainsFunc(e.h, hasKey) {
		e.doubts = append(e.doubts, "no key was read at the end")
		return stuck
	}
	hung := e.checkHangs()
	failing := slices.DeleteFunc(e.failing(), func(n harness.NodeID) bool {
		return slices.ContainsFunc(hung, func(g hang) bool { return g.node == n })
	})
	summary = e.checkRecovery(failing)
	if summary == "" {
		summary = e.checkUnreadableKeys()
	}
	if summary == "" && len(hung) > 0 {
		summary = hangSummary(hung)
	}
	return cmp.Or(summary, e.checkRefusals(), e.checkRefusedKeys(), stuck)
}

// failing returns the nodes that must serve, and through which a key could not be read.
func (e *ending) failing() []harness.NodeID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(e.unread)), func(n harness.NodeID) bool {
		return e.unread[n].asked+e.unread[n].skipped == 0 || e.nodes.MayBeDown(n)
	})
}

// lacksNodes reports whether damaged nodes are down, and the store does not claim to serve without
// them.
func (e *ending) lacksNodes() bool { return len(e.nodes.Refusing()) > 0 && !e.spare }

// unrecovered reports whether a node has served nothing since the faults. That counts as a failure
// to recover only if the store worked before the faults, and every fault was verifiably healed.
func (e *ending) unrecovered(n harness.NodeID) bool {
	return len(e.faults) > 0 && !e.downBefore && !e.served[n] &&
		!slices.ContainsFunc(e.faults, func(f fault) bool { return !f.undone }) &&
		!strings.Contains(e.failure[n].Error, storeerror.NoClient)
}

// checkRecovery records an anomaly for each failing node that never recovered from the faults, and
// a doubt for each other failing node. It returns the headline of the anomalies.
func (e *ending) checkRecovery(failing []harness.NodeID) (summary string) {
	var errs []string
	for _, n := range failing {
		if e.unrecovered(n) {
			errs = append(errs, e.failure[n].Error)
		}
	}
	kind, common := Unrecovered, storeerror.Permanent(errs...)
	if common != "" && len(errs) == len(e.unread) {
		kind = PermanentError
	}
	var dead []harness.NodeID
	for _, n := range failing {
		doubt := func(format string, args ...any) {
			e.doubts = append(e.doubts,
				fmt.Sprintf("%s %s (%q)", n, fmt.Sprintf(format, args...), e.failure[n].Error))
		}
		switch {
		case !e.unrecovered(n):
			doubt("%s", e.describeUnread(n))
		case e.lacksNodes() && !e.nodes.Lost(n):
			doubt("did not serve again, but it may need %s", story.Nodes(e.nodes.Refusing()))
		case kind == Unrecovered && !e.nodes.Lost(n) && uptime.Starved(e.h, e.healed):
			doubt("did not serve again, but the machine was overloaded")
		default:
			dead = append(dead, n)
			e.found.Add(kind, 0, func() harness.Anomaly { return e.explainUnrecovered(n) })
		}
	}
	waited := seconds(e.h[len(e.h)-1].Time - e.healed)
	switch {
	case len(dead) == 0:
		return ""
	case kind == PermanentError:
		return fmt.Sprintf("every node still answers %q, %s after all faults were healed",
			plaintext.Clip(common, errorMax), waited)
	case !slices.ContainsFunc(dead, func(n harness.NodeID) bool { return !e.nodes.Lost(n) }):
		return story.Nodes(dead) + " did not run again, although all faults were healed"
	}
	return fmt.Sprintf("%s never served again in the %s after all faults were healed (if the store "+
		"needs longer, raise --settle, or --startup for restarts)", story.Nodes(dead), waited)
}

func (e *ending) explainUnrecovered(n harness.NodeID) harness.Anomaly {
	op := e.failure[n]
	a := harness.Anomaly{Ops: []int{op.Index}, Story: []string{
		fmt.Sprintf("The last fault was healed at %s, and %s has served no request since.",
			story.Time(e.healed), n),
		fmt.Sprintf("At %s it still failed with %q.", story.Time(op.Time), op.Error),
	}}
	if e.nodes.Lost(n) {
		a.Story = append(a.Story, "Its process has exited, and no fault had damaged its files.")
	}
	a.AllRunning = e.allRunning()
	a.Story = append(a.Story, threadsOf(e.nodes[n])...)
	return a
}

// allRunning reports whether no node that must serve has exited for good.
func (e *ending) allRunning() bool {
	return !slices.ContainsFunc(slices.Collect(maps.Keys(e.nodes)), e.nodes.Lost)
}

// describeUnread says which final reads a node has failed, and how many keys the node was never
// asked for.
func (e *ending) describeUnread(n harness.NodeID) string {
	unread := e.unread[n]
	text := "did not answer the final reads"
	if unread.asked > unreadKeysNamed {
		text += fmt.Sprintf(" of %d keys, such as %s", unread.asked, unread.firstAsked[0])
	} else {
		text += story.With(" of key ", strings.Join(unread.firstAsked, ", key "))
	}
	if unread.skipped > 0 {
		text += ", and was then not asked for " + story.Count(unread.skipped, "key", "keys")
	}
	return text
}
