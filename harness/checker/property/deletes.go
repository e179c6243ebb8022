package property

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// RequiredDeleteEvents returns the events that must occur for a run to have tested deletes.
func RequiredDeleteEvents() []harness.Event {
	count := func(name string, matches func(k *keyHistory, w *operation) bool) harness.Event {
		return harness.Event{
			Name:   name,
			PerKey: true,
			Count: func(h []harness.Op) (n int) {
				keys, _ := groupByKey(Register, h) // no error: any response is a valid register value
				for _, k := range keys {
					for _, w := range k.acked {
						if matches(k, w) {
							n++
						}
					}
				}
				return n
			},
		}
	}
	return []harness.Event{
		count("a delete was acknowledged", func(_ *keyHistory, w *operation) bool { return w.isDelete() }),
		count("a deleted key was written again", func(k *keyHistory, w *operation) bool {
			return !w.isDelete() && k.deleteBefore(w) != nil
		}),
	}
}

// LinearizableDeletes checks [Linearizability] of registers with deletes. It checks the final
// state first, because that distinguishes resurrected values from buried writes.
func LinearizableDeletes(tombstones time.Duration) harness.Checker {
	stages := FirstViolationPerKey(FinalState{Type: Register, TombstoneLifetime: tombstones}.LostWritesChecker(),
		PhantomsChecker(Register, false), newPerKeyChecker("", Register, searchLinearizations))
	return batch.Renamed("register", stages)
}

func (o *operation) isDelete() bool { return o.inv.F == harness.Delete }

// mayBeDeleted reports whether a delete of the key took effect, or may have.
func (k *keyHistory) mayBeDeleted() bool {
	return k.byValue[""] != nil && k.byValue[""].outcome != harness.Fail
}

// deleteBefore returns the last acknowledged delete that ended before w began, or nil.
func (k *keyHistory) deleteBefore(w *operation) *operation {
	for _, d := range slices.Backward(k.acked) {
		if d.isDelete() && d.end < w.inv.Time {
			return d
		}
	}
	return nil
}

// findResurrectedPut returns a put that one of the reads shows, and an acknowledged delete that
// began after the put had ended. Both are nil if there are none.
func (k *keyHistory) findResurrectedPut(reads []*operation) (put, del *operation) {
	if !k.mayBeDeleted() {
		return nil, nil
	}

	for _, r := range reads {
		for _, v := range r.shown {
			for _, d := range k.acked {
				if put := k.byValue[v]; put != nil && d.isDelete() && put.end < d.inv.Time {
					return put, d
				}
			}
		}
	}
	return nil, nil
}

// deleteBuryingPut returns the delete that has buried the lost put w, or nil. See
// [cause.LostPut.IsBuried].
func (k *keyHistory) deleteBuryingPut(w *operation, f finalState, faults []timeline.Window) *operation {
	del := k.deleteBefore(w)
	put := cause.LostPut{
		Sent:          w.inv.Time,
		FollowsDelete: del != nil,
		EndsEmpty:     !slices.ContainsFunc(f.Reads, func(r *operation) bool { return len(r.shown) > 0 }),
		SkewExplains:  explainBySkew(del, w, faults) != "",
	}

	if !put.IsBuried(faults) {
		return nil
	}
	return del
}

func (f FinalState) explainResurrected(
	k *keyHistory, fr finalState, put, del *operation, faults []timeline.Window,
) harness.Anomaly {
	showing := slices.DeleteFunc(slices.Clone(fr.Reads), func(r *operation) bool {
		return !slices.Contains(r.shown, put.value)
	})
	a := k.explainFinalReads(fr, fmt.Sprintf(
		"%s of key %s was acknowledged at %s and removed %s, but at the end reads through %s show that value.",
		story.Subject(*del.inv), k.name, story.Time(del.end), story.Op(*put.inv), story.Nodes(nodesOf(showing))))
	a.Element, a.Ops = put.value, append(a.Ops, lineIndices(put, del)...)

	for _, w := range faults {
		if after := w.To - del.end; w.Begun <= del.end && w.To < timeline.Forever &&
			f.TombstoneLifetime > 0 && after > f.TombstoneLifetime && w.Fault.Skew == nil {
			a.Story = append(a.Story, fmt.Sprintf("%s lasted for %s after the delete, and "+
				"tombstones live for %v: a replica that missed it may have found none afterwards.",
				w.Fault.ID, formatSeconds(after), f.TombstoneLifetime))
		}
	}
	return a
}

func (k *keyHistory) explainHiddenPut(w, del *operation, r finalState) harness.Anomaly {
	a := k.explainMissingWrite(w, r, "reads through "+story.Nodes(nodesOf(r.Reads))+" show the key as deleted")
	a.Ops = append(a.Ops, lineIndices(del)...)
	a.Story = slices.Insert(a.Story, 1, fmt.Sprintf("Its last delete is older: %s ended %s before the put began.",
		story.Op(*del.inv), formatSeconds(w.inv.Time-del.end)))
	return a
}

// deleteCounts counts acknowledged deletes, and the puts that followed them.
type deleteCounts struct {
	tombstoneLifetime time.Duration // their lifetime, or 0 if it is not known

	deletes, putsAfterDelete, putsAfterLifetime int
}

func (c *deleteCounts) add(k *keyHistory) {
	if k.byValue[""] == nil { // the key was never deleted
		return
	}

	for _, w := range k.acked {
		if w.isDelete() {
			c.deletes++
		} else if d := k.deleteBefore(w); d != nil {
			c.putsAfterDelete++
			if w.inv.Time-d.end > c.tombstoneLifetime {
				c.putsAfterLifetime++
			}
		}
	}
}

// summary returns a clause for the summary of a finding, or "" if there was no delete.
func (c *deleteCounts) summary() string {
	if c.deletes == 0 {
		return ""
	}

	text := fmt.Sprintf(", with %s and %s after a delete",
		story.Count(c.deletes, "delete", "deletes"), story.Count(c.putsAfterDelete, "put", "puts"))
	if c.tombstoneLifetime > 0 {
		text += fmt.Sprintf(", %d of them after the tombstone lifetime of %v", c.putsAfterLifetime, c.tombstoneLifetime)
	}
	return text
}
