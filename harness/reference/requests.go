package reference

import (
	"context"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/replica"
)

// What the store guarantees for a request depends on its options, and on the defaults of its run and
// its bucket. So these checkers are built from the plan.

// A plannedChecker is a [harness.PlanAware] checker.
type plannedChecker struct {
	name  string
	build func(harness.Plan) harness.Checker
}

func (c plannedChecker) Name() string { return c.name }

func (c plannedChecker) WithPlan(p harness.Plan) harness.Checker {
	claims := checker.Claims{Mode: checker.WriteBack, CollectsTombstones: p.Store.TombstoneInterval > 0}
	return checker.ExceptKeysOnLostDisks(checker.Under(claims, c.build(p))[0])
}

func (c plannedChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.WithPlan(harness.Plan{}).Check(ctx, h)
}

func quorumsChecker() harness.Checker {
	return plannedChecker{causality.QuorumsName, func(p harness.Plan) harness.Checker {
		owners := func(op harness.Op) int { return ownersReached(op, op.Options(p)) }
		return causality.Quorums{Replicas: p.Store.ReplicasOrDefault(), Owners: owners}.Checker()
	}}
}

func readRepairChecker() harness.Checker {
	return plannedChecker{replica.ReadRepairName, func(p harness.Plan) harness.Checker {
		return replica.ReadRepair{Nodes: p.Nodes, Repairs: func(get harness.Op) bool {
			o := get.Options(p).Read
			return o.N == 0 && o.Repair != "none" && o.Repair != "sampled"
		}}.Checker()
	}}
}

// withQuorumsChecker adds [quorumsChecker] to a workload of siblings that was made for sloppy quorums.
func withQuorumsChecker(w harness.Workload) harness.Workload {
	has := func(name string) bool {
		return slices.ContainsFunc(w.Checkers, func(c harness.Checker) bool { return c.Name() == name })
	}
	if w.Read.Strict || !has("sanity") || has(causality.QuorumsName) {
		return w
	}

	w.Checkers = append(slices.Clip(w.Checkers), quorumsChecker())
	if w.IfCollected != nil {
		w.IfCollected = append(slices.Clip(w.IfCollected), quorumsChecker())
	}
	return w
}

// ownersReached returns how many owners a successful get has read, or a write has on disk.
func ownersReached(op harness.Op, o harness.Request) int {
	n, quorum, owners, isStrict := o.Read.N, o.Read.R, o.Read.PR, o.Read.Strict
	isDurable := true
	if op.IsWrite() {
		n, quorum, owners, isStrict = o.Write.N, o.Write.W, o.Write.PW, o.Write.Strict
		isDurable = o.Write.DW == 0 && (o.Write.Durability == "" || o.Write.Durability == "all")
	}

	switch {
	case n != 0, !isDurable, strings.HasPrefix(op.Key, LastWriteWins):
		return 0
	case isStrict:
		return max(quorum, owners)
	case owners == 0 && strings.HasPrefix(op.Key, OwnerKeys):
		return ownerKeysQuorum
	}
	return owners
}
