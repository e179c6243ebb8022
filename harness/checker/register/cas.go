package register

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

// Register checks that each key is a linearizable register. Values may repeat, and clients may use
// compare-and-set or append text. If values are unique and only puts write them, the zone check
// decides. Otherwise it searches for an order. The search is limited by the context's deadline and
// by memory, never by the number of operations.
//
// "Missing" is a value like any other: a key begins with it, and a delete writes it. An empty Value
// or Element stands for it.
//
// A compare-and-set that failed without an error found a different value. One that failed with an
// error is ignored.
func Register() harness.Checker { return casChecker{Linearizable(Budget{}).(linearizabilityChecker)} }

// quickVisualizeTimeout limits the time for visualizing a register whose verdict needed no search.
const quickVisualizeTimeout = 200 * time.Millisecond

type casChecker struct{ linearizabilityChecker }

func (casChecker) Name() string { return "register" }

func (c casChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.CheckBatches(ctx, batch.Of(h))
}

func (c casChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	f := c.checkRegisters(ctx, h)
	f.Checker = c.Name()
	return f
}

// checkRegisters begins with the zone check, and starts over with a search if a batch needs one.
func (c casChecker) checkRegisters(ctx context.Context, h *batch.History) harness.Finding {
	var needsSearch, hasSiblings bool
	untilSearchIsNeeded := func(yield func([]*register, bool) bool) {
		for rs, batchNeedsSearch := range registersByBatch(h) {
			needsSearch = needsSearch || batchNeedsSearch
			hasSiblings = hasSiblings ||
				slices.ContainsFunc(rs, func(r *register) bool { return r.siblingAnomalies != nil })
			if !needsSearch && !yield(rs, false) {
				return
			}
		}
	}

	f := c.checkWith(ctx, h, untilSearchIsNeeded, decideByZones, quickVisualizeTimeout)
	switch {
	case !needsSearch:
		return f
	case hasSiblings: // that violation needs no search
		return c.checkWith(ctx, h, registersByBatch(h), decideByZones, quickVisualizeTimeout)
	}
	return c.searchRegisters(ctx, h)
}

func (c casChecker) searchRegisters(ctx context.Context, h *batch.History) harness.Finding {
	batches := func(yield func([]*casKeyHistory) bool) {
		for lines := range h.Batches() {
			if !yield(groupCASOpsByKey(lines)) {
				return
			}
		}
	}

	found := finding.Collect(finding.Terms{}, NotLinearizable)
	var doubts []string
	var keys, total int
	c.searchKeysInRounds(ctx, batches, func(k *casKeyHistory) {
		keys++
		total += len(k.ops)
		switch {
		case k.doubt != "":
			doubts = append(doubts, strings.TrimPrefix(fmt.Sprintf("key %s: %s", k.name, k.doubt), "key : "))
		case k.conflict != nil:
			found.Add(NotLinearizable, len(k.conflict.lineIndices()), func() harness.Anomaly {
				return k.conflict.anomaly(k.name)
			})
		case !k.legal:
			found.Add(NotLinearizable, len(k.ops), func() harness.Anomaly { return k.explain(ctx) })
		}
	})

	if total == 0 {
		doubts = append(doubts, "no operation to check")
	}

	f := found.WithCases(total).Finding(fmt.Sprintf("%s on %s",
		story.Count(total, "operation", "operations"), story.Count(keys, "key", "keys")), truncateDoubts(doubts),
		map[string]float64{"operations": float64(total), "keys": float64(keys)})
	if total == 0 {
		return f
	}
	return doubt.IfUnknown(f, doubt.CheckLimit)
}

// firstRoundTime is each key's time limit in the first round of searches. Nearly all keys need
// less.
const firstRoundTime = 100 * time.Millisecond

// searchKeysInRounds searches all keys in up to three rounds. The first round is brief. In the
// second, each undecided key gets an equal share of the time, and the third divides what is left. A
// violation on any key decides the verdict and ends the search. Each key is passed to report once.
func (c casChecker) searchKeysInRounds(
	ctx context.Context, batches iter.Seq[[]*casKeyHistory], report func(*casKeyHistory),
) {
	end := time.Now().Add(c.budget.Time)
	if deadline, ok := ctx.Deadline(); ok {
		// Reserve a tenth of the time for explaining violations.
		end = deadline.Add(-time.Until(deadline) / 10)
	}

	var undecided []*casKeyHistory
	failed := false
	search := func(keys []*casKeyHistory, isFirstRound bool) {
		failed = c.searchRound(ctx, keys, end, isFirstRound) || failed
		for _, k := range keys {
			if k.timedOut && ctx.Err() == nil && time.Until(end) > 0 {
				undecided = append(undecided, k)
			} else {
				report(k)
			}
		}
	}

	for keys := range batches {
		search(keys, true)
	}
	for round := 2; round <= 3 && !failed && time.Until(end) > 0; round++ {
		keys := undecided
		undecided = nil
		search(keys, false)
	}

	for _, k := range undecided {
		if failed {
			k.doubt = "not searched to the end, since another key decides the verdict"
		}
		report(k)
	}
}

