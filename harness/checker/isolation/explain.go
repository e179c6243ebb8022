package isolation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
)

// The most items that an explanation lists.
const (
	shownElementsMax = 8  // of a list
	shownStepsMax    = 12 // of a transaction
	shownTxnsMax     = 4  // of a lost update
)

// String names a transaction after the index of its invocation. A transaction that the history
// omits is named after its key.
func (t *transaction) String() string {
	if t.inv == nil {
		return fmt.Sprintf("T(%s)", t.steps[0].key)
	}
	return fmt.Sprintf("T%d", t.inv.Index)
}

func (k *keyHistory) String() string { return story.Value(k.name) }
func (v *version) String() string    { return story.Value(v.value) }

// formatRead formats the result of a read. Of a long list it shows the end.
func (a *analysis) formatRead(read []*version) string { return a.formatReadAround(read, len(read)) }

// formatReadAround is like formatRead, but shows the part of a long list around the given position.
func (a *analysis) formatReadAround(read []*version, position int) string {
	if a.Registers && len(read) == 0 {
		return story.Value(cmp.Or(a.Initial, "null"))
	}

	end := min(len(read), max(position+2, shownElementsMax))
	var words []string
	if end > shownElementsMax {
		words = append(words, "…")
	}

	for _, v := range read[max(0, end-shownElementsMax):end] {
		words = append(words, v.String())
	}
	if end < len(read) {
		words = append(words, "…")
	}
	if a.Registers {
		return words[0]
	}
	return "[" + strings.Join(words, " ") + "]"
}

// writeVerb returns the name of the micro-operation that writes, and its past tense.
func (a *analysis) writeVerb() (micro, past string) {
	if a.Registers {
		return "w", "wrote"
	}
	return "append", "appended"
}

func (a *analysis) formatSteps(t *transaction) []string {
	write, _ := a.writeVerb()
	all := make([]string, len(t.steps))
	for i, o := range t.steps {
		if o.wrote != nil {
			all[i] = fmt.Sprintf("%s %s %s", write, o.key, o.wrote)
		} else {
			all[i] = fmt.Sprintf("r %s %s", o.key, a.formatRead(o.read))
		}
	}
	return all
}

// addTransactionEvidence adds transactions to the evidence of an anomaly, with a sentence for each.
func (a *analysis) addTransactionEvidence(an *harness.Anomaly, txns ...*transaction) {
	for _, t := range txns {
		if t != nil && t.inv == nil {
			an.Story = append(an.Story, fmt.Sprintf("%s (not in the history): %s.", t, a.formatSteps(t)[0]))
		}
		if t == nil || t.inv == nil || slices.Contains(an.Ops, t.inv.Index) {
			continue
		}

		an.Ops = append(an.Ops, t.inv.Index, t.done.Index)
		who := fmt.Sprintf("client %d", t.inv.Process)
		if t.inv.Process < 0 {
			who = "a final read"
		}

		who += story.With(" at ", string(t.inv.Node))
		switch t.outcome {
		case harness.Fail:
			who += ", failed"
		case harness.Info:
			who += ", indeterminate"
		}

		steps := a.formatSteps(t)
		if len(steps) > shownStepsMax {
			steps = append(steps[:shownStepsMax], "…")
		}
		an.Story = append(an.Story, fmt.Sprintf("%s (%s): %s.", t, who, strings.Join(steps, ", ")))
	}
}

// reportAnomalousRead reports an anomalous read. why completes the sentence "T1 read [1] from key
// x, but ...".
func (a *analysis) reportAnomalousRead(
	found *finding.Collector, kind string, t *transaction, o *microOp, why string, others ...*transaction,
) {
	position := len(o.read)
	if kind == IncompatibleOrder {
		position = firstDifference(o.read, o.key.order)
	}
	found.Add(kind, len(o.read), func() harness.Anomaly {
		an := harness.Anomaly{Key: o.key.name, Story: []string{fmt.Sprintf("%s read %s from key %s, but %s.",
			t, a.formatReadAround(o.read, position), o.key, why)}}
		a.addTransactionEvidence(&an, append([]*transaction{t}, others...)...)
		return an
	})
}

func (a *analysis) explainLostUpdate(k *keyHistory, v *version) harness.Anomaly {
	first, second := v.updaters[0], v.updaters[1]
	read := first.steps[first.findStep(func(o microOp) bool {
		return o.key == k && o.wrote == nil && k.lastVersionRead(o.read) == v
	})].read
	an := harness.Anomaly{Key: k.name, Story: []string{fmt.Sprintf(
		"%s and %s both read %s from key %s and then wrote it, so neither saw the other's write.",
		first, second, a.formatRead(read), k)}}
	a.addTransactionEvidence(&an, v.updaters[:min(len(v.updaters), shownTxnsMax)]...)
	return an
}

