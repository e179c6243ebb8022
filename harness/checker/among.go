package checker

import (
	"context"
	"sync"

	"cartwheel/harness"
)

// Among restricts a checker to some of the keys, and renames it.
func Among(name string, keys func(key string) bool, c harness.Checker) harness.Checker {
	return (&section{keys: keys}).judgedBy(name, c)
}

// AllAmong applies [Among] to several checkers. The name is a prefix of theirs.
func AllAmong(name string, keys func(key string) bool, checkers ...harness.Checker,
) []harness.Checker {
	s, out := &section{keys: keys}, make([]harness.Checker, len(checkers))
	for i, c := range checkers {
		out[i] = s.judgedBy(name+" "+c.Name(), c)
	}
	return out
}

// A section is what histories say of some keys. All its checkers get the same lines, so that they
// can share an index.
type section struct {
	keys func(string) bool

	mu    sync.Mutex // guards the rest: the last history, and what was cut out of it
	first *harness.Op
	lines int
	cut   []harness.Op
}

func (s *section) judgedBy(name string, c harness.Checker) harness.Checker {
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
		s.first, s.lines, s.cut = &h[0], len(h), make([]harness.Op, 0, len(h))
		for _, op := range h {
			if op.Key == "" || s.keys(op.Key) {
				s.cut = append(s.cut, op)
			}
		}
	}
	return s.cut
}

type among struct {
	harness.Checker
	name    string
	section *section
}

func (a among) Name() string { return a.name }

func (a among) Check(ctx context.Context, h []harness.Op) harness.Finding {
	f := a.Checker.Check(ctx, a.section.of(h))
	f.Checker = a.name
	return f
}

// Alone is the checker with an index of its own, see [ShareIndex].
func (a among) Alone() harness.Checker {
	return among{alone(a.Checker), a.name, &section{keys: a.section.keys}}
}

// briefedAmong has a checker that needs the plan.
type briefedAmong struct{ among }

func (a briefedAmong) Brief(p harness.Plan) harness.Checker {
	a.Checker = a.Checker.(harness.Briefed).Brief(p)
	return a.among
}

// alone keeps a checker from sharing the index of a part of a history, which no other one takes.
func alone(c harness.Checker) harness.Checker {
	if member, ok := c.(interface{ Alone() harness.Checker }); ok {
		return member.Alone()
	}
	return c
}
