package register

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// Kinds of anomalies that [Linearizable] and [Zones] find.
const (
	NotLinearizable    = "not-linearizable"     // no order of the operations explains the reads
	SiblingsInRegister = "siblings-in-register" // a read showed two values
)

// initialWriteTime is when the initial value was written.
const initialWriteTime = time.Duration(-1 << 62)

// Zones checks that each key is a linearizable register by the zone check alone. It takes O(n log
// n) time, so it suits histories that are too long for the search of [Linearizable]. Values must
// be unique.
func Zones() harness.Checker { return zoneChecker{} }

type zoneChecker struct{}

func (zoneChecker) Name() string { return "zones" }

func (z zoneChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return z.CheckBatches(ctx, batch.Of(h))
}

func (z zoneChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	f := linearizabilityChecker{}.checkWith(ctx, h, registersByBatch(h), decideByZones, 0)
	f.Checker = "zones"
	return f
}

// registerResults combines the results of all registers.
type registerResults struct {
	found     *finding.Collector
	keys, ops int
	doubts    []string
	// gamma is the Gamma of Golab and others (ICDCS 2014): the time by which the worst pair of
	// values is out of order. It is 0 for linearizable histories.
	gamma time.Duration
}

func newRegisterResults() *registerResults {
	return &registerResults{found: finding.Collect(finding.Terms{}, SiblingsInRegister, NotLinearizable)}
}

func (all *registerResults) add(r *register, result registerResult) {
	all.keys++
	all.ops += len(r.ops)
	r.reportSiblings(all.found)

	if result.doubt != "" {
		all.doubts = append(all.doubts, fmt.Sprintf("key %s: %s", r.key, result.doubt))
	}
	if con := result.conflict; con != nil {
		all.gamma = max(all.gamma, con.gap)
		a := con.anomaly(r.key) // at once, because the next batch overwrites the operations
		all.found.Add(NotLinearizable, len(a.Ops), func() harness.Anomaly { return a })
	}
}

func (all *registerResults) finding() harness.Finding {
	if all.ops == 0 && all.found.Total() == 0 && len(all.doubts) == 0 {
		all.doubts = []string{"no operation to check"}
	}

	checked := story.Count(all.ops, "operation", "operations") + " on " + story.Count(all.keys, "key", "keys")
	return all.found.WithCases(all.ops).Finding(checked, truncateDoubts(all.doubts), map[string]float64{
		"operations": float64(all.ops), "keys": float64(all.keys), "gamma_seconds_max": all.gamma.Seconds(),
	})
}

// truncateDoubts keeps the first three doubts, and replaces the rest by a count.
func truncateDoubts(doubts []string) []string {
	if len(doubts) > 3 {
		return append(doubts[:3], fmt.Sprintf("and %d more keys", len(doubts)-3))
	}
	return doubts
}

func (r *register) reportSiblings(c *finding.Collector) {
	for _, a := range r.siblingAnomalies {
		c.Add(a.Kind, 0, func() harness.Anomaly { return a })
	}
}

// A valueCluster is the write of a value together with all reads of it. f is the earliest
// completion among these operations, and s the latest invocation. The register must have held the
// value at some time up to f, and at some time from s on. The interval between them is the value's
// zone.
type valueCluster struct {
	value string
	write *registerOp // nil: the initial value
	first *registerOp // the operation that ended first
	last  *registerOp // the operation that was invoked last
	f, s  time.Duration
}

// A conflict is a minimal proof that a register is not linearizable.
type conflict struct {
	read *registerOp   // a read of a value not yet written; a is its later write, if any
	a, b *valueCluster // or else two values, each of which must precede the other
	gap  time.Duration // the time by which they are out of order
}

// findZoneConflict returns a conflict, or nil if the operations are linearizable. They are
// linearizable if every read returns a value that was written, and no two clusters must each
// precede the other. One cluster must precede another if one of its operations ended before one of
// the other's began. Checking pairs is enough: in any longer cycle, the cluster with the earliest
// completion precedes all the others, and so forms a cycle of two.
func findZoneConflict(ops []registerOp) *conflict {
	clusters, con := clusterByValue(ops)
	if con != nil {
		return con
	}

	slices.SortStableFunc(clusters, func(a, b *valueCluster) int { return cmp.Compare(a.f, b.f) })
	f, s := make([]time.Duration, len(clusters)), make([]time.Duration, len(clusters))
	for i, c := range clusters {
		f[i], s[i] = c.f, c.s
	}

	var worst *conflict
	forEachConflictingPair(f, s, func(i, j int) bool {
		// Report the pair that is out of order by the most time.
		a, b := clusters[i], clusters[j]
		if gap := min(b.s-a.f, a.s-b.f); worst == nil || gap > worst.gap {
			worst = &conflict{a: a, b: b, gap: gap}
		}
		return true
	})
	return worst
}