func (t *transaction) findStep(matches func(microOp) bool) int {
	return slices.IndexFunc(t.steps, matches)
}

// explainCycle lists the transactions of a cycle, and then its edges.
func (a *analysis) explainCycle(c cycle) harness.Anomaly {
	first := 0
	for i, e := range c {
		if e.from < c[first].from {
			first = i
		}
	}

	c = slices.Concat(c[first:], c[:first])
	an := harness.Anomaly{Story: []string{""}}
	var path strings.Builder
	var reasons []string
	assumed := false
	for _, e := range c {
		from, to := a.txns[e.from], a.txns[e.to]
		a.addTransactionEvidence(&an, from)
		d := harness.Dependency{Name: from.String(), Steps: a.formatSteps(from), Kind: e.kind.String()}
		var why string
		d.From, d.To, why = a.explainEdge(e)
		if e.key != nil {
			if d.Key = e.key.name; an.Key == "" {
				an.Key = d.Key
			}
		}
		an.Cycle, assumed = append(an.Cycle, d), assumed || e.choice > 0
		fmt.Fprintf(&path, "%s -%s-> ", from, e.kind)
		reasons = append(reasons, fmt.Sprintf("%s -%s-> %s: %s.", from, e.kind, to, why))
	}

	an.Story[0] = fmt.Sprintf("Each of these transactions must precede the next: %s%s.", &path, a.txns[c[0].from])
	an.Story = append(an.Story, reasons...)
	if assumed {
		an.Story = append(an.Story, "No read shows the order of the writes that are marked as "+
			"assumed. Every other order of the writes also has a cycle that the model forbids.")
	}
	return an
}

// explainEdge returns the steps that an edge connects, or -1 for none, and why it exists.
func (a *analysis) explainEdge(e edge) (fromStep, toStep int, why string) {
	from, to, k := a.txns[e.from], a.txns[e.to], e.key
	_, wrote := a.writeVerb()
	writes := func(after int) func(microOp) bool { // matches writes of k from that position on
		return func(o microOp) bool {
			return o.key == k && o.wrote != nil && o.wrote.position >= after && !(a.Registers && o.wrote.isIntermediate)
		}
	}

	switch e.kind {
	case realtime:
		return -1, -1, fmt.Sprintf("%s completed (op %d) before %s began", from, from.done.Index, to)
	case process:
		return -1, -1, fmt.Sprintf("client %d ran %s before %s", from.inv.Process, from, to)
	case wr:
		toStep = to.findStep(func(o microOp) bool {
			return o.key == k && o.wrote == nil && k.lastVersionRead(o.read).writer == from
		})
		v := k.lastVersionRead(to.steps[toStep].read)
		return from.findStep(func(o microOp) bool { return o.wrote == v }), toStep, fmt.Sprintf(
			"%s read %s from key %s, which %s %s", to, v, k, from, wrote)
	case rw:
		fromStep = from.findStep(func(o microOp) bool {
			return o.key == k && o.wrote == nil && a.isAntiDependencySource(o, e)
		})
		read := from.steps[fromStep].read
		toStep = to.findStep(writes(len(read)))
		why = fmt.Sprintf("%s read %s from key %s, and missed the later %s that %s %s",
			from, a.formatRead(read), k, to.steps[toStep].wrote, to, wrote)
	case ww:
		fromStep = from.findStep(writes(0))
		for i, o := range from.steps { // an anomalous read may omit a transaction's first append
			if writes(0)(o) && o.wrote.position < from.steps[fromStep].wrote.position {
				fromStep = i
			}
		}
		v := from.steps[fromStep].wrote
		toStep = to.findStep(writes(v.position))
		next := to.steps[toStep].wrote
		why = fmt.Sprintf("%s %s %s to key %s after the %s of %s", to, wrote, next, k, v, from)
		switch {
		case e.choice > 0:
		case a.Registers:
			why += ", which it had read"
		case next.position == unordered:
			why += fmt.Sprintf(", since the read of %s has %s and lacks %s", k.longestReader, v, next)
		default:
			why += fmt.Sprintf(", as the read of %s shows", k.longestReader)
		}
	}

	if e.choice > 0 {
		why += " (assumed)"
	}
	return fromStep, toStep, why
}

// isAntiDependencySource reports whether a read can be the origin of an rw edge.
func (a *analysis) isAntiDependencySource(read microOp, e edge) bool {
	v, to := read.key.lastVersionRead(read.read), a.txns[e.to]
	if !slices.Contains(v.readers, a.txns[e.from]) {
		return false
	}
	if a.Registers {
		return v.writer == nil || slices.Contains(v.updaters, to) || e.choice > 0 && v.writer != to
	}
	return to.findStep(func(o microOp) bool {
		return o.key == e.key && o.wrote != nil && o.wrote.position >= len(read.read)
	}) >= 0
}
