package kv

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/generator"
	"cartwheel/internal/checker/isolation"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/workload"
)

var ttlWorkload = workload.Definition{
	Name: "ttl", Things: "values that expire",
	Doc: "values have a TTL; none may vanish early, outlive it, or uncover an older value",
	For: ttlParts,
}

// opsPerKey is how many operations pass between two new keys. Most of them are reads.
const opsPerKey = 12

func ttlParts(t harness.Terms) (p workload.Parts, err error) {
	if slices.Contains(isolation.Models(), t.Promise) {
		return p, fmt.Errorf("needs a consistency model of single keys, not %s", t.Promise)
	}
	if err := workload.Needs(t, []string{harness.Get, harness.Put, harness.PutTTL}); err != nil {
		return p, err
	}
	expiry := property.Expiry{Model: t.Promise, Granularity: cmp.Or(t.TTLGranularity, time.Second)}
	brief := max(3*expiry.Granularity, 3*time.Second).Round(time.Second)
	// A lasting value outlives most runs, but not if the store takes seconds for milliseconds.
	longer, lasting := 2*brief, max(time.Hour, 10*brief)
	g := expirer{watch: longer + brief, plans: [][]time.Duration{
		{brief},
		{lasting},
		{0, brief},
		{brief, 0},
		{longer},
		{brief, lasting},
		{lasting, longer},
		{longer, 0},
	}}
	p.Generator = func(s harness.Setup) harness.Generator {
		return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, g)
	}
	p.Invariant, p.Unsettled, p.Rest = "the expiry of values", expiry.Unsettled, longer
	p.Checkers = []harness.Checker{
		expiry.Checker(), property.Phantoms(property.Register, t.Doubles),
	}
	p.Adjustable = []string{harness.AdjustValueSize}
	p.CrashReads = t.Has(harness.GetLocal)
	return p, nil
}

// An expirer generates the ttl workload. It puts each key once or twice, and reads it at random
// times through random nodes. It is immutable: slices are copied before they change.
type expirer struct {
	plans     [][]time.Duration // the TTLs of a key's puts, 0 for none; assigned in rotation
	watch     time.Duration     // most reads are of keys that are younger
	rewrites  []rewrite
	ops, keys int
}

// A rewrite is the second put of a key. It follows a read, whose context it carries.
type rewrite struct {
	put         harness.Op
	due         time.Duration
	asked, read bool
}

func (g expirer) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	g.rewrites = slices.DeleteFunc(slices.Clone(g.rewrites), func(r rewrite) bool {
		return r.due+g.watch < c.Time
	})
	i := slices.IndexFunc(g.rewrites, func(r rewrite) bool {
		return r.read || !r.asked && r.due <= c.Time
	})
	op := harness.Op{F: harness.Get}
	switch {
	case g.ops%opsPerKey == 0:
		op = g.newKey(c)
	case i < 0:
		young := float64(g.keys) * g.watch.Seconds() / max(g.watch, c.Time).Seconds()
		op.Key = "t" + strconv.Itoa(recent(c, g.keys, int(young)+1))
	case g.rewrites[i].read:
		op = g.rewrites[i].put
		g.rewrites = slices.Delete(g.rewrites, i, i+1)
	default:
		op.Key, g.rewrites[i].asked = g.rewrites[i].put.Key, true
	}
	g.ops++
	op.Process = c.Free[c.Rand.IntN(len(c.Free))]
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

// newKey returns the first put of a key, and plans the second. That may come around the time at
// which the first expires, or on the other side of a fault's start.
func (g *expirer) newKey(c harness.GenContext) harness.Op {
	n, plan := strconv.Itoa(g.keys), g.plans[g.keys%len(g.plans)]
	g.keys++
	if len(plan) > 1 {
		g.rewrites = append(g.rewrites, rewrite{
			put: harness.Op{F: harness.Put, Key: "t" + n, Value: "w" + n, TTL: plan[1]},
			due: c.Time + time.Duration(c.Rand.Int64N(int64(g.watch/2))),
		})
	}
	return harness.Op{F: harness.Put, Key: "t" + n, Value: "v" + n, TTL: plan[0]}
}

func (g expirer) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 || op.F != harness.Get || op.Kind != harness.OK {
		return g
	}
	i := slices.IndexFunc(g.rewrites, func(r rewrite) bool {
		return r.asked && r.put.Key == op.Key
	})
	// Unless its context covers the first value, a put that expires leaves that as its sibling.
	if i >= 0 && (g.rewrites[i].put.TTL == 0 || len(index.Live(op.Siblings)) > 0) {
		g.rewrites = slices.Clone(g.rewrites)
		g.rewrites[i].read, g.rewrites[i].put.Context = true, op.Token
	}
	return g
}