// forEachConflictingPair finds pairs of clusters that must each precede the other. f and s hold
// each cluster's earliest completion and latest invocation, sorted by f. It calls found with at
// most one pair per cluster, until found returns false.
func forEachConflictingPair(f, s []time.Duration, found func(i, j int) bool) {
	latest := make([]int, len(f)) // latest[j] has the greatest s among clusters 0 to j
	for j := range f {
		latest[j] = j
		if j > 0 && s[latest[j-1]] >= s[j] {
			latest[j] = latest[j-1]
		}
	}

	for j := range f {
		before := j // number of clusters that may have to precede j
		if s[j] <= f[j] {
			before = sort.Search(len(f), func(i int) bool { return f[i] >= s[j] })
		}
		if before == 0 {
			continue
		}
		if i := latest[before-1]; i != j && f[i] < s[j] && f[j] < s[i] && !found(i, j) {
			return
		}
	}
}

// clusterByValue groups operations by value. It returns a conflict instead if a read returned a
// value that was not written before the read ended.
func clusterByValue(ops []registerOp) ([]*valueCluster, *conflict) {
	writes := 0
	for i := range ops {
		if ops[i].write {
			writes++
		}
	}

	clusters := make([]valueCluster, writes) // one allocation for all
	byValue := make(map[string]*valueCluster, writes+1)
	byValue[""] = &valueCluster{f: initialWriteTime, s: initialWriteTime}
	order := append(make([]*valueCluster, 0, writes+1), byValue[""])
	for i := range ops {
		if o := &ops[i]; o.write {
			c := &clusters[len(order)-1]
			*c = valueCluster{value: o.value, write: o, first: o, last: o, f: o.ret, s: o.call}
			byValue[o.value] = c
			order = append(order, c)
		}
	}

	for i := range ops {
		o := &ops[i]
		if o.write {
			continue
		}
		c := byValue[o.value]
		if c == nil {
			return nil, &conflict{read: o}
		}
		if c.write != nil && o.ret < c.write.call {
			return nil, &conflict{read: o, a: c}
		}
		if o.ret < c.f {
			c.f, c.first = o.ret, o
		}
		if o.call > c.s || c.last == nil {
			c.s, c.last = o.call, o
		}
	}

	// The initial value and indeterminate writes impose no constraint unless they were read.
	return slices.DeleteFunc(order, func(c *valueCluster) bool {
		return c.last == nil || c.f == timeline.Forever
	}), nil
}

// lineIndices returns the history indexes of the operations in the conflict.
func (c *conflict) lineIndices() []int {
	var out []int
	for _, o := range c.operations() {
		if out = append(out, o.inv); o.done != index.None {
			out = append(out, o.done)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (c *conflict) operations() []*registerOp {
	var out []*registerOp
	if c.read != nil {
		out = append(out, c.read)
	}

	for _, cl := range []*valueCluster{c.a, c.b} {
		if cl == nil {
			continue
		}
		for _, o := range []*registerOp{cl.write, cl.first, cl.last} {
			if o != nil && !slices.Contains(out, o) {
				out = append(out, o)
			}
		}
	}
	return out
}

func (c *conflict) anomaly(key string) harness.Anomaly {
	a := harness.Anomaly{Kind: NotLinearizable, Key: key, Ops: c.lineIndices()}
	switch {
	case c.read != nil && c.a == nil:
		a.Element = c.read.value
		a.Story = []string{fmt.Sprintf("%s showed %s, which was not written, or only by a put that definitely failed.",
			story.Capital(c.read.describe()), story.Value(c.read.value))}
	case c.read != nil:
		a.Element = c.read.value
		a.Story = []string{fmt.Sprintf(
			"%s showed %s and ended at %s, before %s began at %s.",
			story.Capital(
				c.read.describe(),
			),
			story.Value(c.read.value),
			story.Time(c.read.ret),
			c.a.write.describe(),
			story.Time(c.a.write.call),
		)}
	default:
		a.Element = c.b.value
		a.Story = []string{
			fmt.Sprintf("No order of the operations%s explains %s and %s.", onKeyClause(key), c.a.name(), c.b.name()),
			c.a.explainOrder(c.b), c.b.explainOrder(c.a),
		}
	}
	return a
}

func (c *valueCluster) name() string {
	if c.write == nil {
		return "the initial value"
	}
	return story.Value(c.value)
}

// explainOrder explains why the register must have held c's value before d's.
func (c *valueCluster) explainOrder(d *valueCluster) string {
	why := "The initial value was there from the beginning"
	if c.first != nil && c.f > initialWriteTime {
		why = fmt.Sprintf("%s ended at %s", story.Capital(c.first.describe()), story.Time(c.f))
	}
	return fmt.Sprintf("%s, before %s began at %s, so %s comes before %s.",
		why, d.last.describe(), story.Time(d.s), c.name(), d.name())
}

// describe formats an operation with its value.
func (o *registerOp) describe() string {
	if o.write {
		line := cmp.Or(o.invocation, &harness.Op{F: harness.Put, Value: o.value})
		return fmt.Sprintf("%s (op %d)", story.Title(*line), o.inv)
	}
	value := "nothing"
	if o.value != "" {
		value = story.Value(o.value)
	}
	return fmt.Sprintf("get -> %s (op %d)", value, o.inv)
}

// onKeyClause returns " on key K", or "" for the unnamed key of an imported history.
func onKeyClause(key string) string { return story.With(" on key ", key) }
