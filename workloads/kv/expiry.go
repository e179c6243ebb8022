package kv

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/isolation"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/generator"
	"cartwheel/workloads"
)

var ttlWorkload = workloads.Definition{
	Name:     "ttl",
	DataName: "values that expire",
	Doc:      "values have a TTL; none may vanish early, outlive it, or uncover an older value",
	For:      ttlParts,
}

const (
	opsBetweenNewTTLKeys = 12 // operations between two new keys; most of them are reads
	ttlScanOneIn         = 30 // so that about a fifth of the operations are scans

	// deleteSentinelTTL stands for a delete among the TTLs of a key's writes.
	deleteSentinelTTL time.Duration = -1
)

func ttlParts(t harness.Terms) (p workloads.Parts, err error) {
	if slices.Contains(isolation.Models(), t.Model) {
		return p, fmt.Errorf("needs a consistency model of single keys, not %s", t.Model)
	}
	if err := workloads.RequireFunctions(t, []string{harness.Get, harness.Put, harness.PutTTL}); err != nil {
		return p, err
	}

	expiry, g := property.ExpiryOf(t), newTTLGenerator(t)
	p.Invariant = "the expiry of values"
	p.UnconvergedKeys, p.UnconvergedPerKey = expiry.UnconvergedKeys, true
	p.KeyIdleTime = 2 * g.shortestTTL

	p.Checkers = []harness.Checker{
		expiry.Checker(),
		property.WithProperties(property.PhantomsChecker(property.Register, t.MayApplyTwice), property.NoPhantoms),
	}
	if t.Model == harness.SessionOrder || t.Model == harness.Linearizable {
		g.readsBack = true
		p.Checkers = append(p.Checkers,
			property.WithProperties(expiry.SessionsChecker(), property.ReadYourWrites, property.MonotonicReads))
	}

	var operations harness.Generator = g
	// The scan workload reports a claim about listings that cannot be checked.
	if listings, err := property.ExpiringListingsChecker(t); err == nil && t.Has(harness.Scan) {
		operations = newScanGenerator(g, "t", ttlScanOneIn)
		p.Checkers = append(p.Checkers, listings)
	}

	p.Generator = func(s harness.Setup) harness.Generator {
		return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, operations)
	}
	p.Adjustable = []string{harness.AdjustValueSize}
	p.CrashReads = t.Has(harness.GetLocal)
	return p, nil
}

// A ttlGenerator generates the ttl workload. It writes each key up to three times, and reads it at
// random times through random nodes. It is immutable: slices are copied before they change.
type ttlGenerator struct {
	plans       [][]time.Duration // the TTLs of a key's writes, 0 for none; assigned in rotation
	shortestTTL time.Duration
	readWindow  time.Duration // most reads are of keys that are younger
	// readsBack makes clients read what they have just written, which tests sessions.
	readsBack bool

	writeToReadBack harness.Op // the write to read back, if it has a key
	rewrites        []plannedRewrite
	ops, keys       int
}

func newTTLGenerator(t harness.Terms) ttlGenerator {
	brief := property.ShortestTestableTTL(t.TTLGranularity)
	longer := 2 * brief

	// A lasting value outlives most runs, but not if the store takes seconds for milliseconds.
	lasting := max(time.Hour, 10*brief)
	plans := [][]time.Duration{
		{brief},
		{brief, deleteSentinelTTL, 0},
		{lasting},
		{0, brief},
		{brief, 0},
		{longer},
		{longer, deleteSentinelTTL, lasting},
		{brief, lasting},
		{lasting, longer},
		{longer, 0},
		{lasting, deleteSentinelTTL},
	}
	if !t.Has(harness.Delete) {
		plans = slices.DeleteFunc(plans, func(p []time.Duration) bool {
			return slices.Contains(p, deleteSentinelTTL)
		})
	}
	return ttlGenerator{plans: plans, shortestTTL: brief, readWindow: longer + brief}
}

// A plannedRewrite is a later write of a key. It follows a read, whose context it carries.
type plannedRewrite struct {
	key, step   int // numbers of the key, and of the write in the key's plan
	due         time.Duration
	asked, read bool
	context     []byte
}

func (g ttlGenerator) keyCount() int { return g.keys }

func (g ttlGenerator) ttlPlan(key int) []time.Duration { return g.plans[key%len(g.plans)] }

func expiringKey(n int) string { return listableKeyName("t", n) }

func (g ttlGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	op := harness.Op{F: harness.Get, Process: g.writeToReadBack.Process, Key: g.writeToReadBack.Key}
	g.writeToReadBack = harness.Op{}
	if op.Key != "" && slices.Contains(c.Free, op.Process) {
		return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
	}

	g.rewrites = slices.DeleteFunc(slices.Clone(g.rewrites), func(r plannedRewrite) bool {
		return r.due+g.readWindow < c.Time
	})
	i := slices.IndexFunc(g.rewrites, func(r plannedRewrite) bool {
		return r.read || !r.asked && r.due <= c.Time
	})
	switch {
	case g.ops%opsBetweenNewTTLKeys == 0:
		op = g.nextWrite(c, plannedRewrite{key: g.keys})
		g.keys++
	case i < 0:
		young := float64(g.keys) * g.readWindow.Seconds() / max(g.readWindow, c.Time).Seconds()
		op.Key = expiringKey(drawMostlyRecentIndex(c, g.keys, int(young)+1))
	case g.rewrites[i].read:
		op = g.nextWrite(c, g.rewrites[i])
		g.rewrites = slices.Delete(g.rewrites, i, i+1)
	default:
		op.Key = expiringKey(g.rewrites[i].key)
		g.rewrites[i].asked = true
	}

	g.ops++
	op.Process = c.Free[c.Rand.IntN(len(c.Free))]
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

// nextWrite returns a write of a key, and plans the next. That may come around the time at which
// the value expires, or on the other side of a fault's start. A delete and the put after it come
// sooner, so that both precede the time at which the deleted value would have expired.
func (g *ttlGenerator) nextWrite(c harness.GenContext, r plannedRewrite) harness.Op {
	plan := g.ttlPlan(r.key)
	if r.step+1 < len(plan) {
		within := g.readWindow / 2
		if slices.Contains(plan, deleteSentinelTTL) {
			within = g.shortestTTL / 2
		}
		due := c.Time + time.Duration(c.Rand.Int64N(int64(within)))
		g.rewrites = append(g.rewrites, plannedRewrite{key: r.key, step: r.step + 1, due: due})
	}

	op := harness.Op{F: harness.Delete, Key: expiringKey(r.key), Context: r.context}
	if plan[r.step] != deleteSentinelTTL {
		op.F = harness.Put
		op.Value = fmt.Sprintf("%c%d", 'v'+r.step, r.key)
		op.TTL = plan[r.step]
	}
	return op
}

func (g ttlGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 || op.Kind != harness.OK {
		return g
	}
	if op.F != harness.Get {
		if g.readsBack {
			g.writeToReadBack = op
		}
		return g
	}

	i := slices.IndexFunc(g.rewrites, func(r plannedRewrite) bool {
		return r.asked && expiringKey(r.key) == op.Key
	})
	if i < 0 {
		return g
	}

	// Unless its context covers the first value, a delete or a put that expires leaves that value
	// as its sibling.
	r := g.rewrites[i]
	if r.step > 1 || g.ttlPlan(r.key)[r.step] == 0 || len(index.Live(op.Siblings)) > 0 {
		r.read = true
		r.context = op.Token
		g.rewrites = slices.Clone(g.rewrites)
		g.rewrites[i] = r
	}
	return g
}
