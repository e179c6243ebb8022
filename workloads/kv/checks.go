package kv

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/replica"
	"cartwheel/internal/property"
)

// checks are what a workload can verify. The store's consistency model selects among them.
type checks struct {
	properties []property.Check
	measured   []harness.Checker // of properties beyond the model; they never fail a run
	unsettled  func(context.Context, []harness.Op) []string
}

// outcomes counts how operations ended inside and outside of faults, for comparisons. The wrapper
// keeps the plan from the checker, which would then demand the availability of our own store.
func outcomes() harness.Checker { return struct{ harness.Checker }{checker.Availability()} }

// withoutSiblings returns the checks of a data type whose writes only real time orders.
func withoutSiblings(data property.Type, t harness.Terms) checks {
	final, kept := property.FinalState{Type: data}, property.NoLostWrites
	if t.Promise == harness.LastWriteWins {
		final.AnyWinner, kept = true, property.NoLostKeys
	}
	c := checks{properties: []property.Check{
		property.Verifies(linearizable(data), property.Linearizability),
		property.Verifies(property.Phantoms(data, t.Doubles), property.NoPhantoms),
		property.Verifies(final.Lost(), kept),
		property.Verifies(final.Convergence(), property.Convergence),
		property.Verifies(property.Sessions(data), property.ReadYourWrites,
			property.MonotonicReads),
	}}
	if t.Promise == harness.Linearizable {
		return c // no waiting: the first final read that lacks a write is a violation
	}
	c.unsettled = final.Unsettled
	if data == property.Register && !final.AnyWinner {
		c.measured = []harness.Checker{
			checker.Measured("linearizability", checker.WithFinalReads(checker.Zones())),
		}
	}
	return c
}

func linearizable(data property.Type) harness.Checker {
	quick := checker.WithFinalReads(map[property.Type]harness.Checker{
		property.Register: checker.Register(), property.Set: checker.FreshSet(),
		property.List: checker.List(), property.Counter: checker.StoreCounter(),
	}[data])
	if data == property.Register {
		return quick
	}
	return property.Linearizable(data, quick)
}

// withSiblings returns the checks of values that clients merge, with contexts.
func withSiblings(workload string, able harness.Abilities) checks {
	verifying := []property.Check{
		property.Verifies(checker.Sanity(), property.NoPhantoms, property.ExactSiblings),
		property.Verifies(checker.LostWrites(), property.NoLostWrites),
		property.Verifies(checker.Convergence(), property.Convergence),
		property.Verifies(checker.Siblings(), property.ExactSiblings),
	}
	switch workload {
	case "cart", "set":
		verifying = append(verifying, property.Verifies(checker.Elements(), property.NoLostWrites))
	case "counter":
		verifying = append(verifying, property.Verifies(checker.Counter(), property.NoLostWrites))
	}
	all := []harness.Checker{checker.Recency(), checker.Sessions(), checker.Causal(), checker.MVR()}
	measured := len(all)
	for _, c := range verifying {
		all = append(all, c.Checker)
	}
	claims := checker.Claims{
		Mode: checker.Sloppy, Doubles: able.Doubles, Collects: able.Collects, ThroughNodes: true,
	}
	all = checker.ShareIndex(checker.Under(claims, all...)...)
	for i := range verifying {
		verifying[i].Checker = all[measured+i]
	}
	unsettled := func(ctx context.Context, h []harness.Op) (keys []string) {
		list := index.NewChecker("", func(_ context.Context, x *index.Index) harness.Finding {
			keys = replica.Unsettled(x)
			return harness.Finding{}
		})
		checker.Under(claims, list)[0].Check(ctx, h)
		return keys
	}
	return checks{verifying, all[:measured], unsettled}
}
