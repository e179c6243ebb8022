package replica

import (
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/story"
)

// survivorsMax is the number of surviving writes that the evidence of a loss has.
const survivorsMax = 2

// ExplainLoss explains a lost write. Its evidence has the final reads, the writes that survived,
// and the responses in which the write was last seen and first missed.
func ExplainLoss(k *index.Key, x *index.Index, l Loss) harness.Anomaly {
	w := &k.Writes[l.Write]
	inv, done := k.Lines[w.Inv], k.Lines[w.Done]
	a := harness.Anomaly{
		Key:     k.Name,
		Element: story.Element(inv),
		Ops:     []int{inv.Index, done.Index},
	}

	a.Story = []string{fmt.Sprintf(
		"%s of key %s was acknowledged at %s, yet at the end %s or anything that supersedes it.",
		story.Subject(inv), k.Name, story.Time(done.Time), describeLacking(k, x, l.Absent))}
	if l.Returned != index.None {
		resurrected := k.Lines[k.Writes[l.Returned].Inv]
		a.Ops = append(a.Ops, resurrected.Index)
		a.Story[0] = fmt.Sprintf("%s of key %s was acknowledged at %s and removed %s, which is there again at the end.",
			story.Subject(inv), k.Name, story.Time(done.Time), story.Op(resurrected))
	}

	if s := story.Replies(done.Meta); s != "" {
		a.Story = append(a.Story, "Who stored it, by the store's own account: "+s+".")
	}

	for _, r := range k.FinalReads() {
		a.Ops = append(a.Ops, k.Lines[r.Inv].Index)
		if r.Answer != index.None {
			a.Ops = append(a.Ops, k.Lines[r.Done].Index)
		}
	}

	seen, missed := findDisappearance(k, l)
	survivors := &k.Answers[l.Absent[0].Answer]
	if x.Terms.ThroughNodes { // the writes that took its place say more than their late successors
		survivors = missed
	}

	addSurvivingWrites(k, &a, l, survivors)
	addLastSeen(k, &a, l, seen, missed).AttributeToFaults(&a, x.Faults)
	explainEqualTokens(k, &a, w)
	return a
}

// addSurvivingWrites adds the writes that survived, with the responses that supplied their
// contexts. Their writers had not seen the lost write, so it should have remained as their sibling.
func addSurvivingWrites(k *index.Key, a *harness.Anomaly, l Loss, survivors *index.Answer) {
	added := 0
	for _, s := range k.ObservedWrites(survivors) {
		if s < 0 || added == survivorsMax || int(s) == l.Returned {
			continue
		}

		added++
		w := &k.Writes[s]
		a.Ops = append(a.Ops, k.Lines[w.Inv].Index)
		if w.From != index.None {
			a.Ops = append(a.Ops, k.Lines[k.Answers[w.From].Done].Index)
		}
	}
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

// addLastSeen adds the responses of [findDisappearance] to the evidence, and returns their times.
func addLastSeen(k *index.Key, a *harness.Anomaly, l Loss, seen, missed *index.Answer) cause.LostWriteTimes {
	w := &k.Writes[l.Write]
	loss := cause.LostWriteTimes{
		Sent: k.Lines[w.Inv].Time, Acked: k.Lines[w.Done].Time, Coordinator: k.Lines[w.Inv].Node,
	}

	if seen != nil {
		loss.LastSeenAt = k.Lines[seen.Inv].Time
		a.Ops = append(a.Ops, k.Lines[seen.Done].Index)
	}

	inv, done := k.Lines[missed.Inv], k.Lines[missed.Done]
	loss.MissedAt, a.Ops = done.Time, append(a.Ops, inv.Index, done.Index)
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
