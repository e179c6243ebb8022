package kv

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/generator"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/workload"
)

var deleteWorkload = workload.Definition{
	Name: "delete", Things: "registers with deletes",
	Doc: "keys are deleted, left alone past the tombstone lifetime, and written again",
	For: deleteParts,
}

func deleteParts(t harness.Terms) (p workload.Parts, err error) {
	if err := workload.Needs(t, []string{harness.Get, harness.Put, harness.Delete}); err != nil {
		return p, err
	}
	switch t.Promise.Base() {
	case harness.SiblingsKept:
		p, err = withSiblings(t, harness.Workload{})
	case harness.Linearizable:
		p.Checks = []property.Check{property.Verifies(
			property.LinearizableDeletes(t.Pace.Tombstones), property.Linearizability)}
		p.CrashReads = t.Has(harness.GetLocal)
	default:
		p, err = withoutSiblings(t, register, property.Register, harness.Delete)
	}
	if err != nil {
		return p, err
	}
	p.Generator, p.Events = deletions(t), property.DeleteEvents()
	p.Adjustable = []string{harness.AdjustValueSize}
	if t.Pace.Tombstones > 0 {
		p.Rest = t.Pace.Tombstones + restSpread
	}
	// A linearizable store may have stale replicas, as long as no read shows them.
	if slices.Contains(t.Can, harness.GetLocal) && t.Promise != harness.Linearizable {
		p.LocalReads = true
		p.Checks = append(p.Checks,
			property.Verifies(property.LocalCopies(t), property.Convergence))
		unsettled := p.Unsettled
		p.Unsettled = func(ctx context.Context, h []harness.Op) []string {
			return append(unsettled(ctx, h), property.UnsettledCopies(t, h)...)
		}
	}
	return p, nil
}

// A pause is the time between two writes of a key.
type pause int

const (
	none  pause = iota // the writes race with replication
	short              // about as long as a fault, so that one of the writes may fall into it
	long               // longer than the tombstone lifetime
)

// lifecycles are the plans that are assigned to new keys in rotation. A key is put, deleted, put
// again and so on, with these pauses in between. Only its last write is visible at the end, so
// about half of the plans end with a delete. The first quickLifecycles plans never wait.
var lifecycles = [][]pause{
	{none, none},
	{none},
	{},
	{short},
	{short, long},
	{none, long},
	{short},
	{short, short},
	{short, none},
	{none, short, short},
}

const (
	quickLifecycles = 3
	// longest short pause, not counting the time to detect a fault
	shortMax        = 8 * time.Second
	restSpread      = 5 * time.Second // a long pause exceeds the lifetime by up to this much
	lifetimeDefault = 5 * time.Second // assumed if the tombstone lifetime is not known
	waitingMax      = 500             // waiting keys; beyond that, new keys get quick lifecycles
	attemptsMax     = 8               // attempts at a write, or at a probe
	retryAfter      = 250 * time.Millisecond
)

// A deleter generates the delete workload. A thread visits one key at a time: it reads the key,
// writes it and reads it again. No other thread writes the key meanwhile, so its writes have a
// clear order. A deleter is immutable: slices are copied before they change.
type deleter struct {
	name         func(n int) string // of the keys, from 0
	plans        [][]pause
	pace         harness.Pace
	load         time.Duration // planned duration of the load; 0 if unknown
	waiting      []lifecycle   // sorted by due time
	visits       []visit       // by thread
	keys, values int           // how many were generated so far
}

// A lifecycle is the progress of one key through its plan.
type lifecycle struct {
	key      string
	plan     []pause
	writes   int    // acknowledged or indeterminate writes so far
	attempts int    // failed attempts at the next write
	value    string // the last write's value, if it was an acknowledged put
	due      time.Duration
}

func (l lifecycle) deletesNext() bool { return l.writes%2 == 1 }

type visit struct {
	lifecycle
	step   step
	token  []byte // the context that the first read returned
	probes int
}

type step int

const (
	idle step = iota
	// After a failure the thread rereads its key until its node answers. Otherwise a node that
	// fails fast would use up the attempts of all keys, and create many that are never written.
	probe
	readBefore
	write
	readAfter
)

func deletions(t harness.Terms) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator {
		return generator.Stagger(cmp.Or(s.Rate, keysRate), s.Seed,
			newDeleter(t, s, func(n int) string { return "d" + strconv.Itoa(n+1) }))
	}
}

