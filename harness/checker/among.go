package checker

import (
	"context"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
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

// Surviving wraps a checker so that its anomalies are only measured if more disks were lost than a
// write can survive. Use it when responses do not name the nodes that stored a write. With W = 2, a
// write survives the loss of one disk.
func Surviving(c harness.Checker) harness.Checker { return surviving{c} }

type surviving struct{ harness.Checker }

func (s surviving) Check(ctx context.Context, h []harness.Op) harness.Finding {
	if final, _ := s.Checker.(finalReads); rewound(h) && !final.only {
		return Measured(onOldDisks, s.Checker).Check(ctx, h)
	}
	if index.DisksLost(h) > 1 {
		return Measured("survival of several lost disks", s.Checker).Check(ctx, h)
	}
	return s.Checker.Check(ctx, h)
}

const onOldDisks = "recency on a disk that was rolled back"

// rewound reports whether a node ran on an old copy of its disk. It then counts towards quorums
// without what it has acknowledged, and cannot know that.
func rewound(h []harness.Op) bool {
	return slices.ContainsFunc(h, func(op harness.Op) bool {
		return op.Fault != nil && op.Fault.RewindsDisk()
	})
}

// rightClocks has a checker only measure what it finds if a fault has set clocks wrong.
type rightClocks struct{ harness.Checker }

func (c rightClocks) Check(ctx context.Context, h []harness.Op) harness.Finding {
	if slices.ContainsFunc(h, func(op harness.Op) bool {
		return op.Fault != nil && op.Fault.Skew != nil
	}) {
		return Measured("time by wrong clocks", c.Checker).Check(ctx, h)
	}
	return c.Checker.Check(ctx, h)
}

// Outliving wraps a checker of responses so that it skips keys for which all replicas of an
// acknowledged write were lost with their disks. Reads cannot return such a write, and no store
// guarantees to survive that.
func Outliving(c harness.Checker) harness.Checker {
	if a, ok := c.(among); ok { // only its own keys decide whether anything is left to check
		a.Checker = outliving{a.Checker}
		return a
	}
	return outliving{c}
}

type outliving struct{ harness.Checker }

func (o outliving) Check(ctx context.Context, h []harness.Op) harness.Finding {
	if index.DisksLost(h) == 0 {
		return o.Checker.Check(ctx, h)
	}
	if rewound(h) {
		return Measured(onOldDisks, o.Checker).Check(ctx, h)
	}
	x, err := index.Build(ctx, h)
	if err != nil {
		return o.Checker.Check(ctx, h)
	}
	gone := map[string]bool{}
	for _, k := range x.Keys {
		for i := range k.Writes {
			if k.Writes[i].Acked() && k.GoneWithDisks(&k.Writes[i]) {
				gone[k.Name] = true
			}
		}
	}
	left := slices.DeleteFunc(slices.Clone(h), func(op harness.Op) bool { return gone[op.Key] })
	read := func(op harness.Op) bool { return op.F == harness.Get && op.Kind == harness.OK }
	if len(gone) > 0 && !slices.ContainsFunc(left, read) {
		return Measured("survival of all copies", o.Checker).Check(ctx, h)
	}
	return alone(o.Checker).Check(ctx, left)
}

// Alone is the checker with an index of its own, see [ShareIndex].
func (o outliving) Alone() harness.Checker { return outliving{alone(o.Checker)} }

// alone keeps a checker from sharing the index of a part of a history, which no other one takes.
func alone(c harness.Checker) harness.Checker {
	if member, ok := c.(interface{ Alone() harness.Checker }); ok {
		return member.Alone()
	}
	return c
}