// searchRound divides the time until end among keys, and reports whether one is not linearizable.
func (c casChecker) searchRound(ctx context.Context, keys []*casKeyHistory, end time.Time, isFirstRound bool) bool {
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	var failed atomic.Bool
	var left atomic.Int64
	left.Store(int64(len(keys)))
	forEachInParallel(len(keys), func(i int) {
		turns := (left.Add(-1) + concurrentSearchesMax) / concurrentSearchesMax
		share := time.Until(end) / time.Duration(turns)
		if isFirstRound {
			share = min(share, firstRoundTime)
		}

		k := keys[i]
		k.check(ctx, searchLimit{until: time.Now().Add(share), memory: c.budget.Memory, searcher: c.budget.Searcher})
		if k.doubt == "" && !k.legal {
			failed.Store(true)
			if !isFirstRound {
				stop()
			}
		}
	})
	return failed.Load()
}

// A casKeyHistory is a key with its operations, in invocation order.
type casKeyHistory struct {
	name          string
	ops           []casOp
	fitsZoneCheck bool // values are unique, and there is no compare-and-set or append

	registerResult
	legal          bool
	counterexample []int         // positions in ops of a counterexample, if known
	failingSubset  failingSubset // a non-linearizable part, if the search found one
	stuckOp        int           // the operation that the search could not get past
	took           time.Duration
	timedOut       bool // the search timed out
}

func (k *casKeyHistory) check(ctx context.Context, l searchLimit) {
	began := time.Now()
	k.registerResult = registerResult{}
	if k.fitsZoneCheck {
		k.conflict = findZoneConflict(registerOps(k.ops))
		k.legal = k.conflict == nil
		return
	}
	if k.hasAppends() {
		k.checkWithAppends(ctx, l)
		return
	}

	q := newLinearizationSearch(toSearchSteps(k.ops))
	for _, i := range q.findObviousViolation() {
		k.counterexample = append(k.counterexample, int(i))
	}

	if slices.Sort(k.counterexample); k.counterexample == nil {
		s := k.search(ctx, q, l)
		k.legal, k.doubt, k.timedOut, k.stuckOp = s.legal, s.doubt, s.timedOut, int(s.stuckOp)
	}
	if k.took = time.Since(began); k.timedOut {
		k.doubt += fmt.Sprintf(" of %v; 'cartwheel check --budget' gives it more", k.took.Round(time.Millisecond))
	}
}

// statesBeforeFirstPause is the number of states after which a search first pauses. Nearly all
// searches need fewer.
const statesBeforeFirstPause = 1 << 13