func newDeleter(t harness.Terms, s harness.Setup, name func(int) string) deleter {
	plans := lifecycles
	// With siblings a key has at most one delete, because tombstones may lack IDs.
	if t.Promise.Base() == harness.SiblingsKept {
		plans = slices.DeleteFunc(slices.Clone(plans), func(p []pause) bool { return len(p) > 2 })
	}
	return deleter{name: name, plans: plans, pace: t.Pace, load: s.Time}
}

func (g deleter) keyCount() int { return g.keys }

// ready returns a copy of the deleter with a visit for each thread. The caller may modify the
// visits.
func (g deleter) ready(c harness.GenContext) deleter {
	visits := make([]visit, len(c.All))
	copy(visits, g.visits)
	g.visits = visits
	return g
}

func (g deleter) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	g = g.ready(c)
	at := slices.IndexFunc(c.Free, func(p int) bool { return g.visits[c.Thread(p)].step > probe })
	if at < 0 {
		at = c.Rand.IntN(len(c.Free))
	}
	v := &g.visits[c.Thread(c.Free[at])]
	switch {
	case v.step != idle:
	case len(g.waiting) > 0 && g.waiting[0].due <= c.Time:
		*v, g.waiting = visit{lifecycle: g.waiting[0], step: readBefore}, g.waiting[1:]
	default:
		plans := g.plans
		if len(g.waiting) >= waitingMax {
			plans = plans[:quickLifecycles]
		}
		*v = visit{step: write, lifecycle: lifecycle{
			key: g.name(g.keys), plan: plans[g.keys%len(plans)],
		}}
		g.keys++
	}
	op := harness.Op{Process: c.Free[at], Key: v.key, F: harness.Get}
	switch {
	case v.step != write:
	case v.deletesNext():
		op.F, op.Context = harness.Delete, v.token
	default:
		g.values++
		op.F, op.Value, op.Context = harness.Put, "v"+strconv.Itoa(g.values), v.token
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

func (g deleter) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 || op.Kind == harness.Invoke {
		return g
	}
	g = g.ready(c)
	v := &g.visits[c.Thread(op.Process)]
	failed, step := op.Kind != harness.OK, v.step
	switch {
	case step == probe:
		if v.probes++; !failed || v.probes >= attemptsMax {
			v.step = idle
		}
		return g
	case step == readBefore && !failed && v.covered(op):
		v.step, v.token = write, op.Token
		return g
	case step == write && op.Kind != harness.Fail:
		v.step, v.writes, v.attempts, v.value = readAfter, v.writes+1, 0, ""
		if !failed {
			v.value = op.Value
		}
		return g
	}
	if v.step = idle; failed {
		v.step = probe
	}
	if step == readAfter && v.writes <= len(v.plan) {
		return g.waitFor(v.lifecycle, c.Time, g.draw(c, v.plan[v.writes-1]))
	}
	if v.attempts++; step != readAfter && v.attempts < attemptsMax {
		return g.waitFor(v.lifecycle, c.Time, retryAfter)
	}
	return g
}

// covered reports whether the key's next write may follow a read. Before a delete the read must
// have shown the last put: a delete removes only what its context covers, and some stores do
// nothing if the node has not seen the key yet.
func (l lifecycle) covered(read harness.Op) bool {
	return !l.deletesNext() ||
		slices.ContainsFunc(index.Live(read.Siblings), func(s harness.Sibling) bool {
			return l.value == "" || s.Value == l.value
		})
}

func (g deleter) draw(c harness.GenContext, p pause) time.Duration {
	upTo := func(d time.Duration) time.Duration { return time.Duration(c.Rand.Int64N(int64(d))) }
	switch p {
	case short:
		return upTo(shortMax + g.pace.Notice)
	case long:
		return cmp.Or(g.pace.Tombstones, lifetimeDefault) + upTo(restSpread)
	}
	return 0
}

// waitFor queues a key for its next write, unless the pause is longer than the whole load.
func (g deleter) waitFor(l lifecycle, now, pause time.Duration) deleter {
	if g.load > 0 && pause > g.load {
		return g
	}
	l.due = now + pause
	at, _ := slices.BinarySearchFunc(g.waiting, l.due, func(w lifecycle, due time.Duration) int {
		return cmp.Compare(w.due, due)
	})
	g.waiting = slices.Insert(slices.Clip(g.waiting), at, l)
	return g
}
