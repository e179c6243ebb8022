package kv

import (
	"cmp"
	"fmt"
	"maps"

	"cartwheel/harness"
	"cartwheel/harness/generator"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/workload"
)

var scanWorkload = workload.Definition{
	Name: "scan", Things: deleteWorkload.Things,
	Doc: "keys are written and deleted, and meanwhile listed by prefix, page by page",
	For: scanParts,
}

const (
	keysPerPrefix  = 32
	recentPrefixes = 3 // most listings are of these, whose keys still change
	listOneIn      = 5 // so that about half of the operations are scans
)

func scanParts(t harness.Terms) (p workload.Parts, err error) {
	if err := workload.Needs(t, []string{harness.Scan}); err != nil {
		return p, err
	}
	if p, err = deleteParts(t); err != nil {
		return p, err
	}
	listings, err := property.Listings(t)
	p.Checkers = append(p.Checkers, listings)
	p.Generator = func(s harness.Setup) harness.Generator {
		// New keys fall between older ones, and some are prefixes of others.
		writes := newDeleter(t, s, func(n int) string {
			return fmt.Sprintf("p%d-%d", n/keysPerPrefix, n*7%keysPerPrefix)
		})
		return generator.Stagger(cmp.Or(s.Rate, 2*keysRate), s.Seed,
			lister{writes, map[int]property.Pager{}})
	}
	return p, err
}

// A lister adds listings to the operations of a deleter. It is immutable.
type lister struct {
	writes deleter
	pagers map[int]property.Pager // the listings in progress, by thread
}

func (g lister) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	process := c.Free[c.Rand.IntN(len(c.Free))]
	pager, listing := g.pagers[c.Thread(process)]
	if !listing && c.Rand.IntN(listOneIn) > 0 {
		draw, writes := g.writes.Next(c)
		return draw, lister{writes.(deleter), g.pagers}
	}
	if !listing {
		pager.Page = harness.Page{
			Prefix: fmt.Sprintf("p%d-", recent(c, g.writes.keys/keysPerPrefix+1, recentPrefixes)),
			Limit:  property.PageLimits[c.Rand.IntN(len(property.PageLimits))],
		}
		if c.Rand.IntN(10) == 0 {
			pager.Page.Prefix += "1" // a prefix that is a key itself
		}
		g.pagers = maps.Clone(g.pagers)
		g.pagers[c.Thread(process)] = pager
	}
	op := harness.Op{Process: process, F: harness.Scan, Page: &pager.Page}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

// recent draws a number below n, and mostly one of the last few.
func recent(c harness.GenContext, n, few int) int {
	if c.Rand.IntN(5) == 0 {
		few = n
	}
	return n - 1 - c.Rand.IntN(min(n, few))
}

func (g lister) Update(c harness.GenContext, op harness.Op) harness.Generator {
	switch {
	case op.Page == nil:
		g.writes = g.writes.Update(c, op).(deleter)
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
