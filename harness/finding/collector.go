package finding

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/exemption"
)

// ExamplesMax is how many anomalies of a kind are explained in full.
const ExamplesMax = 3

// furtherMax is how many violations of a kind are kept in [harness.Anomaly.Further]. With so many,
// even a fact that three in four keys have is not shared by chance.
const furtherMax = 24

// A Collector counts anomalies by kind and keeps the best examples of each. Only those
// get an explanation, since a broken store may yield thousands.
type Collector struct {
	CountsOnly bool           // only count, and keep no examples
	Counts     map[string]int // by kind

	kinds  []string // most severe first
	terms  Terms
	cases  int // see [Collector.WithCases]
	empty  bool
	exempt map[string]int
	best   map[string][]anomalyExample
	first  map[string]anomalyExample // see [Collector.AddAt]

	further map[string][]harness.Anomaly
	byKey   map[string]map[string]harness.Anomaly // by kind and key, see [Collector.NoteKey]
}

type anomalyExample struct {
	rank    int // lower ranks make better examples
	line    int // at which the history has proved it; 0: not known
	explain func() harness.Anomaly
}

// Collect returns a new collector for the given terms. It reports kinds in the order given.
func Collect(t Terms, kinds ...string) *Collector {
	return &Collector{
		kinds: kinds, terms: t, Counts: make(map[string]int),
		best: make(map[string][]anomalyExample), first: make(map[string]anomalyExample),
		further: make(map[string][]harness.Anomaly), byKey: make(map[string]map[string]harness.Anomaly),
	}
}

// Add counts an anomaly. The [ExamplesMax] anomalies of each kind with the lowest rank become
// examples. explain is called only for those, and for a few further ones.
func (c *Collector) Add(kind string, rank int, explain func() harness.Anomaly) {
	c.AddAt(kind, rank, 0, explain)
}

// AddAt is like Add, for an anomaly that the history proves at a line. The earliest of each kind is
// always an example, because it rules out the most faults as its cause.
func (c *Collector) AddAt(kind string, rank, line int, explain func() harness.Anomaly) {
	c.Counts[kind]++
	if c.CountsOnly || !c.terms.isViolation(kind) { // an example keeps its lines in memory
		return
	}
	if c.Counts[kind] > ExamplesMax && len(c.further[kind]) < furtherMax {
		a := explain()
		brief := harness.Anomaly{Key: strings.Clone(a.Key), Element: strings.Clone(a.Element), Ops: a.Ops}
		c.further[kind] = append(c.further[kind], brief)
	}

	e := anomalyExample{rank, line, explain}
	if first, ok := c.first[kind]; !ok || line < first.line {
		c.first[kind] = e
	}
	best := append(c.best[kind], e)
	slices.SortStableFunc(best, func(a, b anomalyExample) int { return cmp.Compare(a.rank, b.rank) })
	c.best[kind] = best[:min(len(best), ExamplesMax)]
}

// NoteKey notes that a key has a violation of a kind, for [harness.Anomaly.ByKey]. explain is called
// once for each key. It is nil for a kind that no other causes.
func (c *Collector) NoteKey(kind, key string, explain func() harness.Anomaly) {
	if _, isNoted := c.byKey[kind][key]; isNoted || c.CountsOnly || !c.terms.isViolation(kind) {
		return
	}

	var a harness.Anomaly
	if explain != nil {
		a = explain()
	}
	a.Kind, a.Key, a.Ops = kind, strings.Clone(key), slices.Compact(slices.Sorted(slices.Values(a.Ops)))
	if c.byKey[kind] == nil {
		c.byKey[kind] = make(map[string]harness.Anomaly)
	}
	c.byKey[kind][a.Key] = a
}

// WithCases returns the collector after noting how many cases could have violated the guarantee.
// Without any, a valid finding is unchecked.
func (c *Collector) WithCases(cases int) *Collector {
	c.cases, c.empty = cases, cases == 0
	return c
}

// Exempt notes further cases, which could not have violated the guarantee.
func (c *Collector) Exempt(id exemption.ID, cases int) {
	if cases > 0 {
		c.exempt = claim.SumOfExemptions(c.exempt, map[string]int{string(id): cases})
	}
}

