package kv

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/generator"
	"cartwheel/workloads"
)

const (
	// episodeKeys is enough for several keys with each set of owners to meet each mix of requests.
	episodeKeys = 256
	// So few visits keep a key's history short, and mostly leave its damage unrepaired.
	visitsPerKeyMin, visitsPerKeyMax = 2, 5

	episodeKeyStem   = "e"
	episodeScanOneIn = 40
)

// A visitKind is what a client does to a key: one request, or a read and a write that depends on it.
type visitKind int

const (
	readOnly visitKind = iota
	blindPut
	putWithOldContext // that of the key's last read, which may have gone to another node
	readAndPut
	readAndDelete
)

// The kinds of visit from which a round draws, each as often as it is listed.
var (
	firstVisitKinds = []visitKind{blindPut, blindPut, readAndPut}
	usualVisitKinds = []visitKind{
		readOnly, blindPut, blindPut, putWithOldContext, readAndPut, readAndPut, readAndDelete, readAndDelete,
	}
	readingVisitKinds = []visitKind{readOnly, readOnly, readOnly, readOnly, readOnly, readAndPut, readAndDelete}
)

// A visit is planned before the load.
type visit struct {
	key, round int
	node       int // its index in [harness.Setup.Nodes]
	kind       visitKind
}

// RoundsGenerator returns a [harness.Workload.RoundsGenerator] of puts and gets. It also has deletes
// and scans, if the terms list these functions.
func RoundsGenerator(t harness.Terms) func(harness.Setup) harness.Generator {
	return VariedRoundsGenerator(t, func(*rand.Rand) KeyOptions { return KeyOptions{} })
}

// KeyOptions are those of all requests for one key.
type KeyOptions struct {
	Prefix    string           // of its name
	Request   *harness.Request // nil: the options of the run
	InSession bool             // each get must show at least what the last one has
}

// VariedRoundsGenerator is [RoundsGenerator] with options that are drawn for each key.
func VariedRoundsGenerator(t harness.Terms, draw func(*rand.Rand) KeyOptions) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator {
		g := roundsGenerator{
			terms: t, nodes: len(s.Nodes), planned: planVisits(s),
			keys: make([]visitedKey, episodeKeys), underway: map[int]visitProgress{},
		}
		r := rand.New(rand.NewPCG(s.Seed, 1))
		for range episodeKeys {
			g.options = append(g.options, draw(r))
		}

		if t.Has(harness.Scan) {
			return generator.Stagger(s.Rate, s.Seed, newScanGenerator(g, episodeKeyStem, episodeScanOneIn))
		}
		return generator.Stagger(s.Rate, s.Seed, g)
	}
}

// roundsGeneratorWith is [RoundsGenerator] for a workload whose checkers know only some functions.
func roundsGeneratorWith(t harness.Terms, functions ...string) func(harness.Setup) harness.Generator {
	t.Can = functions
	return RoundsGenerator(t)
}

// planVisits returns the visits of all keys, in the order of their rounds.
func planVisits(s harness.Setup) (all []visit) {
	r := rand.New(rand.NewPCG(s.Seed, 0))
	var lots []int // each round as often as its share says
	for i, round := range s.Rounds {
		lots = append(lots, slices.Repeat([]int{i}, round.Share)...)
	}

	for key := range episodeKeys {
		rounds := make([]int, visitsPerKeyMin+r.IntN(visitsPerKeyMax-visitsPerKeyMin+1))
		for i := range rounds {
			rounds[i] = lots[r.IntN(len(lots))]
		}
		slices.Sort(rounds)

		node := r.IntN(len(s.Nodes))
		for i, round := range rounds {
			kinds := usualVisitKinds
			if i == 0 {
				kinds = firstVisitKinds
			} else if s.Rounds[round].MostlyReads {
				kinds = readingVisitKinds
			}

			// Some bugs need the same coordinator twice, and others need two.
			if kind := kinds[r.IntN(len(kinds))]; kind == readOnly {
				all = append(all, visit{key, round, r.IntN(len(s.Nodes)), kind})
			} else if all = append(all, visit{key, round, node, kind}); r.IntN(2) == 0 {
				node = r.IntN(len(s.Nodes))
			}
		}
	}

	slices.SortStableFunc(all, func(a, b visit) int { return a.round - b.round })
	return all
}

// A roundsGenerator makes the planned visits, one at a time for each key. It drops those for which
// their round has had no time. It is immutable: shared data is copied before it changes.
type roundsGenerator struct {
	terms    harness.Terms
	nodes    int
	planned  []visit // that have not begun
	keys     []visitedKey
	options  []KeyOptions          // by key
	underway map[int]visitProgress // by thread
	values   int                   // written so far

	extraVisits int // so far, in prolonged rounds
}

// A visitedKey is what the clients know of a key.
type visitedKey struct {
	token     []byte // of its last read
	lastValue string // of its last write, whatever the outcome; empty for a delete
	writes    int
	hadDelete bool
	isClosed  bool // it must not be written again
}

type visitProgress struct {
	visit
	nextWrite string // the function that is due after the read, or ""
}

func (g roundsGenerator) keyCount() int { return episodeKeys - 1 }

