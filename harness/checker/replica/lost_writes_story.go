package replica

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/story"
)

const (
	listedExpectedWritesMax = 8 // maximum number of expected writes in an explanation
	explainedSurvivorsMax   = 2 // maximum number of surviving writes that are explained
)

// ExplainLoss explains a lost write: which nodes stored it, what every final read returned, why
// that is wrong, when the write was last seen and first missed, and which faults were active in
// between.
func ExplainLoss(k *index.Key, x *index.Index, l Loss) harness.Anomaly {
	w := &k.Writes[l.Write]
	inv, done := k.Lines[w.Inv], k.Lines[w.Done]
	a := harness.Anomaly{
		Key:     k.Name,
		Element: story.Element(inv),
		Ops:     []int{inv.Index, done.Index},
	}

	last := k.FinalReads()
	words := wordingFor(x)
	where := describeLacking(k, x, l.Absent)
	a.Story = append(
		a.Story,
		fmt.Sprintf(
			"%s of key %s by process %d was acknowledged at %s, yet at the end %s or anything that supersedes it.",
			story.Subject(inv),
			k.Name,
			inv.Process,
			story.Time(done.Time),
			where,
		),
	)
	if l.Returned != index.None {
		resurrected := k.Lines[k.Writes[l.Returned].Inv]
		a.Ops = append(a.Ops, resurrected.Index)
		a.Story[0] = fmt.Sprintf("%s of key %s was acknowledged at %s and removed %s, which is there again at the end.",
			story.Subject(inv), k.Name, story.Time(done.Time), story.Op(resurrected))
	}

	if s := story.Replies(done.Meta); s != "" {
		a.Story = append(a.Story, "Who stored it, by the store's own account: "+s+".")
	}

	for _, r := range last {
		a.Ops = append(a.Ops, k.Lines[r.Inv].Index)
		if r.Answer == index.None {
			a.Story = append(a.Story, describeFailedFinalRead(k, r))
			continue
		}
		a.Ops = append(a.Ops, k.Lines[r.Done].Index)
		a.Story = append(a.Story, fmt.Sprintf(words.shows+" (op %d).",
			r.Node, story.Siblings(k.Lines[r.Done].Siblings), k.Lines[r.Inv].Index))
	}

	seen, missed := findDisappearance(k, l)
	survivors := &k.Answers[l.Absent[0].Answer]
	if x.Terms.ThroughNodes { // the writes that took its place say more than their late successors
		survivors = missed
	}

	explainSurvivingWrites(k, &a, l, survivors)
	explainLastSeen(k, &a, l, seen, missed).AttributeToFaults(&a, x.Faults)
	explainEqualTokens(k, &a, w)
	return a
}

// explainSurvivingWrites describes the contexts of the writes that survived. Their writers had not
// seen the lost write, so it should have remained as their sibling.
func explainSurvivingWrites(k *index.Key, a *harness.Anomaly, l Loss, survivors *index.Answer) {
	lost := &k.Writes[l.Write]
	shown := k.ObservedWrites(survivors)
	explained, unseen := 0, formatWrittenValue(k, lost)
	if lost.Tombstone { // the responses may contain other tombstones
		unseen = "the lost tombstone"
	}

	for _, s := range shown {
		if s < 0 || explained == explainedSurvivorsMax || int(s) == l.Returned {
			continue
		}

		explained++
		w := &k.Writes[s]
		inv := k.Lines[w.Inv]
		a.Ops = append(a.Ops, inv.Index)
		if w.From == index.None {
			a.Story = append(a.Story,
				fmt.Sprintf("%s was written without a context: it supersedes nothing.", story.Subject(inv)))
			continue
		}

		from := &k.Answers[w.From]
		a.Ops = append(a.Ops, k.Lines[from.Done].Index)
		a.Story = append(a.Story, fmt.Sprintf(
			"%s carried the context%s of %s, which showed %s and not %s.",
			story.Subject(inv),
			story.With(" ", story.Token(inv.Context)),
			story.Op(k.Lines[from.Inv]),
			story.Siblings(k.Lines[from.Done].Siblings),
			unseen,
		))
	}

	if l.Returned != index.None {
		return
	}

	a.Story = append(
		a.Story,
		fmt.Sprintf("Expected at the end: {%s}.", strings.Join(expectedFinalWrites(k), ", ")),
	)
}

// expectedFinalWrites returns the writes that should be present at the end: all that were
// acknowledged or observed, except those that another such write supersedes.
func expectedFinalWrites(k *index.Key) []string {
	must := make(map[int]bool)
	for i := range k.Writes {
		if k.Writes[i].Acked() {
			must[i] = true
		}
	}

	for _, s := range k.AllObservedWrites {
		if s >= 0 && k.Writes[s].Effective() {
			must[int(s)] = true
		}
	}

	all := slices.Sorted(maps.Keys(must))
	older := unionOfCausalPasts(k, all)
	var out []string
	for _, i := range all {
		if !k.Writes[i].In(older) {
			out = append(out, formatWrittenValue(k, &k.Writes[i]))
		}
	}

	if len(out) > listedExpectedWritesMax {
		out = append(out[:listedExpectedWritesMax], fmt.Sprintf("and %d more", len(out)-listedExpectedWritesMax))
	}
	return out
}

