package register

import (
	"context"
	"slices"
	"sort"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

// hasAppends reports whether clients append text to the key. The result of an append depends on the
// previous value, so only Porcupine can check such a key.
func (k *casKeyHistory) hasAppends() bool {
	return slices.ContainsFunc(k.ops, func(o casOp) bool { return o.F == harness.Append })
}

// checkWithAppends searches for a linearization of operations that include appends. If there is
// none, the counterexample is the shortest non-linearizable prefix.
func (k *casKeyHistory) checkWithAppends(ctx context.Context, l searchLimit) {
	if slices.ContainsFunc(k.ops, func(o casOp) bool {
		return o.F == harness.Get && strings.HasPrefix(o.Value, `{"items":`)
	}) {
		k.doubt = "its reads show lists, so use the model list-append"
		return
	}

	a := k.searchWithAppends(ctx, l, timeline.Forever)
	if k.legal, k.doubt = a.Legal, a.Doubt; a.Doubt != "" {
		k.timedOut = !a.outOfMemory
		k.doubt += "; 'cartwheel check' gives it more with --budget and --memory"
	}
	if a.Legal || a.Doubt != "" {
		return
	}

	var ends []time.Duration
	for _, o := range k.ops {
		if o.Return < timeline.Forever {
			ends = append(ends, o.Return)
		}
	}

	slices.Sort(ends)
	first := sort.Search(len(ends)-1, func(i int) bool {
		a := k.searchWithAppends(ctx, l, ends[i])
		return !a.Legal && a.Doubt == ""
	})
	for i, o := range k.ops {
		if o.Call <= ends[first] && (!o.readOnly() || o.Return <= ends[first]) {
			k.counterexample = append(k.counterexample, i)
		}
	}
}

// searchWithAppends runs Porcupine on the history up to the given time.
func (k *casKeyHistory) searchWithAppends(ctx context.Context, l searchLimit, until time.Duration) Answer {
	var steps []SearchStep
	for _, o := range k.ops {
		if o.Return > until { // still running at that time, so indeterminate
			o.Return, o.Unknown = timeline.Forever, true
		}
		if o.Call <= until && (!o.readOnly() || o.Return <= until) {
			steps = append(steps, o.SearchStep)
		}
	}
	return Search{
		Steps: steps, Time: max(time.Until(l.until), time.Millisecond), Memory: l.memory,
	}.runLocallyOrInChild(ctx, l.searcher)
}