func (g roundsGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	for len(g.planned) > 0 && g.planned[0].round < c.Round {
		g.planned = g.planned[1:]
	}

	if c.IsProlonged && (len(g.planned) == 0 || g.planned[0].round > c.Round) {
		g = g.withExtraVisits(c.Round)
	}

	for _, process := range c.Free {
		if v := g.underway[c.Thread(process)]; v.nextWrite != "" && v.round == c.Round {
			return g.beginRequest(c, process, v.visit, v.nextWrite)
		}
	}

	busyKeys, state := map[int]bool{}, harness.Done
	for _, v := range g.underway {
		if v.round == c.Round {
			busyKeys[v.key], state = true, harness.Pending
		}
	}

	for i, v := range g.planned {
		if v.round > c.Round {
			break
		}
		process, isFree := g.freeProcessAt(c, v.node)
		if !isFree || busyKeys[v.key] {
			busyKeys[v.key], state = true, harness.Pending
			continue
		}

		g.planned = slices.Delete(slices.Clone(g.planned), i, i+1)
		if (v.kind == blindPut || v.kind == putWithOldContext) && !g.keys[v.key].isClosed {
			return g.beginRequest(c, process, v, harness.Put)
		}
		return g.beginRequest(c, process, v, harness.Get)
	}
	return harness.Draw{State: state}, g
}

// withExtraVisits adds a read and a write through each node to a round that has no visits left.
func (g roundsGenerator) withExtraVisits(round int) roundsGenerator {
	var extra []visit
	for node := range g.nodes {
		for _, kind := range []visitKind{readOnly, blindPut} {
			extra = append(extra, visit{g.extraVisits % episodeKeys, round, node, kind})
			g.extraVisits++
		}
	}

	g.planned = append(extra, g.planned...)
	return g
}

// freeProcessAt returns a free client of a node. If the round does not use that node, the next one
// takes its place.
func (g roundsGenerator) freeProcessAt(c harness.GenContext, node int) (process int, ok bool) {
	for !slices.ContainsFunc(c.Only, func(thread int) bool { return thread%g.nodes == node }) {
		node = (node + 1) % g.nodes
	}

	i := slices.IndexFunc(c.Free, func(process int) bool { return c.Thread(process)%g.nodes == node })
	return c.Free[max(i, 0)], i >= 0
}

func (g roundsGenerator) beginRequest(
	c harness.GenContext, process int, v visit, function string,
) (harness.Draw, harness.Generator) {
	o := g.options[v.key]
	op := harness.Op{
		Process: process, F: function, Key: o.Prefix + listableKeyName(episodeKeyStem, v.key), Request: o.Request,
	}
	if function == harness.Put {
		g.values++
		op.Value = "v" + strconv.Itoa(g.values)
	}
	if function == harness.Get && o.InSession || function != harness.Get && v.kind != blindPut {
		op.Context = g.keys[v.key].token
	}

	g.underway = workloads.WithMapEntry(g.underway, c.Thread(process), visitProgress{visit: v})
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

func (g roundsGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 {
		return g
	}

	thread := c.Thread(op.Process)
	v := g.underway[thread]
	g.keys, g.underway = slices.Clone(g.keys), maps.Clone(g.underway)
	key := &g.keys[v.key]

	switch {
	case op.Kind == harness.Invoke:
		if op.F != harness.Get {
			key.lastValue, key.writes, key.hadDelete = op.Value, key.writes+1, key.hadDelete || op.F == harness.Delete
			key.isClosed = op.F == harness.Delete && g.deletesUnseenSiblings()
		}
		return g
	case op.Kind != harness.OK:
	case op.F == harness.Delete:
		key.isClosed = false
	case op.F == harness.Get:
		key.token, v.nextWrite = op.Token, g.writeAfter(op, v.kind, *key)
	}

	if g.underway[thread] = v; v.nextWrite == "" {
		delete(g.underway, thread)
	}
	return g
}

// deletesUnseenSiblings reports whether a delete may rightly remove values that its client has not
// read, which the checkers of siblings would report as lost. Such a delete must follow the only write
// of its key, and no write may follow it until it is acknowledged.
func (g roundsGenerator) deletesUnseenSiblings() bool {
	return g.terms.BlindDeletes && g.terms.Model.Base() == harness.SiblingsKept
}

// writeAfter returns the function that follows the read of a visit, or "".
func (g roundsGenerator) writeAfter(read harness.Op, kind visitKind, key visitedKey) string {
	switch {
	case kind == readOnly || key.isClosed:
		return ""
	case kind == readAndDelete && g.mayDeleteAfter(read, key):
		return harness.Delete
	}
	return harness.Put
}

// mayDeleteAfter has the rules of the workload "delete", see [keyLifecycle.mayWriteAfter] and
// [newDeleteGenerator]. But a delete with a context may be concurrent with a put.
func (g roundsGenerator) mayDeleteAfter(read harness.Op, key visitedKey) bool {
	live := index.Live(read.Siblings)
	showsLastWrite := slices.ContainsFunc(live, func(s harness.Sibling) bool { return s.Value == key.lastValue })

	switch {
	case !g.terms.Has(harness.Delete):
		return false
	case g.deletesUnseenSiblings():
		return showsLastWrite && key.writes == 1
	case g.terms.Model.Base() == harness.SiblingsKept:
		return len(live) > 0 && !key.hadDelete
	}
	return showsLastWrite
}
