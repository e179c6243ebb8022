package checker

import (
	"context"
	"sync"

	"cartwheel/harness"
	"cartwheel/internal/checker/batch"
)

// Among restricts a checker to some of the keys, and renames it.
func Among(name string, keys func(key string) bool, c harness.Checker) harness.Checker {
	return (&section{keys: keys}).wrap(name, c)
}

// AllAmong applies [Among] to several checkers, and prefixes their names with name.
func AllAmong(name string, keys func(key string) bool, checkers ...harness.Checker,
) []harness.Checker {
	s, out := &section{keys: keys}, make([]harness.Checker, len(checkers))
	for i, c := range checkers {
		out[i] = s.wrap(name+" "+c.Name(), c)
	}
	return out
}

// A section filters histories by key. It caches the last result, so that all its checkers get the
// same slice and can share an index.
type section struct {
	keys func(string) bool

	mu    sync.Mutex // guards the fields below: the last history, and its filtered lines
	first *harness.Op
	lines int
	cut   []harness.Op
}

func (s *section) wrap(name string, c harness.Checker) harness.Checker {
	if _, ok := c.(harness.Briefed); ok {
		return briefedAmong{among{c, name, s}}
	}
	return among{c, name, s}
}

func (s *section) of(h []harness.Op) []harness.Op {
	if len(h) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.first != &h[0] || s.lines != len(h) {
		s.first, s.lines = &h[0], len(h)
		s.cut = harness.Select(h, s.contains)
	}
	return s.cut
}

func (s *section) contains(op *harness.Op) bool {
	key := op.KeyOrPrefix()
	return key == "" || s.keys(key)
}

type among struct {
	harness.Checker
	name    string
	section *section
}

func (a among) Name() string { return a.name }

func (a among) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return a.CheckBatches(ctx, batch.Of(h))
}

func (a among) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	if h.InMemory() {
		h = h.Map(a.section.of)
	} else {
		h = h.Select(a.section.contains)
	}

	f := batch.Check(ctx, a.Checker, h)
	f.Checker = a.name
	return f
}

// Alone returns a copy of the checker that builds its own index; see [ShareIndex].
func (a among) Alone() harness.Checker {
	return among{alone(a.Checker), a.name, &section{keys: a.section.keys}}
}

// briefedAmong is the [Among] wrapper for a checker that needs the run's plan.
type briefedAmong struct{ among }

func (a briefedAmong) Brief(p harness.Plan) harness.Checker {
	a.Checker = a.Checker.(harness.Briefed).Brief(p)
	return a.among
}

// alone makes a checker build its own index. Use it for a filtered history: no other checker would
// ask for that index, so it would never be released.
func alone(c harness.Checker) harness.Checker {
	if member, ok := c.(interface{ Alone() harness.Checker }); ok {
		return member.Alone()
	}
	return c
}
