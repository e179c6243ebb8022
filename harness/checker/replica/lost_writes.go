package replica

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// Kinds of anomalies that [LostWrites] finds.
const (
	// LostWrite is an acknowledged write that is neither present nor superseded at the end.
	LostWrite   = "lost-write"
	Resurrected = "resurrected" // a value that is back after an acknowledged delete
	// BuriedWrite is a lost put in a third-party store, where the key ends up empty and an earlier
	// delete appears to have won over the put. If a crash can explain the loss, it is a
	// [LostWrite].
	BuriedWrite = "buried-write"
)

// LostWrites checks acknowledged puts and deletes against the final reads. Every replica must hold
// each of them or a successor. An indeterminate write counts as a successor only if the replica
// actually holds it.
//
// If a delete's tombstone cannot be identified, the checker only verifies that the deleted values
// did not reappear. If the store never returns tombstones, any delete that may have taken effect
// excuses the absence of the values that it supersedes.
func LostWrites() harness.Checker { return index.NewKeyChecker("lost-writes", checkLostWrites) }

// A Loss is an acknowledged write that some final copies lack.
type Loss struct {
	Write    int
	Absent   []index.CopyRead // the copies that certainly lack it
	Returned int              // for a delete, a deleted write that reappeared; else None
}

// isBuried applies [cause.LostPut.IsBuried].
func (l Loss) isBuried(k *index.Key, faults []timeline.Window) bool {
	w := &k.Writes[l.Write]
	showsValue := func(r index.CopyRead) bool { return len(index.Live(r.Siblings)) > 0 }
	isEarlier := func(del int32) bool { return k.Writes[del].Acked() && k.Writes[del].Done < w.Inv }

	return !w.Tombstone && cause.LostPut{
		Sent:          k.Times[w.Inv],
		FollowsDelete: slices.ContainsFunc(k.Deletes, isEarlier),
		EndsEmpty:     !slices.ContainsFunc(l.Absent, showsValue),
	}.IsBuried(faults)
}

// UnconvergedKeys returns the keys whose last final reads failed or lack an acknowledged write, and
// those whose reads differ although the store claims to converge.
func UnconvergedKeys(x *index.Index) (keys []string) {
	for _, k := range x.Keys {
		if len(k.Rounds) > 0 && !classify(k, x).IsSettled(repairs(x)) {
			keys = append(keys, k.Name)
		}
	}
	return keys
}

func checkLostWrites(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(LostWrite, Resurrected, BuriedWrite)
	t := lossCounts{}
	keys := 0
	for k := range x.AllKeys() {
		keys++
		if ctx.Err() != nil {
			break
		}

		losses := findLosses(causalAdapter{k, x}, &t)
		if mayStillChange(k, x) {
			t.moving += len(losses)
			continue
		}

		var lost []int
		for _, l := range losses {
			lost = append(lost, l.Write)
		}

		older := unionOfCausalPasts(k, lost)
		for _, l := range losses {
			kind, rank := LostWrite, 0
			if l.Returned != index.None {
				kind = Resurrected
			} else if x.Terms.ThroughNodes && l.isBuried(k, x.Faults) {
				kind = BuriedWrite
			}
			if k.Writes[l.Write].In(older) {
				rank = 1 // prefer the loss of its successor as the example
			}
			c.NoteKey(kind, k.Name, nil)
			c.Add(kind, rank, func() harness.Anomaly { return ExplainLoss(k, x, l) })
		}
	}

	checked := fmt.Sprintf(
		"%s of %s",
		story.Count(t.acked, "acknowledged write", "acknowledged writes"),
		story.Count(keys, "key", "keys"),
	)

	figures := map[string]float64{
		"acknowledged": float64(t.acked),
		"lost":         float64(c.Counts[LostWrite] + c.Counts[Resurrected] + c.Counts[BuriedWrite]),
		"unjudged":     float64(t.open + t.unread + t.moving),
	}
	if t.lostWithDisks > 0 {
		checked += fmt.Sprintf(", %d lost with all disks that had them", t.lostWithDisks)
		figures["gone_with_disks"] = float64(t.lostWithDisks)
	}
	if t.partlyReplicated > 0 {
		checked += fmt.Sprintf(", %d on only some replicas because a node failed before handing them off",
			t.partlyReplicated)
		figures["half_written"] = float64(t.partlyReplicated)
	}
	if t.overwritten > 0 {
		checked += fmt.Sprintf(", %d replaced by puts without a context", t.overwritten)
	}

	c.Exempt(exemption.LostDisk, t.lostWithDisks)
	c.Exempt(exemption.NoRepair, t.partlyReplicated)
	c.Exempt(exemption.Replaced, t.overwritten)
	return c.WithCases(t.acked-t.lostWithDisks-t.partlyReplicated-t.overwritten).Finding(checked, t.doubts(x), figures)
}

// lossCounts counts acknowledged writes, and those that were excused or could not be checked.
type lossCounts struct {
	acked, open, unread, moving int
	lostWithDisks               int // lost together with the disks of its whole quorum
	overwritten                 int // by a put without a context, as the store states
	// On only some replicas, because a node failed before handing it off and there is no
	// anti-entropy.
	partlyReplicated int
}

func (t lossCounts) doubts(x *index.Index) []string {
	var doubts []string
	doubt := func(n int, why string) {
		if n > 0 {
			doubts = append(
				doubts,
				story.Count(n, "acknowledged write", "acknowledged writes")+" "+why,
			)
		}
	}

	if t.acked == 0 {
		doubts = append(doubts, "no write was acknowledged")
	}

	doubt(t.unread, "of keys that were not read"+wordingFor(x).onEvery+" at the end")
	doubt(
		t.open,
		"may have been superseded by a context of unknown origin, or by a tombstone of an unknown delete",
	)
	doubt(t.moving, "missing when the run ended, but perhaps only late: "+x.PendingWork)
	return doubts
}

// findLosses returns the losses of a key, and counts its acknowledged writes. Reads through nodes
// show a loss only together, but each replica's own copy must have every write.
func findLosses(k causalAdapter, t *lossCounts) (losses []Loss) {
	state := classify(k.Key, k.x)
	missing, isRead := state.Missing, state.AllAnswered()
	if k.x.Terms.ThroughNodes {
		missing, isRead = state.Losses(repairs(k.x)), len(state.Reads) > 0
	}

	for i := range k.Writes {
		w := &k.Writes[i]
		if !w.Acked() {
			continue
		}

		t.acked++
		switch {
		case len(missing) > 0 && missing[0].Write == i:
			from := missing[0].From
			missing = missing[1:]
			if len(from) < len(k.FinalReads()) && k.x.Terms.NoAntiEntropy && k.HandOffCutShort(k.x, w) {
				t.partlyReplicated++
			} else {
				losses = append(losses, Loss{Write: i, Absent: from, Returned: k.returnedWrite(w, from)})
			}
		case k.readsWhere(state.Reads, w, absent) != nil:
			if k.IsLostWithDisks(w) {
				t.lostWithDisks++
			}
		case !isRead:
			t.unread++
		case k.readsWhere(state.Reads, w, undecided) == nil:
		case w.MayBeOverwritten:
			t.overwritten++
		default:
			t.open++
		}
	}
	return losses
}

// unionOfCausalPasts returns the union of the causal pasts of the given writes.
func unionOfCausalPasts(k *index.Key, writes []int) index.Vector {
	var v index.Vector
	for _, i := range writes {
		w := &k.Writes[i]
		past := slices.Clone(w.Covered)
		past[w.Chain] = w.Pos - 1
		v = v.Join(past)
	}
	return v
}