func formatWrittenValue(k *index.Key, w *index.Write) string {
	if w.Tombstone {
		return "a tombstone"
	}
	return story.Value(k.Lines[w.Inv].Value)
}

// findDisappearance returns the last response that covered the lost write, which may be nil, and
// the next one that did not.
func findDisappearance(k *index.Key, l Loss) (seen, missed *index.Answer) {
	// A final read counts in any round, but only on a node that lacks the write in the end.
	counts := func(r *index.Answer) bool {
		return !r.Replica ||
			slices.ContainsFunc(l.Absent, func(c index.CopyRead) bool { return c.Node == k.Lines[r.Inv].Node })
	}

	w := &k.Writes[l.Write]
	after := w.Done
	for i := range k.Answers {
		if r := &k.Answers[i]; r.Holds(w) && counts(r) && len(k.Lines[r.Done].Siblings) > 0 {
			seen, after = r, max(after, r.Done)
		}
	}

	for i := range k.Answers {
		r := &k.Answers[i]
		lists := r.Write == index.None || len(k.Lines[r.Done].Siblings) > 0
		if w.Tombstone && len(k.Lines[r.Done].Siblings) == 0 {
			continue
		}
		if r.Inv > after && lists && !r.Holds(w) && !r.Incomplete && counts(r) {
			return seen, r
		}
	}
	return seen, &k.Answers[l.Absent[0].Answer]
}

// explainLastSeen adds the responses of [findDisappearance] after the first sentence, and returns
// their times.
func explainLastSeen(k *index.Key, a *harness.Anomaly, l Loss, seen, missed *index.Answer) cause.LostWriteTimes {
	w := &k.Writes[l.Write]
	loss := cause.LostWriteTimes{
		Sent: k.Lines[w.Inv].Time, Acked: k.Lines[w.Done].Time, Coordinator: k.Lines[w.Inv].Node,
	}

	write := "the lost " + k.Lines[w.Inv].F
	text := "No response to a client contained " + write + "."
	if w.Tombstone { // an empty response may or may not have been due to the delete
		write, text = "the delete", ""
	}

	if seen != nil {
		loss.LastSeenAt = k.Lines[seen.Inv].Time
		a.Ops = append(a.Ops, k.Lines[seen.Done].Index)
		what := write
		if !slices.Contains(k.ObservedWrites(seen), int32(l.Write)) {
			what = "a successor of " + write
		}
		text = fmt.Sprintf("The last response with %s was that to %s, at %s.",
			what, story.Op(k.Lines[seen.Inv]), story.Time(k.Lines[seen.Done].Time))
		if int(seen.Write) == l.Write && what == write {
			text = "Only its own response contained " + write + "."
		}
	}

	inv, done := k.Lines[missed.Inv], k.Lines[missed.Done]
	loss.MissedAt, a.Ops = done.Time, append(a.Ops, inv.Index, done.Index)
	a.Story = slices.Insert(a.Story, 1,
		strings.TrimSpace(fmt.Sprintf("%s The first later response without %s was that to %s, at %s: %s.",
			text, write, story.Op(inv), story.Time(done.Time), story.Siblings(done.Siblings))))
	loss.Replicas = cause.ReplicasOf(k.Lines, k.Name, k.Lines[w.Inv].Node, inv.Node)
	return loss
}

// explainEqualTokens looks for a concurrent put that got the same token as the lost one. A store
// that compares versions by such tokens takes the two for one.
func explainEqualTokens(k *index.Key, a *harness.Anomaly, lost *index.Write) {
	token := k.Lines[lost.Done].Token
	if len(token) == 0 || lost.Tombstone {
		return
	}

	for i := range k.Answers {
		r := &k.Answers[i]
		if r.Write == index.None || !slices.Equal(k.Lines[r.Done].Token, token) {
			continue
		}
		other := &k.Writes[r.Write]
		if other == lost || other.Tombstone || other.Supersedes(lost) || lost.Supersedes(other) ||
			len(k.Lines[r.Done].Siblings) > 0 && r.Holds(lost) {
			continue
		}
		a.Ops = append(a.Ops, k.Lines[r.Inv].Index, k.Lines[r.Done].Index)
		a.Story = slices.Insert(a.Story, 1,
			fmt.Sprintf("Two concurrent puts got the same token: this one and %s.", story.Op(k.Lines[r.Inv])))
		return
	}
}
