package kv

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/generator"
	"cartwheel/workloads"
)

var deleteWorkload = workloads.Definition{
	Name:     "delete",
	DataName: "registers with deletes",
	Doc:      "keys are deleted, left alone past the tombstone lifetime, and written again",
	For:      deleteParts,
}

func deleteParts(t harness.Terms) (p workloads.Parts, err error) {
	if err := workloads.RequireFunctions(t, []string{harness.Get, harness.Put, harness.Delete}); err != nil {
		return p, err
	}

	switch t.Model.Base() {
	case harness.SiblingsKept:
		p, err = partsWithSiblings(t, harness.Workload{})
	case harness.Linearizable:
		p.Checks = []property.Check{property.WithProperties(property.LinearizableDeletes(t.TimeLimits.Tombstones),
			property.Linearizability)}
		p.CrashReads = t.Has(harness.GetLocal)
	default:
		p, err = partsWithoutSiblings(t, kindRegister, property.Register, harness.Delete)
	}
	if err != nil {
		return p, err
	}

	p.Generator, p.Events = deleteGeneratorFor(t), property.RequiredDeleteEvents()
	p.RoundsGenerator = roundsGeneratorWith(t, harness.Delete)
	p.Adjustable = []string{harness.AdjustValueSize}
	if t.TimeLimits.Tombstones > 0 {
		p.KeyIdleTime = t.TimeLimits.Tombstones + longPauseJitterMax
	}

	// A store may have stale replicas if it is linearizable, or does not claim to repair them.
	if t.Has(harness.GetLocal) && t.Model != harness.Linearizable && t.Repair != harness.RepairNever {
		p.LocalReads = true
		p.Checks = append(p.Checks, property.WithProperties(property.LocalCopiesChecker(t), property.Convergence))
		unsettled := p.UnconvergedKeys
		p.UnconvergedKeys = func(ctx context.Context, h []harness.Op) []string {
			return append(unsettled(ctx, h), property.KeysWithSuspectCopies(ctx, t, h)...)
		}
	}
	return p, nil
}

// A pauseKind is the time between two writes of a key.
type pauseKind int

const (
	noPause    pauseKind = iota // the writes race with replication
	shortPause                  // about as long as a fault, so that one of the writes may fall into it
	longPause                   // longer than the tombstone lifetime
)

// lifecyclePlans are the plans that are assigned to new keys in rotation. A key is put, deleted,
// put again and so on, with these pauses in between. Only its last write is visible at the end, so
// about half of the plans end with a delete. The first quickLifecycles plans never wait.
var lifecyclePlans = [][]pauseKind{
	{noPause, noPause},
	{noPause},
	{},
	{shortPause},
	{shortPause, longPause},
	{noPause, longPause},
	{shortPause},
	{shortPause, shortPause},
	{shortPause, noPause},
	{noPause, shortPause, shortPause},
}

const (
	quickLifecycles = 3
	// longest short pause, not counting the time to detect a fault
	shortPauseMax            = 8 * time.Second
	longPauseJitterMax       = 5 * time.Second // a long pause exceeds the lifetime by up to this much
	tombstoneLifetimeDefault = 5 * time.Second // assumed if the tombstone lifetime is not known
	waitingKeysMax           = 500             // waiting keys; beyond that, new keys get quick lifecycles
	attemptsMax              = 8               // attempts at a write, or at a probe
	retryAfter               = 250 * time.Millisecond
)

// A deleteGenerator generates the delete workload. A thread visits one key at a time: it reads the
// key, writes it and reads it again. No other thread writes the key meanwhile, so its writes have a
// clear order. The generator is immutable: slices are copied before they change.
type deleteGenerator struct {
	keyName      func(n int) string // of the keys, from 0
	plans        [][]pauseKind
	pace         harness.TimeLimits
	loadDuration time.Duration  // planned duration of the load; 0 if unknown
	waiting      []keyLifecycle // sorted by due time
	threads      []threadState  // by thread
	keys, values int            // how many were generated so far

	// A delete without a context whose outcome is unknown may still remove a later put, which the
	// checkers of siblings would report as lost. So such a key is not written again.
	endsAtUnknownDelete bool
}

// A keyLifecycle is the progress of one key through its plan.
type keyLifecycle struct {
	key      string
	plan     []pauseKind
	writes   int    // acknowledged or indeterminate writes so far
	attempts int    // failed attempts at the next write
	value    string // the last write's value, if it was an acknowledged put
	due      time.Duration
}

func (l keyLifecycle) deletesNext() bool { return l.writes%2 == 1 }

type threadState struct {
	keyLifecycle
	step   threadStep
	token  []byte // the context that the first read returned
	probes int
}

type threadStep int

const (
	stepIdle threadStep = iota
	// After a failure the thread rereads its key until its node answers. Otherwise a node that
	// fails fast would use up the attempts of all keys, and create many that are never written.
	stepProbe
	stepReadBefore
	stepWrite
	stepReadAfter
)

func deleteGeneratorFor(t harness.Terms) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator {
		return generator.Stagger(cmp.Or(s.Rate, keyPerWriteRate), s.Seed,
			newDeleteGenerator(t, s, func(n int) string { return "d" + strconv.Itoa(n+1) }))
	}
}

