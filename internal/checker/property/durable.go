package property

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// ForgottenWrite is an acknowledged write that a node's own copy showed before a crash, and lacked
// after the restart.
const ForgottenWrite = "forgotten-write"

// DurableReplicas compares the nodes' own copies across crashes, see [harness.Workload.CrashReads].
// A write that a node has forgotten is a violation if the store claims durable replicas, and
// otherwise a warning.
func DurableReplicas(t Type, terms harness.Terms) harness.Checker {
	return durableCheck{t, terms}
}

type durableCheck struct {
	typ   Type
	terms harness.Terms
}

func (durableCheck) Name() string { return "durable-replicas" }

// ExplainsMinimally marks the explanations as complete: each has one write and two reads.
func (durableCheck) ExplainsMinimally() {}

func (d durableCheck) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return newChecker(d.Name(), d.typ, d.check).Check(ctx, h)
}

// A crashedCopy is one node's copy of a key in one fault.
type crashedCopy struct {
	fault, key string
	node       harness.NodeID
}

func (d durableCheck) check(_ context.Context, keys []*key, h []harness.Op) harness.Finding {
	byName, faults := make(map[string]*key), timeline.Windows(h)
	for _, k := range keys {
		byName[k.name] = k
	}
	found := finding.Collect(finding.Terms{}, ForgottenWrite)
	before, nodes, compared := make(map[crashedCopy]*operation), make(map[harness.NodeID]bool), 0
	for i := range h {
		op := &h[i]
		if op.F != harness.GetLocal || op.Kind != harness.OK || op.Action == "" || op.Process >= 0 {
			continue
		}
		read, id := &operation{inv: op, done: op, outcome: harness.OK, end: op.Time},
			crashedCopy{op.Element, op.Key, op.Node}
		k, held := byName[op.Key], before[id]
		switch {
		case k == nil || read.decode(d.typ) != nil: // get-local may support only registers
		case op.Action == harness.BeforeCrash:
			before[id] = read
		case held != nil && !excused(faults, read.end):
			compared++
			if w := d.forgotten(k, held, read); w != nil {
				nodes[op.Node] = true
				found.Add(ForgottenWrite, op.Index, func() harness.Anomaly {
					return k.explainForgotten(w, held, read, faults)
				})
			}
		}
	}
	var doubts []string
	crash := func(w timeline.Window) bool {
		return w.Fault.Does(harness.KillsNodes) && !excused(faults, w.To)
	}
	if d.terms.DurableReplicas && compared == 0 && slices.ContainsFunc(faults, crash) {
		doubts = append(doubts, "no copy could be read both before a crash and after it")
	}
	all := story.Count(compared, "local copy", "local copies")
	f := conclude(found, all+" across crashes", doubts, map[string]float64{"copies": float64(compared)},
		clause{ForgottenWrite, fmt.Sprintf("of %s lost an acknowledged write in a crash, on %s", all,
			story.Nodes(slices.Sorted(maps.Keys(nodes))))})
	if f.Verdict == harness.Invalid && !d.terms.DurableReplicas {
		f.Warnings = []string{f.Summary + ": if a replica should keep what it has shown, pass " +
			"--durable-replicas"}
		f.Verdict, f.Anomalies, f.Counts = harness.Valid, nil, nil
	}
	return f
}

// excused reports whether an earlier fault may legitimately roll a local copy back: a disk was
// lost or damaged, keys moved to other members, or clocks were skewed.
func excused(faults []timeline.Window, at time.Duration) bool {
	return slices.ContainsFunc(faults, func(w timeline.Window) bool {
		return w.Begun <= at && (w.Fault.DiskLoss() != harness.NoDiskLoss ||
			w.Fault.LeavesDamage() || w.Fault.Does(harness.ChangesMembers|harness.SkewsClocks))
	})
}

// forgotten returns an acknowledged write that a copy held and has lost, or nil.
func (d durableCheck) forgotten(k *key, held, now *operation) *operation {
	if d.typ == Counter {
		// Only acknowledged adds must survive, so the count may drop by the sum of the others.
		doubtful, last := 0, (*operation)(nil)
		for _, w := range k.ops {
			if w.isWrite() && w.inv.Time <= held.end && w.outcome != harness.Fail {
				if w.end <= held.end {
					last = w
				} else {
					doubtful += w.number
				}
			}
		}
		if now.number < held.number-doubtful {
			return last
		}
		return nil
	}
	for _, value := range held.shown {
		w := k.byValue[value]
		if w == nil || w.end > held.end || slices.Contains(now.shown, value) {
			continue
		}
		anyWinner := d.terms.Promise.Base() == harness.LastWriteWins && len(now.shown) > 0
		if !anyWinner && (d.typ != Register || k.predates(now, w) && !k.deletedUntil(now)) {
			return w
		}
	}
	return nil
}

func (k *key) explainForgotten(w, held, now *operation, faults []timeline.Window,
) harness.Anomaly {
	a := harness.Anomaly{
		Key: k.name, Element: w.value, Ops: lines(w, held, now), Faults: []string{now.inv.Element},
		Story: []string{
			fmt.Sprintf("%s of key %s was acknowledged at %s, and at %s the copy on %s held %s.",
				story.Subject(*w.inv), k.name, story.Time(w.end), story.Time(held.end),
				held.inv.Node, k.describe(held)),
			fmt.Sprintf("After its restart, at %s, the copy held %s.", story.Time(now.end),
				k.describe(now)),
		},
	}
	for _, f := range faults {
		if f.Fault.ID == now.inv.Element {
			a.Story = slices.Insert(a.Story, 1, "It then crashed in "+f.String()+".")
		}
	}
	return a
}

// deletedUntil reports whether a delete may have taken effect before a read. A replica may apply an
// old delete late, and keep an empty copy until repair corrects it.
func (k *key) deletedUntil(read *operation) bool {
	return len(read.shown) == 0 && slices.ContainsFunc(k.ops, func(o *operation) bool {
		return o.isDelete() && o.outcome != harness.Fail && o.inv.Time <= read.end
	})
}
