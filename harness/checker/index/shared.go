package index

import (
	"context"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/optional"
)

var _ optional.IndexSharer = (*Checker)(nil)

// Share returns the checkers, with the index-based ones changed to share one index per history. An
// index is released once all of them have used it.
func Share(checkers ...harness.Checker) []harness.Checker {
	ic := &indexCache{indices: make(map[*harness.Op]*cacheEntry)}
	out := make([]harness.Checker, len(checkers))
	for i, c := range checkers {
		out[i] = c
		if own, ok := c.(*Checker); ok {
			member := *own
			ic.members++
			member.buildIndex = ic.indexBuilderFor(i)
			out[i] = &member
		}
	}
	return out
}

// WithOwnIndex returns a copy of the checker that builds its own index. Use it to check part of a
// history, whose index no other checker needs.
func (c *Checker) WithOwnIndex() harness.Checker {
	alone := *c
	alone.buildIndex = Build
	return &alone
}

// indexCache caches the indexes of the histories being checked, keyed by the address of their first
// line.
type indexCache struct {
	members int
	mu      sync.Mutex
	indices map[*harness.Op]*cacheEntry
}

type cacheEntry struct {
	lines  int
	usedBy map[int]bool // the checkers that have used this index
	once   sync.Once
	x      *Index
	err    error
}

func (c *indexCache) indexBuilderFor(id int) func(context.Context, []harness.Op) (*Index, error) {
	return func(ctx context.Context, h []harness.Op) (*Index, error) {
		if len(h) == 0 {
			return Build(ctx, h)
		}
		it := c.entryForChecker(id, h)
		it.once.Do(func() { it.x, it.err = Build(ctx, h) })
		if it.err != nil && ctx.Err() == nil {
			return Build(ctx, h) // the shared build failed, perhaps on another checker's deadline
		}
		return it.x, it.err
	}
}

// entryForChecker returns the cache entry of a history. A checker that asks a second time is
// starting a new check, and gets a new entry.
func (c *indexCache) entryForChecker(id int, h []harness.Op) *cacheEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	it := c.indices[&h[0]]
	if it == nil || it.lines != len(h) || it.usedBy[id] {
		it = &cacheEntry{lines: len(h), usedBy: make(map[int]bool)}
		c.indices[&h[0]] = it
	}
	it.usedBy[id] = true
	if len(it.usedBy) == c.members {
		delete(c.indices, &h[0])
	}
	return it
}
