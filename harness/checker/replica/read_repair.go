package replica

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// ReadRepairName is the name of the checker of [ReadRepair].
const ReadRepairName = "read-repair"

// readRepairTime is how long after its answer a get may still be repairing replicas.
const readRepairTime = time.Second

// ReadRepair checks that each get has repaired the owners in its reach (section 5 of the paper): their
// final copies must cover what the get has shown. It suits a store that has no other repair.
type ReadRepair struct {
	Nodes   []harness.NodeID
	Repairs func(get harness.Op) bool // the request asks for a repair of all stale owners
}

// Checker returns the checker.
func (r ReadRepair) Checker() harness.Checker { return index.NewKeyChecker(ReadRepairName, r.check) }

func (r ReadRepair) check(ctx context.Context, x *index.Index) harness.Finding {
	found, faults := x.Collect(finalstate.StaleReplicaKind), timeline.New(r.Nodes, x.Lines)
	cases := 0
	for k := range x.AllKeys() {
		if ctx.Err() != nil {
			break
		}

		for _, own := range k.FinalReads() {
			get := r.lastRepairingGet(k, own.Node, faults)
			if get == nil || own.Answer == index.None || k.Answers[own.Answer].Incomplete {
				continue
			}

			cases++
			if !k.Answers[own.Answer].Covered.Covers(get.Covered) {
				found.Add(finalstate.StaleReplicaKind, len(k.Writes), func() harness.Anomaly {
					return explainUnrepaired(k, get, own)
				})
			}
		}
	}

	checked := story.Count(cases, "final copy", "final copies") + " that a get had to repair if stale"
	return found.WithCases(cases).Finding(checked, nil, map[string]float64{})
}

// lastRepairingGet returns the last get of a key that has shown something and had to repair an owner,
// or nil.
func (r ReadRepair) lastRepairingGet(k *index.Key, owner harness.NodeID, faults *timeline.Timeline) *index.Answer {
	for i := range slices.Backward(k.Answers) {
		a := &k.Answers[i]
		get, done := k.Lines[a.Inv], k.Lines[a.Done]
		if a.IsGet() && a.SiblingCount > 0 && r.Repairs(get) && canRepair(get, done, owner, faults) {
			return a
		}
	}
	return nil
}

// canRepair reports whether a get could reach an owner until its repair was over, and no later fault
// can have undone the repair.
func canRepair(get, done harness.Op, owner harness.NodeID, faults *timeline.Timeline) bool {
	from, to := get.Time, done.Time+readRepairTime
	mayUndo := func(w timeline.Window) bool {
		return w.Fault.Does(harness.ChangesMembers) || w.To >= from && w.Fault.Does(harness.MayRestart)
	}
	hasAnswered := done.Meta != nil && slices.ContainsFunc(done.Meta.Replies, func(r harness.Reply) bool {
		return r.Node == owner && slices.Contains([]string{"ok", "stale", "notfound", "repaired"}, r.State)
	})

	// Until it has detected a heal, a node need not ask an owner that it believes to be down.
	isAsked := faults.Stable(from, to) || hasAnswered && faults.Unchanged(done.Time, to, 0)
	at := faults.During(from, to)
	return isAsked && !at.Uncertain && at.CanReach(get.Node, owner) && !slices.ContainsFunc(faults.Windows, mayUndo)
}

func explainUnrepaired(k *index.Key, a *index.Answer, own index.CopyRead) harness.Anomaly {
	get, put := k.Lines[a.Inv], k.Lines[k.FirstMissing(&k.Answers[own.Answer], a.Covered).Inv]
	return harness.Anomaly{
		Key: k.Name, Element: story.Element(put),
		Ops: []int{put.Index, get.Index, k.Lines[a.Done].Index, k.Lines[own.Inv].Index, k.Lines[own.Done].Index},
		Story: []string{fmt.Sprintf("%s of key %s showed %s and could reach %s, but that owner still lacks it at the end.",
			story.Subject(get), k.Name, story.Op(put), own.Node)},
	}
}
