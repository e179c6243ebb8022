package index

import (
	"context"
	"sync"

	"cartwheel/harness"
)

// Share returns the checkers, with the index-based ones changed to share one index per history. An
// index is released once all of them have used it.
func Share(checkers ...harness.Checker) []harness.Checker {
	s := &shared{indices: make(map[*harness.Op]*sharing)}
	out := make([]harness.Checker, len(checkers))
	for i, c := range checkers {
		out[i] = c
		if own, ok := c.(*Checker); ok {
			member := *own
			s.members++
			member.source = s.member(i)
			out[i] = &member
		}
	}
	return out
}

// Alone returns a copy of the checker that builds its own index. Use it to check part of a
// history, whose index no other checker needs.
func (c *Checker) Alone() harness.Checker {
	alone := *c
	alone.source = Build
	return &alone
}

// shared caches the indexes of the histories being checked, keyed by the address of their first
// line.
type shared struct {
	members int
	mu      sync.Mutex
	indices map[*harness.Op]*sharing
}

type sharing struct {
	lines int
	had   map[int]bool // the checkers that have used this index
	once  sync.Once
	x     *Index
	err   error
}

func (s *shared) member(id int) func(context.Context, []harness.Op) (*Index, error) {
	return func(ctx context.Context, h []harness.Op) (*Index, error) {
		if len(h) == 0 {
			return Build(ctx, h)
		}
		it := s.take(id, h)
		it.once.Do(func() { it.x, it.err = Build(ctx, h) })
		if it.err != nil && ctx.Err() == nil {
			return Build(ctx, h) // the shared build failed, perhaps on another checker's deadline
		}
		return it.x, it.err
	}
}

// take returns the cache entry of a history. A checker that asks a second time is starting a new
// check, and gets a new entry.
func (s *shared) take(id int, h []harness.Op) *sharing {
	s.mu.Lock()
	defer s.mu.Unlock()
	it := s.indices[&h[0]]
	if it == nil || it.lines != len(h) || it.had[id] {
		it = &sharing{lines: len(h), had: make(map[int]bool)}
		s.indices[&h[0]] = it
	}
	it.had[id] = true
	if len(it.had) == s.members {
		delete(s.indices, &h[0])
	}
	return it
}
