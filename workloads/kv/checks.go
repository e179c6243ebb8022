package kv

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/history/batch"
	"cartwheel/workloads"
)

// partsWithoutSiblings returns a workload for a data type without causal contexts, where only real
// time orders writes. Clients must support get and the given functions.
func partsWithoutSiblings(
	t harness.Terms, k keyKind, data property.Type, functions ...string,
) (c workloads.Parts, err error) {
	if err := workloads.RequireFunctions(t, append([]string{harness.Get}, functions...)); err != nil {
		return c, err
	}

	c.Generator, c.Adjustable = groupGeneratorFor(k, t), supportedTrafficSettings(k)
	final := property.FinalState{
		Type: data, AnyWinner: property.AllowsAnyWinner(t, data), MayApplyTwice: t.MayApplyTwice,
		NeverRepairs: t.Repair == harness.RepairNever, RecoveryTime: uptime.AllowedRecoveryTime(t.TimeLimits),
		TombstoneLifetime: t.TimeLimits.Tombstones,
	}

	kept, lost := property.NoLostWrites, final.LostWritesChecker()
	if t.Model.Base() == harness.LastWriteWins {
		kept = property.NoLostKeys
		if !final.AnyWinner {
			lost = withAnomalyNote(lost, func(harness.Anomaly) string { return rewritesNote })
		}
	}

	c.Checks = []property.Check{
		property.WithProperties(linearizabilityChecker(data), property.Linearizability),
		property.WithProperties(property.PhantomsChecker(data, t.MayApplyTwice), property.NoPhantoms),
		property.WithProperties(lost, kept),
		property.WithProperties(final.ConvergenceChecker(), property.Convergence),
		property.WithProperties(property.SessionsChecker(data), property.ReadYourWrites, property.MonotonicReads),
	}

	c.CrashReads = t.Has(harness.GetLocal)
	if t.Model == harness.Linearizable {
		return c, nil // no waiting: the first final read that lacks a write is a violation
	}

	c.UnconvergedKeys, c.UnconvergedPerKey = final.UnconvergedKeys, true
	quorum := property.Quorum{Type: data, AnyWinner: final.AnyWinner, MayApplyTwice: t.MayApplyTwice}
	addRecencyChecker(&c, t, quorum.StaleReadsChecker())

	// The zone test needs writes that are unique and unconditional.
	onlyPuts := !slices.ContainsFunc(functions, func(f string) bool { return f != harness.Put })
	if data == property.Register && !final.AnyWinner && onlyPuts {
		c.Checkers = append(c.Checkers, // not part of the model, so it is only measured
			checker.Measured("linearizability", checker.WithFinalReads(register.Zones())))
	}
	return c, nil
}

const rewritesNote = "Note: last-write-wins does not explain a lost add, unless an add reads the " +
	`whole value and writes it back. If it does, have the client greet with "rewrites": true.`

// withAnomalyNote ends the story of each anomaly of a checker with a sentence, unless that is
// empty.
func withAnomalyNote(c harness.Checker, sentence func(harness.Anomaly) string) harness.Checker {
	return batch.Wrap(c, func(ctx context.Context, c harness.Checker, h *batch.History) harness.Finding {
		f := batch.Check(ctx, c, h)
		for i, a := range f.Anomalies {
			if text := sentence(a); text != "" {
				f.Anomalies[i].Story = append(a.Story, text)
			}
		}
		return f
	})
}

// addRecencyChecker adds a checker of stale reads. Under a model that allows them, it only measures
// them.
func addRecencyChecker(c *workloads.Parts, t harness.Terms, recency harness.Checker) {
	if t.LocalQuorum && len(t.Zones) > 0 && t.Model.Base() != harness.SiblingsKept {
		c.Rereads = true
		c.Checkers = append(c.Checkers,
			property.WithProperties(property.InEachZone(t, recency), property.NoStaleReadsInZone))
	}
	if t.Model.HasQuorum() {
		c.Rereads = true
		c.Checks = append(c.Checks, property.WithProperties(recency, property.NoStaleReads))
		return
	}
	stronger := cmp.Or(map[harness.ConsistencyModel]harness.ConsistencyModel{
		harness.SiblingsKept: harness.QuorumSiblings, harness.LastWriteWins: harness.QuorumLWW,
	}[t.Model], harness.Quorum)
	c.Checkers = append(c.Checkers,
		checker.Measured("quorum consistency", property.WithStalenessSummary(recency, stronger)))
}

func linearizabilityChecker(data property.Type) harness.Checker {
	quick := checker.WithFinalReads(map[property.Type]harness.Checker{
		property.Register: register.Register(), property.Set: datatype.FreshSet(),
		property.List: datatype.List(), property.Counter: datatype.StoreCounter(),
	}[data])
	if data == property.Register {
		return property.WithPhantomCheck(quick)
	}
	return property.LinearizabilityChecker(data, quick)
}

// partsWithSiblings returns a workload with the operations of w, in which clients merge siblings
// and pass contexts. The checkers in merged verify that merged values lack no write.
func partsWithSiblings(t harness.Terms, w harness.Workload, merged ...harness.Checker) (workloads.Parts, error) {
	if !t.Contexts {
		return workloads.Parts{}, errors.New(
			"with siblings needs clients whose answers carry contexts, and these have none")
	}
	if t.LocalQuorum && !t.Model.HasQuorum() { // a context may come from a read in another zone
		return workloads.Parts{}, errors.New("cannot check local-quorum with siblings: remove it")
	}

	verifying := []property.Check{
		property.WithProperties(checker.LostWrites(), property.NoLostWrites),
		property.WithProperties(checker.Convergence(), property.Convergence),
		property.WithProperties(checker.Sanity(), property.NoPhantoms, property.ExactSiblings),
		property.WithProperties(checker.Siblings(), property.ExactSiblings),
	}
	for _, c := range merged {
		verifying = append(verifying, property.WithProperties(c, property.NoLostWrites))
	}

	all := []harness.Checker{checker.Sessions(), checker.Causal(), checker.MVR()}
	measured := len(all)
	for _, c := range verifying {
		all = append(all, c.Checker)
	}

	claims := checker.Claims{
		Mode: checker.Sloppy, MayApplyTwice: t.MayApplyTwice, CollectsTombstones: t.CollectsTombstones,
		ThroughNodes: true, Overwrites: t.Overwrites,
		NeverRepairs: t.Repair == harness.RepairNever, RecoveryTime: uptime.AllowedRecoveryTime(t.TimeLimits),
	}
	all = index.Share(checker.Under(claims, all...)...)
	for i := range verifying {
		verifying[i].Checker = all[measured+i]
	}

	unsettled := func(ctx context.Context, h []harness.Op) (keys []string) {
		list := index.NewChecker("", func(_ context.Context, x *index.Index) harness.Finding {
			keys = replica.UnconvergedKeys(x)
			return harness.Finding{}
		})
		checker.Under(claims, list)[0].Check(ctx, h)
		return keys
	}

	parts := workloads.Parts{
		Checks:    verifying,
		Generator: w.Generator, Replay: w.Replay, Checkers: slices.Clip(all[:measured]),
		UnconvergedKeys: unsettled, UnconvergedPerKey: true, Adjustable: w.Adjustable,
	}

	strict := claims
	strict.Mode = checker.Strict
	addRecencyChecker(&parts, t, property.WithDiskLossExemption(checker.Under(strict, checker.Recency())[0]))
	parts.CrashReads = t.Has(harness.GetLocal)
	return parts, nil
}
