package register

import (
	"context"
	"slices"
	"sort"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/timeline"
)

// text reports whether clients append text to a key. What that makes depends on the value before,
// so neither zones nor our own search can judge it; Porcupine can.
func (k *casKey) text() bool {
	return slices.ContainsFunc(k.ops, func(o casOp) bool { return o.F == harness.Append })
}

// judgeText looks for an order of operations of which some append text. If there is none, the
// proof ends with the first operation that no order explains.
func (k *casKey) judgeText(ctx context.Context, l limit) {
	if slices.ContainsFunc(k.ops, func(o casOp) bool {
		return o.F == harness.Get && strings.HasPrefix(o.Value, `{"items":`)
	}) {
		k.doubt = "its reads show lists, so use the model list-append"
		return
	}
	a := k.searchText(ctx, l, timeline.Forever)
	if k.legal, k.doubt = a.Legal, a.Doubt; a.Doubt != "" {
		k.late = !a.outOfMemory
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
		a := k.searchText(ctx, l, ends[i])
		return !a.Legal && a.Doubt == ""
	})
	for i, o := range k.ops {
		if o.Call <= ends[first] && (!o.looks() || o.Return <= ends[first]) {
			k.proof = append(k.proof, i)
		}
	}
}

// searchText asks Porcupine for an order of what was called and seen until an instant.
func (k *casKey) searchText(ctx context.Context, l limit, until time.Duration) Answer {
	var steps []SearchStep
	for _, o := range k.ops {
		if o.Return > until { // it may come last
			o.Return, o.Unknown = timeline.Forever, true
		}
		if o.Call <= until && (!o.looks() || o.Return <= until) {
			steps = append(steps, o.SearchStep)
		}
	}
	return Search{
		Steps: steps, Time: max(time.Until(l.until), time.Millisecond), Memory: l.memory,
	}.answerAnywhere(ctx)
}
