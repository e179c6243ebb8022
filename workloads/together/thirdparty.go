package together

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/workloads"
)

// defaultRateByWorkload has the default numbers of operations a second. Together they make about
// 200 writes. Most go to registers, because each new key costs a final read on every node.
var defaultRateByWorkload = map[string]float64{
	"register": 260, "unique": 40, "delete": 50, "scan": 60, "ttl": 40, "set": 12,
}

const otherWorkloadRate = 30 // that of other workloads

func isThirdParty(w harness.Workload) bool { return w.Terms.Model != "" }

// Mixable reports whether a built-in workload of a third-party store can run beside others.
// Transactions cannot, because their keys are in their arguments.
func Mixable(w harness.Workload) bool { return isThirdParty(w) && w.FinalRead == nil }

// adaptForThirdParty adds to w what the run of a third-party store needs. The parts share the rate.
func adaptForThirdParty(w harness.Workload, parts []harness.Workload) (harness.Workload, error) {
	w.Terms, w.Adjustable = parts[0].Terms, slices.Clone(parts[0].Adjustable)
	w.Terms.Guarantee = describeChecks(parts)
	w.KeepsRate, w.UnconvergedPerKey = true, true
	for _, p := range parts {
		if !Mixable(p) {
			return w, fmt.Errorf("%s %w with other workloads", p.Name, ErrIncompatible)
		}
		w.KeepsRate = w.KeepsRate && p.KeepsRate
		w.KeyIdleTime, w.Rereads = max(w.KeyIdleTime, p.KeyIdleTime), w.Rereads || p.Rereads
		w.LocalReads, w.CrashReads = w.LocalReads || p.LocalReads, w.CrashReads || p.CrashReads
		w.Adjustable = slices.DeleteFunc(w.Adjustable, func(flag string) bool {
			return !slices.Contains(p.Adjustable, flag)
		})
		w.Events = append(w.Events, requiredEvents(p)...)
		if p.UnconvergedKeys != nil {
			w.UnconvergedKeys = combineUnconvergedKeys(parts)
			w.UnconvergedPerKey = w.UnconvergedPerKey && p.UnconvergedPerKey
		}
	}

	w.Generator = func(s harness.Setup) harness.Generator {
		return combineGenerators(parts, func(p harness.Workload) harness.Generator {
			own := s
			own.Rate = cmp.Or(s.Rate/float64(len(parts)), defaultRateByWorkload[p.Name], otherWorkloadRate)
			return p.Generator(own)
		})
	}
	return w, nil
}

// describeChecks names what the parts check: the store's model, and the invariants of those that
// check no more than that.
func describeChecks(parts []harness.Workload) string {
	model := parts[0].Terms.Model
	var invariants []string
	var checking []harness.Workload
	for _, p := range parts {
		if strings.HasPrefix(p.Terms.Guarantee, model.Describe("")) {
			checking = append(checking, p)
		} else {
			invariants = append(invariants, p.Terms.Guarantee)
		}
	}

	switch len(checking) {
	case 0:
	case 1:
		invariants = slices.Insert(invariants, 0, checking[0].Terms.Guarantee)
	default:
		things := fmt.Sprintf("%d workloads at once", len(checking))
		invariants = slices.Insert(invariants, 0, model.Describe(things))
	}
	return strings.Join(invariants, " and ")
}

// requiredEvents returns the required events of a part. One is that it has written at all, because
// liveness is checked only for all parts together.
func requiredEvents(p harness.Workload) (all []harness.Event) {
	wrote := harness.Event{
		Name:   "a write was acknowledged",
		PerKey: true,
		Count:  workloads.MatchingOpCounter(func(op harness.Op) bool { return op.Kind == harness.OK && op.Changes() }),
	}
	for _, e := range append(slices.Clip(p.Events), wrote) {
		all = append(all, harness.Event{
			Name: e.Name + " in " + p.Name, Workload: p.Name, Needs: e.Needs, PerKey: e.PerKey,
			Count: func(h []harness.Op) int { return e.Count(namespaceFor(p).filterHistory(h)) },
		})
	}
	return all
}

func combineUnconvergedKeys(parts []harness.Workload) func(context.Context, []harness.Op) []string {
	return func(ctx context.Context, h []harness.Op) (keys []string) {
		for _, p := range parts {
			unsettled := p.UnconvergedKeys
			if unsettled == nil {
				unsettled = divergentKeys
			}
			keys = append(keys, unsettled(ctx, namespaceFor(p).filterHistory(h))...)
		}
		return keys
	}
}

// divergentKeys is the default of [harness.Workload.UnconvergedKeys].
func divergentKeys(_ context.Context, h []harness.Op) (keys []string) {
	states := map[string]string{}
	for _, op := range h {
		if op.F != harness.ReplicaRead || op.Kind == harness.Invoke {
			continue
		}
		if state, seen := states[op.Key]; op.Kind != harness.OK || seen && state != op.CopyState() {
			keys = append(keys, op.Key)
		}
		states[op.Key] = op.CopyState()
	}
	return keys
}
