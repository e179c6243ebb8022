package kv

import (
	"cmp"
	"maps"
	"strconv"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/generator"
	"cartwheel/workloads"
)

var scanWorkload = workloads.Definition{
	Name:     "scan",
	DataName: deleteWorkload.DataName,
	Doc:      "keys are written and deleted, and meanwhile listed by prefix, page by page",
	For:      scanParts,
}

const (
	keysPerPrefix  = 32
	recentPrefixes = 3 // most listings are of these, whose keys still change
	scanOneIn      = 5 // so that about half of the operations are scans
)

func scanParts(t harness.Terms) (p workloads.Parts, err error) {
	if err := workloads.RequireFunctions(t, []string{harness.Scan}); err != nil {
		return p, err
	}
	if p, err = deleteParts(t); err != nil {
		return p, err
	}
	listings, err := property.ListingsChecker(t)
	p.Checkers = append(p.Checkers, listings)
	p.RoundsGenerator = roundsGeneratorWith(t, harness.Delete, harness.Scan)
	p.Generator = func(s harness.Setup) harness.Generator {
		writes := newDeleteGenerator(t, s, func(n int) string { return listableKeyName("p", n) })
		return generator.Stagger(cmp.Or(s.Rate, 2*keyPerWriteRate), s.Seed, newScanGenerator(writes, "p", scanOneIn))
	}
	return p, err
}

// listableKeyName names the keys of a workload that lists them, from 0. New keys fall between older
// ones, and some are prefixes of others.
func listableKeyName(stem string, n int) string {
	return listableKeyPrefix(stem, n/keysPerPrefix) + strconv.Itoa(n*7%keysPerPrefix)
}

func listableKeyPrefix(stem string, n int) string { return stem + strconv.Itoa(n) + "-" }

// A listableKeyGenerator is a generator whose keys are named by [listableKeyName].
type listableKeyGenerator interface {
	harness.Generator
	keyCount() int
}

// A scanGenerator adds listings to the operations of another generator. It is immutable.
type scanGenerator struct {
	writes listableKeyGenerator
	stem   string                 // of the keys
	oneIn  int                    // a listing begins in place of one in so many operations
	pagers map[int]property.Pager // the listings in progress, by thread
}

func newScanGenerator(writes listableKeyGenerator, stem string, oneIn int) scanGenerator {
	return scanGenerator{writes, stem, oneIn, map[int]property.Pager{}}
}

func (g scanGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	process := c.Free[c.Rand.IntN(len(c.Free))]
	pager, listing := g.pagers[c.Thread(process)]

	// Long listings must leave threads for the writes.
	crowded := 2*len(g.pagers) >= len(c.All)
	if !listing && (crowded || c.Rand.IntN(g.oneIn) > 0) {
		draw, writes := g.writes.Next(c)
		g.writes = writes.(listableKeyGenerator)
		return draw, g
	}

	if !listing {
		prefixes := g.writes.keyCount()/keysPerPrefix + 1
		pager.Page = harness.Page{
			Prefix: listableKeyPrefix(g.stem, drawMostlyRecentIndex(c, prefixes, recentPrefixes)),
			Limit:  property.PageLimits[c.Rand.IntN(len(property.PageLimits))],
		}
		if c.Rand.IntN(5) == 0 { // a prefix that is a key itself
			pager.Page.Prefix += strconv.Itoa(1 + c.Rand.IntN(2))
		}
		g.pagers = workloads.WithMapEntry(g.pagers, c.Thread(process), pager)
	}

	op := harness.Op{Process: process, F: harness.Scan, Page: &pager.Page}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

// drawMostlyRecentIndex draws a number below n, and mostly one of the last few.
func drawMostlyRecentIndex(c harness.GenContext, n, few int) int {
	if c.Rand.IntN(5) == 0 {
		few = n
	}
	return n - 1 - c.Rand.IntN(min(n, few))
}

func (g scanGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	switch {
	case op.Page == nil:
		g.writes = g.writes.Update(c, op).(listableKeyGenerator)
	case op.Process >= 0 && op.Kind != harness.Invoke:
		thread := c.Thread(op.Process)
		pager := g.pagers[thread]
		g.pagers = maps.Clone(g.pagers)
		delete(g.pagers, thread)
		if pager.Advance(op) {
			g.pagers[thread] = pager
		}
	}
	return g
}
