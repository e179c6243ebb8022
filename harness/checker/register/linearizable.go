package register

import (
	"context"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// A Budget limits searches, which take exponential time in the worst case. [Linearizable] reaches
// a verdict even if its search exceeds the budget. [Register] uses its context's deadline, if
// there is one, instead of Time, and does not limit the number of operations that it searches.
type Budget struct {
	Time   time.Duration // per key; default 10s
	Memory int64         // estimated bytes per key; default 1 GiB
	Ops    int           // most operations on a key that Porcupine searches or draws; default 2000
	// Searcher runs the searches that need more than a little memory. Without it, all searches
	// run in this process, which can only estimate their memory use. For a separate process, the
	// operating system can enforce the limit.
	Searcher Searcher
}

func (b Budget) withDefaults() Budget {
	if b.Time == 0 {
		b.Time = 10 * time.Second
	}
	if b.Memory == 0 {
		b.Memory = 1 << 30
	}
	if b.Ops == 0 {
		b.Ops = 2000
	}
	return b
}

// concurrentSearchesMax is the number of keys that are searched concurrently. It limits memory use.
const concurrentSearchesMax = 2

// Linearizable checks that each key is a linearizable register. It is for workloads with one
// writer per key, strict quorums and write-back reads. A key then has one live version at a time,
// so a response with two is also a violation. The zone check decides, and identifies the
// conflicting operations. Porcupine double-checks the keys that fit the budget; if it disagrees,
// the key's verdict is unknown. The finding includes Porcupine's visualization of the first key
// that failed.
func Linearizable(b Budget) harness.Checker { return linearizabilityChecker{b.withDefaults()} }

type linearizabilityChecker struct{ budget Budget }

func (linearizabilityChecker) Name() string { return "linearizable" }

func (l linearizabilityChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return l.CheckBatches(ctx, batch.Of(h))
}

func (l linearizabilityChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	f := l.check(ctx, h)
	f.Checker = l.Name()
	return f
}

// A registerResult is the result for one register: a conflict, a reason why it is unknown, or
// neither if the register is linearizable.
type registerResult struct {
	conflict *conflict
	doubt    string
}

func (l linearizabilityChecker) check(ctx context.Context, h *batch.History) harness.Finding {
	return l.checkWith(ctx, h, registersByBatch(h),
		func(r *register) registerResult { return l.checkRegister(ctx, r) }, visualizeTimeout)
}

// checkWith applies rule to every register. If picture is positive, it spends up to that long on
// visualizing the first register that failed.
func (l linearizabilityChecker) checkWith(
	ctx context.Context,
	h *batch.History,
	batches iter.Seq2[[]*register, bool],
	rule func(*register) registerResult,
	picture time.Duration,
) harness.Finding {
	results := newRegisterResults()
	var page []byte
	for rs := range batches {
		if err := context.Cause(ctx); err != nil {
			results.doubts = append(results.doubts, fmt.Sprintf("the check was cut short: %v", err))
			break
		}

		rulings := make([]registerResult, len(rs))
		forEachInParallel(len(rs), func(i int) {
			switch err := rs[i].validate(); {
			case rs[i].doubt != "":
				rulings[i].doubt = rs[i].doubt
			case err != nil:
				rulings[i].doubt = err.Error()
			case ctx.Err() != nil:
				rulings[i].doubt = fmt.Sprintf("the check was cut short: %v", context.Cause(ctx))
			default:
				rulings[i] = rule(rs[i])
			}
		})

		for i, r := range rs {
			results.add(r, rulings[i])
			if rulings[i].conflict != nil && picture > 0 {
				page = l.visualize(ctx, r, timeline.Windows(h.Shared()), picture)
				picture = 0
			}
		}
	}

	f := results.finding()
	f.Picture = page
	return f
}

// forEachInParallel calls a function with 0 to n-1, on concurrentSearchesMax goroutines.
func forEachInParallel(n int, call func(int)) {
	var begun atomic.Int64
	var wg sync.WaitGroup
	for range min(concurrentSearchesMax, n) {
		wg.Go(func() {
			for i := int(begun.Add(1)); i <= n; i = int(begun.Add(1)) {
				call(i - 1)
			}
		})
	}
	wg.Wait()
}

// decideByZones decides a register by the zone check alone.
func decideByZones(r *register) registerResult {
	return registerResult{conflict: findZoneConflict(r.ops)}
}

func (l linearizabilityChecker) checkRegister(ctx context.Context, r *register) registerResult {
	con := findZoneConflict(r.ops)
	legal, doubt := l.search(ctx, r.searchSteps())
	return reconcileZonesAndSearch(con, legal, doubt)
}

// reconcileZonesAndSearch combines the result of the zone check, which is exact, with that of
// Porcupine's search. If doubt is set, the search did not finish and is ignored.
func reconcileZonesAndSearch(con *conflict, legal bool, doubt string) registerResult {
	if doubt == "" && legal != (con == nil) {
		return registerResult{doubt: fmt.Sprintf(
			"the checkers disagree: by Porcupine it is linearizable: %t; by zones: %t", legal, con == nil)}
	}
	return registerResult{conflict: con}
}