// Total returns the number of anomalies that violate a guarantee.
func (c *Collector) Total() int {
	n := 0
	for kind, k := range c.Counts {
		if c.terms.isViolation(kind) {
			n += k
		}
	}
	return n
}

// anomalies builds the explanations of the examples, ordered by kind.
func (c *Collector) anomalies() []harness.Anomaly {
	var out []harness.Anomaly
	for _, kind := range c.kinds {
		if c.CountsOnly || !c.terms.isViolation(kind) {
			continue
		}
		best, first := c.best[kind], c.first[kind]
		isFirst := func(e anomalyExample) bool { return e.line == first.line }
		if len(best) > 0 && !slices.ContainsFunc(best, isFirst) {
			best[len(best)-1] = first
		}
		for i, e := range best {
			a := e.explain()
			if i == 0 {
				a.Further = c.further[kind]
				a.ByKey = slices.SortedFunc(maps.Values(c.byKey[kind]), func(a, b harness.Anomaly) int {
					return cmp.Compare(a.Key, b.Key)
				})
			}
			a.Kind = kind
			slices.Sort(a.Ops)
			a.Ops = slices.Compact(a.Ops)
			out = append(out, a)
		}
	}
	return out
}

// Summary lists the counts by kind: "2 lost-write, 1 stale-read". It covers the
// violations if broken is set, and otherwise the anomalies that are only measured.
func (c *Collector) Summary(broken bool) string {
	s := ""
	for _, kind := range c.kinds {
		if n := c.Counts[kind]; n > 0 && c.terms.isViolation(kind) == broken {
			if s != "" {
				s += ", "
			}
			s += fmt.Sprintf("%d %s", n, kind)
		}
	}
	return s
}

// Finding returns the result: invalid if a guarantee was violated, else unknown if there are
// doubts. Anomalies that the consistency model allows are counted among the figures.
func (c *Collector) Finding(checked string, doubts []string, figures map[string]float64) harness.Finding {
	f := harness.Finding{
		Verdict: harness.Valid, Summary: "checked " + checked,
		Anomalies: c.anomalies(), Figures: figures, Checked: c.cases, Exempt: c.exempt,
	}
	for kind, n := range c.Counts {
		if !c.terms.isViolation(kind) {
			f.Figures["measured/"+kind] = float64(n)
		}
	}

	if c.Total() > 0 {
		f.Verdict, f.Counts = harness.Invalid, maps.Clone(c.Counts)
		maps.DeleteFunc(f.Counts, func(kind string, _ int) bool { return !c.terms.isViolation(kind) })
		f.Summary = c.Summary(true) + " in " + checked
		if len(f.Anomalies) > 0 && len(f.Anomalies[0].Story) > 0 {
			f.Summary += ": " + f.Anomalies[0].Story[0]
		}
	} else if len(doubts) > 0 {
		f.Verdict = harness.Unknown
		f.Summary = "inconclusive"
	}

	f.Unchecked = f.Verdict == harness.Valid && (c.empty || c.exempt != nil && !claim.HasEnoughCases(c.cases, c.exempt))
	if len(c.kinds) > 0 && f.Verdict == harness.Valid && !slices.ContainsFunc(c.kinds, c.terms.isViolation) {
		// The store guarantees nothing that this checker looks for.
		f.Informational, f.Unsatisfied, f.Claims = true, c.Summary(false) != "", []harness.ClaimResult{}
	}

	for i, d := range doubts {
		if i == 0 && f.Verdict == harness.Unknown {
			f.Summary += ": " + d
		} else {
			f.Summary += "; " + d
		}
	}

	if s := c.Summary(false); s != "" {
		f.Summary += "; allowed by the consistency model: " + s
	}
	return f
}

// Unknown returns the finding of a check that could not be completed, with the reason.
func Unknown(format string, args ...any) harness.Finding {
	return harness.Finding{Verdict: harness.Unknown, Summary: fmt.Sprintf(format, args...)}
}