func newDeleteGenerator(t harness.Terms, s harness.Setup, name func(int) string) deleteGenerator {
	plans := lifecyclePlans
	// With siblings a key has at most one delete, because tombstones may lack IDs.
	if t.Model.Base() == harness.SiblingsKept {
		plans = slices.DeleteFunc(slices.Clone(plans), func(p []pauseKind) bool { return len(p) > 2 })
	}
	return deleteGenerator{
		keyName: name, plans: plans, pace: t.TimeLimits, loadDuration: s.Time,
		endsAtUnknownDelete: t.BlindDeletes && t.Model.Base() == harness.SiblingsKept,
	}
}

func (g deleteGenerator) keyCount() int { return g.keys }

// withThreads returns a copy of the generator with a state for each thread. The caller may modify
// those states.
func (g deleteGenerator) withThreads(c harness.GenContext) deleteGenerator {
	visits := make([]threadState, len(c.All))
	copy(visits, g.threads)
	g.threads = visits
	return g
}

func (g deleteGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	g = g.withThreads(c)
	at := slices.IndexFunc(c.Free, func(p int) bool { return g.threads[c.Thread(p)].step > stepProbe })
	if at < 0 {
		at = c.Rand.IntN(len(c.Free))
	}

	s := &g.threads[c.Thread(c.Free[at])]
	switch {
	case s.step != stepIdle:
	case len(g.waiting) > 0 && g.waiting[0].due <= c.Time:
		*s, g.waiting = threadState{keyLifecycle: g.waiting[0], step: stepReadBefore}, g.waiting[1:]
	default:
		plans := g.plans
		if len(g.waiting) >= waitingKeysMax {
			plans = plans[:quickLifecycles]
		}
		*s = threadState{
			step: stepWrite,
			key:  g.keyName(g.keys), plan: plans[g.keys%len(plans)],
		}
		g.keys++
	}

	op := harness.Op{Process: c.Free[at], Key: s.key, F: harness.Get}
	switch {
	case s.step != stepWrite:
	case s.deletesNext():
		op.F, op.Context = harness.Delete, s.token
	default:
		g.values++
		op.F, op.Value, op.Context = harness.Put, "v"+strconv.Itoa(g.values), s.token
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

func (g deleteGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 || op.Kind == harness.Invoke {
		return g
	}

	g = g.withThreads(c)
	s := &g.threads[c.Thread(op.Process)]
	failed, step := op.Kind != harness.OK, s.step
	switch {
	case step == stepProbe:
		if s.probes++; !failed || s.probes >= attemptsMax {
			s.step = stepIdle
		}
		return g
	case step == stepReadBefore && !failed && s.mayWriteAfter(op):
		s.step, s.token = stepWrite, op.Token
		return g
	case step == stepWrite && op.Kind != harness.Fail:
		s.step, s.writes, s.attempts, s.value = stepReadAfter, s.writes+1, 0, ""
		if !failed {
			s.value = op.Value
		} else if op.F == harness.Delete && g.endsAtUnknownDelete {
			s.plan = nil
		}
		return g
	}

	if s.step = stepIdle; failed {
		s.step = stepProbe
	}
	if step == stepReadAfter && s.writes <= len(s.plan) {
		return g.scheduleWrite(s.keyLifecycle, c.Time, g.drawPause(c, s.plan[s.writes-1]))
	}
	if s.attempts++; step != stepReadAfter && s.attempts < attemptsMax {
		return g.scheduleWrite(s.keyLifecycle, c.Time, retryAfter)
	}
	return g
}

// mayWriteAfter reports whether the key's next write may follow a read. Before a delete the read
// must have shown the last put: a delete removes only what its context covers, and some stores do
// nothing if the node has not seen the key yet.
func (l keyLifecycle) mayWriteAfter(read harness.Op) bool {
	return !l.deletesNext() || slices.ContainsFunc(index.Live(read.Siblings), func(s harness.Sibling) bool {
		return l.value == "" || s.Value == l.value
	})
}

func (g deleteGenerator) drawPause(c harness.GenContext, p pauseKind) time.Duration {
	upTo := func(d time.Duration) time.Duration { return time.Duration(c.Rand.Int64N(int64(d))) }
	switch p {
	case shortPause:
		return upTo(shortPauseMax + g.pace.Notice)
	case longPause:
		return cmp.Or(g.pace.Tombstones, tombstoneLifetimeDefault) + upTo(longPauseJitterMax)
	}
	return 0
}

// scheduleWrite queues a key for its next write, unless the pause is longer than the whole load.
func (g deleteGenerator) scheduleWrite(l keyLifecycle, now, pause time.Duration) deleteGenerator {
	if g.loadDuration > 0 && pause > g.loadDuration {
		return g
	}
	l.due = now + pause
	at, _ := slices.BinarySearchFunc(g.waiting, l.due, func(w keyLifecycle, due time.Duration) int {
		return cmp.Compare(w.due, due)
	})
	g.waiting = slices.Insert(slices.Clip(g.waiting), at, l)
	return g
}