// search looks for a linearization of all operations. A long search pauses periodically to test
// only the operations near the point where it is stuck. If those have no linearization, there is
// no need to backtrack over earlier ones. Porcupine runs concurrently, because it tries orders in
// a different sequence and sometimes finishes first.
func (k *casKeyHistory) search(ctx context.Context, q *linearizationSearch, l searchLimit) searchResult {
	l.pauseAfterStates = statesBeforeFirstPause
	s := q.search(ctx, false, l)
	if !s.paused {
		return s
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	var fromPorcupine Answer
	var wg sync.WaitGroup
	wg.Go(func() {
		fromPorcupine = Search{
			Steps: toSearchSteps(k.ops), Time: max(time.Until(l.until), time.Millisecond),
			Memory: l.memory / 2,
		}.runLocallyOrInChild(ctx, l.searcher)
		if fromPorcupine.Doubt == "" {
			stop()
		}
	})

	for s.paused {
		around, all := k.newShrinker(ctx, int(s.stuckOp), searchLimit{
			until: l.until, memory: l.memory / 4, pauseAfterStates: l.pauseAfterStates / 8,
		})
		if part, ok := around.findFailingSuffix(all); ok {
			k.failingSubset = part
			s = searchResult{stuckOp: s.stuckOp}
			break
		}
		l.pauseAfterStates *= 2
		s = q.resume(ctx, l)
	}

	if s.doubt == "" {
		stop()
	}
	if wg.Wait(); s.doubt != "" && fromPorcupine.Doubt == "" {
		return searchResult{legal: fromPorcupine.Legal, stuckOp: q.lastCompletedOp()}
	}
	return s
}

// registerOps converts gets and puts for the zone check. ops must contain no compare-and-set.
func registerOps(ops []casOp) []registerOp {
	out := make([]registerOp, len(ops))
	for i, o := range ops {
		out[i] = registerOp{
			process: o.Process, write: o.F == harness.Put, value: o.Value, call: o.Call,
			ret: o.Return, inv: o.inv.Index, done: o.done, invocation: o.inv,
		}
	}
	return out
}

// A casOp is an operation on a register, with references to its history lines.
type casOp struct {
	SearchStep
	inv  *harness.Op
	done int // index of its completion, or index.None
}

// groupCASOpsByKey groups the operations by key, and sorts the keys by name. No read may have
// siblings.
func groupCASOpsByKey(h []harness.Op) (sorted []*casKeyHistory) {
	for name, own := range calls.ByKey(calls.OfClients(h)) {
		k := &casKeyHistory{name: name}
		for _, c := range own {
			k.add(c)
		}
		if len(k.ops) > 0 {
			k.fitsZoneCheck = canUseZoneCheck(k.ops)
			sorted = append(sorted, k)
		}
	}
	return sorted
}

// add appends a call to the key's operations, unless it had no effect or its result is unknown.
func (k *casKeyHistory) add(c calls.Call) {
	inv, kind := c.Inv, c.Done.Kind
	o := casOp{SearchStep{
		Process: inv.Process, F: inv.F, Old: inv.Element, Value: inv.Value,
		Unknown: true, Call: inv.Time, Return: timeline.Forever,
	}, inv, c.Done.Index}
	if kind != harness.Info {
		o.Unknown, o.Return = false, c.Done.Time
	}

	switch {
	case inv.F == harness.Get && kind == harness.OK:
		o.Value = ""
		if shown := index.Live(c.Done.Siblings); len(shown) > 0 {
			o.Value = shown[0].Value
		}
	case inv.F == harness.Put && kind != harness.Fail:
	case inv.F == harness.Append && kind != harness.Fail:
		o.Value = inv.Element
	case inv.F == harness.CAS && (kind != harness.Fail || c.Done.Error == ""):
		o.Missed = kind == harness.Fail
	case inv.F == harness.Delete && kind != harness.Fail:
		o.F, o.Value = harness.Put, ""
	default:
		return
	}
	k.ops = append(k.ops, o)
}

func toSearchSteps(ops []casOp) []SearchStep {
	steps := make([]SearchStep, len(ops))
	for i, o := range ops {
		steps[i] = o.SearchStep
	}
	return steps
}

// explain describes a small non-linearizable subset of the key's operations. If the values in the
// subset are unique, it uses the zone check's explanation.
func (k *casKeyHistory) explain(ctx context.Context) harness.Anomaly {
	if k.counterexample == nil {
		k.counterexample = k.shrink(ctx)
	}
	if len(k.counterexample) == 1 { // a read of a value that was written later, or never
		if i := slices.IndexFunc(k.ops, func(o casOp) bool {
			return !o.readOnly() && o.Value == k.ops[k.counterexample[0]].Value
		}); i > k.counterexample[0] {
			k.counterexample = append(k.counterexample, i)
		}
	}

	var few []casOp
	for _, i := range k.counterexample {
		few = append(few, k.ops[i])
	}

	if canUseZoneCheck(few) {
		if con := findZoneConflict(registerOps(few)); con != nil {
			return con.anomaly(k.name)
		}
	}

	a := harness.Anomaly{Kind: NotLinearizable, Key: k.name}
	enough := fmt.Sprintf("these %d of %d are", len(few), len(k.ops))
	if len(few) == 1 {
		enough = "this operation is"
	}

	a.Story = append(a.Story, fmt.Sprintf("No order of the operations%s explains what they saw; %s enough to show it.",
		onKeyClause(k.name), enough))

	for _, o := range few {
		a.Ops = append(a.Ops, o.inv.Index)
		if o.done != index.None {
			a.Ops = append(a.Ops, o.done)
		}
	}
	return a
}

// canUseZoneCheck reports whether the zone check applies: no value is written twice, and there is
// no compare-and-set or append.
func canUseZoneCheck(ops []casOp) bool {
	written := map[string]bool{"": true}
	for _, o := range ops {
		if o.F == harness.CAS || o.F == harness.Append || o.F == harness.Put && written[o.Value] {
			return false
		}
		if o.F == harness.Put {
			written[o.Value] = true
		}
	}
	return true
}
