package property

import (
	"cmp"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/plaintext"
)

// checkUnreadableKeys records the keys with acknowledged writes that nodes cannot read any more,
// although the nodes read other keys. It returns the headline for these keys, or "".
func (rc *recoveryCheck) checkUnreadableKeys() (summary string) {
	if len(rc.nodesFailingFinalReads()) == 0 {
		return ""
	}
	reads := nodestate.SummarizeFinalReads(rc.history)
	if len(reads.Failed) == 0 {
		return ""
	}
	retried := reads.Failed[0]
	isUnconfirmed := func(n harness.NodeID) bool { return rc.nodes[n].UnreadableKey != retried.Key }
	if slices.ContainsFunc(retried.Nodes, isUnconfirmed) {
		return ""
	}

	through := "any node"
	if retried.IsReadElsewhere { // only the nodes of the retried key have been probed
		through = story.Nodes(retried.Nodes)
		reads.Failed = slices.DeleteFunc(reads.Failed, func(k nodestate.UnreadableKey) bool {
			return !slices.Equal(k.Nodes, retried.Nodes)
		})
	}

	summary = fmt.Sprintf("%s with acknowledged writes can no longer be read through %s: %q",
		story.Count(len(reads.Failed), "key", "keys"), through,
		plaintext.Truncate(retried.LastFailure.Error, quotedErrorLenMax))
	if doubt := rc.doubtAboutUnreadable(reads); doubt != "" {
		rc.doubts = slices.Insert(rc.doubts, 0, summary+", but "+doubt)
		return ""
	}

	for rank, key := range reads.Failed {
		rc.found.Add(UnreadableKey, rank, func() harness.Anomaly { return rc.explainUnreadable(key) })
	}
	return summary
}

// doubtAboutUnreadable returns why a correct store may fail to read the keys, or "".
func (rc *recoveryCheck) doubtAboutUnreadable(reads nodestate.FinalReadSummary) string {
	retried := reads.Failed[0]
	loadEnd, waitEnd := finalstate.EndOfLoad(rc.outline), retried.LastFailure.Time

	switch {
	case len(timeline.Attempts(rc.outline).DiskLosses()) > 0:
		return "a fault has damaged or replaced a disk"
	case !rc.hasReadAnyValue():
		return "no read has ever returned a value, so the client may be wrong: run 'cartwheel client check'"
	case retried.IsReadElsewhere && !rc.beganToFailAfterFault(retried.LastFailure.Node):
		return "that did not begin with a fault, so a node may serve only its own keys: let the client follow redirects"
	case reads.LastRecovery > waitEnd-(waitEnd-loadEnd)/3:
		return "other keys were still becoming readable: raise --settle to wait longer"
	}
	return rc.doubtAboutKeys(retried.LastFailure.Error, retried.LastFailure.ErrorKind, loadEnd)
}

// beganToFailAfterFault reports whether a node had answered requests before the first fault, and had
// failed none of its reads.
func (rc *recoveryCheck) beganToFailAfterFault(n harness.NodeID) (hasAnswered bool) {
	firstFault := timeline.Attempts(rc.outline).FirstBegun()
	if firstFault == timeline.Forever {
		return false
	}

	for op := range rc.history.Lines() {
		switch {
		case op.Process < 0 || op.Node != n || op.Kind == harness.Invoke || op.Time >= firstFault:
		case op.Kind == harness.OK:
			hasAnswered = true
		case !op.Changes():
			return false
		}
	}
	return hasAnswered
}

func (rc *recoveryCheck) hasReadAnyValue() bool {
	for op := range rc.history.Lines() {
		isRead := op.F == harness.Get || op.F == harness.ReplicaRead || op.Process >= 0 && op.IsCustom()
		if isRead && op.Kind == harness.OK && len(op.Siblings)+len(op.Result) > 0 {
			return true
		}
	}
	return false
}

func (rc *recoveryCheck) explainUnreadable(key nodestate.UnreadableKey) harness.Anomaly {
	var write *harness.Op
	var loss cause.LostWriteTimes
	firstFailure := key.LastFailure
	ofKey := rc.history.Select(func(op *harness.Op) bool { return slices.Contains(op.AllKeys(), key.Key) })
	var requests []calls.Call
	for lines := range ofKey.Batches() {
		requests = append(requests, calls.OfClients(lines)...)
	}
	slices.SortFunc(requests, func(a, b calls.Call) int { return cmp.Compare(a.Done.Index, b.Done.Index) })

	for _, r := range requests {
		switch {
		case r.Done.GivenUp:
		case r.Done.Kind == harness.OK && r.Inv.Changes():
			write, firstFailure = r.Inv, key.LastFailure
			loss = cause.LostWriteTimes{Sent: r.Inv.Time, Acked: r.Done.Time}
		case r.Done.Kind == harness.OK:
			loss.LastSeenAt, firstFailure = r.Inv.Time, key.LastFailure
		case !r.Inv.Changes() && r.Done.Error == key.LastFailure.Error && r.Done.Time < firstFailure.Time:
			firstFailure = r.Done
		}
	}
	loss.MissedAt = firstFailure.Time

	a := harness.Anomaly{Key: key.Key}
	a.Ops = slices.Compact([]int{write.Index, firstFailure.Index, key.LastFailure.Index})
	if probed := rc.nodes[key.LastFailure.Node]; probed.UnreadableKey == key.Key {
		a.Ops = append(a.Ops, probed.UnreadableProof...)
	}

	state := "no node can read the key"
	if key.IsReadElsewhere {
		state = story.Nodes(key.Nodes) + " cannot read the key"
	}

	a.Story = []string{
		fmt.Sprintf("%s of key %s was acknowledged at %s, but at the end %s.",
			story.Subject(*write), key.Key, story.Time(loss.Acked), state),
		fmt.Sprintf("At %s, reads through %s still failed with %q, although other keys could be read.",
			story.Time(key.LastFailure.Time), story.Nodes(key.Nodes), key.LastFailure.Error),
		"Note: if the store needs longer to serve all keys again, raise --settle.",
	}
	loss.AttributeToFaults(&a, timeline.Windows(rc.outline))
	return a
}
