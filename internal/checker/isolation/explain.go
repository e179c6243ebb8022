package isolation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
)

// The most items that an explanation lists.
const (
	elementsMax     = 8  // of a list
	stepsMax        = 12 // of a transaction
	transactionsMax = 4  // of a lost update
)

// String names a transaction after the index of its invocation. A transaction that the history
// omits is named after its key.
func (t *transaction) String() string {
	if t.inv == nil {
		return fmt.Sprintf("T(%s)", t.steps[0].key)
	}
	return fmt.Sprintf("T%d", t.inv.Index)
}

func (k *key) String() string     { return story.Value(k.name) }
func (v *version) String() string { return story.Value(v.value) }

// show formats the result of a read. Of a long list it shows the end.
func (a *analysis) show(read []*version) string { return a.showFrom(read, len(read)) }

// showFrom is like show, but shows the part of a long list around the given position.
func (a *analysis) showFrom(read []*version, position int) string {
	if a.Registers && len(read) == 0 {
		return story.Value(cmp.Or(a.Initial, "null"))
	}
	end := min(len(read), max(position+2, elementsMax))
	var words []string
	if end > elementsMax {
		words = append(words, "…")
	}
	for _, v := range read[max(0, end-elementsMax):end] {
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

// verb returns the name of the micro-operation that writes, and its past tense.
func (a *analysis) verb() (micro, past string) {
	if a.Registers {
		return "w", "wrote"
	}
	return "append", "appended"
}

func (a *analysis) steps(t *transaction) []string {
	write, _ := a.verb()
	all := make([]string, len(t.steps))
	for i, s := range t.steps {
		if s.wrote != nil {
			all[i] = fmt.Sprintf("%s %s %s", write, s.key, s.wrote)
		} else {
			all[i] = fmt.Sprintf("r %s %s", s.key, a.show(s.read))
		}
	}
	return all
}

// introduce adds transactions to the evidence of an anomaly, with a sentence for each.
func (a *analysis) introduce(an *harness.Anomaly, txns ...*transaction) {
	for _, t := range txns {
		if t != nil && t.inv == nil {
			an.Story = append(an.Story, fmt.Sprintf("%s (not in the history): %s.", t,
				a.steps(t)[0]))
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
			who += ", outcome unknown"
		}
		steps := a.steps(t)
		if len(steps) > stepsMax {
			steps = append(steps[:stepsMax], "…")
		}
		an.Story = append(an.Story, fmt.Sprintf("%s (%s): %s.", t, who, strings.Join(steps, ", ")))
	}
}

// addRead reports an anomalous read. why completes the sentence "T1 read [1] from key x, but ...".
func (a *analysis) addRead(found *finding.Collector, kind string, t *transaction, s *step,
	why string, others ...*transaction,
) {
	position := len(s.read)
	if kind == IncompatibleOrder {
		position = divergence(s.read, s.key.order)
	}
	found.Add(kind, len(s.read), func() harness.Anomaly {
		an := harness.Anomaly{Key: s.key.name, Story: []string{fmt.Sprintf(
			"%s read %s from key %s, but %s.", t, a.showFrom(s.read, position), s.key, why)}}
		a.introduce(&an, append([]*transaction{t}, others...)...)
		return an
	})
}

func (a *analysis) explainLostUpdate(k *key, v *version) harness.Anomaly {
	first, second := v.updaters[0], v.updaters[1]
	read := first.steps[first.find(func(s step) bool {
		return s.key == k && s.wrote == nil && k.state(s.read) == v
	})].read
	an := harness.Anomaly{Key: k.name, Story: []string{fmt.Sprintf(
		"%s and %s both read %s from key %s and then wrote it, so neither saw the other's write.",
		first, second, a.show(read), k)}}
	a.introduce(&an, v.updaters[:min(len(v.updaters), transactionsMax)]...)
	return an
}

func (t *transaction) find(is func(step) bool) int { return slices.IndexFunc(t.steps, is) }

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
		a.introduce(&an, from)
		d := harness.Dependency{Name: from.String(), Steps: a.steps(from), Kind: e.kind.String()}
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
	an.Story[0] = fmt.Sprintf("Each of these transactions must precede the next: %s%s.",
		&path, a.txns[c[0].from])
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
	_, wrote := a.verb()
	writes := func(after int) func(step) bool { // matches writes of k from that position on
		return func(s step) bool {
			return s.key == k && s.wrote != nil && s.wrote.position >= after &&
				!(a.Registers && s.wrote.replaced)
		}
	}
	switch e.kind {
	case realtime:
		return -1, -1, fmt.Sprintf("%s completed (op %d) before %s began", from, from.done.Index,
			to)
	case process:
		return -1, -1, fmt.Sprintf("client %d ran %s before %s", from.inv.Process, from, to)
	case wr:
		toStep = to.find(func(s step) bool {
			return s.key == k && s.wrote == nil && k.state(s.read).writer == from
		})
		v := k.state(to.steps[toStep].read)
		return from.find(func(s step) bool { return s.wrote == v }), toStep,
			fmt.Sprintf("%s read %s from key %s, which %s %s", to, v, k, from, wrote)
	case rw:
		fromStep = from.find(func(s step) bool {
			return s.key == k && s.wrote == nil && a.missed(s, e)
		})
		read := from.steps[fromStep].read
		toStep = to.find(writes(len(read)))
		why = fmt.Sprintf("%s read %s from key %s, and missed the later %s that %s %s", from,
			a.show(read), k, to.steps[toStep].wrote, to, wrote)
	case ww:
		fromStep = from.find(writes(0))
		for i, s := range from.steps { // an anomalous read may omit a transaction's first append
			if writes(0)(s) && s.wrote.position < from.steps[fromStep].wrote.position {
				fromStep = i
			}
		}
		v := from.steps[fromStep].wrote
		toStep = to.find(writes(v.position))
		next := to.steps[toStep].wrote
		why = fmt.Sprintf("%s %s %s to key %s after the %s of %s", to, wrote, next, k, v, from)
		switch {
		case e.choice > 0:
		case a.Registers:
			why += ", which it had read"
		case next.position == unordered:
			why += fmt.Sprintf(", since the read of %s has %s and lacks %s", k.witness, v, next)
		default:
			why += fmt.Sprintf(", as the read of %s shows", k.witness)
		}
	}
	if e.choice > 0 {
		why += " (assumed)"
	}
	return fromStep, toStep, why
}

// missed reports whether a read can be the origin of an rw edge.
func (a *analysis) missed(read step, e edge) bool {
	v, to := read.key.state(read.read), a.txns[e.to]
	if !slices.Contains(v.readers, a.txns[e.from]) {
		return false
	}
	if a.Registers {
		return v.writer == nil || slices.Contains(v.updaters, to) || e.choice > 0 && v.writer != to
	}
	return to.find(func(s step) bool {
		return s.key == e.key && s.wrote != nil && s.wrote.position >= len(read.read)
	}) >= 0
}
