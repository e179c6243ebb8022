package crashpoint

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"cartwheel/harness"
)

// callsByRarity has the classes of calls, beginning with those that a random kill hits least.
var callsByRarity = []string{
	harness.CallTruncate, harness.CallUnlink, harness.CallRename,
	harness.CallCreate, harness.CallSync, harness.CallWrite,
}

// unreachableFile is no file of any data directory.
const unreachableFile = "/"

// OnlyWatches reports whether a point of [Queue.Next] is the one that no store reaches.
func OnlyWatches(p harness.Point) bool { return p.File == unreachableFile }

// A Queue has the known points of a store. The zero value is ready for concurrent use.
type Queue struct {
	mu      sync.Mutex
	entries []*entry
	watched []bool // the arguments for which Next has asked to watch the store
}

type entry struct {
	point   harness.Point
	turns   int  // how often Next has returned it
	earlier int  // crashes at it, before this queue
	seen    bool // the present build of the store has come to it
}

// AddEarlier adds the points of earlier hunts, with the number of crashes at each, by their names.
func (q *Queue) AddEarlier(crashes map[string]int) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for name, n := range crashes {
		if p, ok := parse(name); ok {
			q.entryFor(p).earlier += n
		}
	}
}

// AddSeen adds the points that the store has come to, by their names.
func (q *Queue) AddSeen(names []string) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for _, name := range names {
		if p, ok := parse(name); ok {
			q.entryFor(p).seen = true
		}
	}
}

func (q *Queue) entryFor(p harness.Point) *entry {
	if i := slices.IndexFunc(q.entries, func(e *entry) bool { return e.point == p }); i >= 0 {
		return q.entries[i]
	}

	e := &entry{point: p}
	q.entries = append(q.entries, e)
	return e
}

// Next returns the point whose turn it is, among those of a node's start or among the others. The first
// time, and while it knows none, it returns a point that no store reaches. A fault that waits for that
// point sees all calls of the store.
func (q *Queue) Next(starting bool) harness.Point {
	q.mu.Lock()
	defer q.mu.Unlock()

	unreachable := harness.Point{Call: harness.CallRename, File: unreachableFile, Starting: starting}
	if !slices.Contains(q.watched, starting) {
		q.watched = append(q.watched, starting)
		return unreachable
	}

	candidates := slices.DeleteFunc(slices.Clone(q.entries), func(e *entry) bool {
		return e.point.Starting != starting
	})
	if len(candidates) == 0 {
		return unreachable
	}

	next := slices.MinFunc(candidates, compareUrgency)
	next.turns++
	return next.point
}

func compareUrgency(a, b *entry) int {
	return cmp.Or(
		a.turns-b.turns,
		trueFirst(a.seen, b.seen), // the store may no longer have the other point
		a.earlier-b.earlier,
		trueFirst(a.point.After, b.point.After), // before a call, files are mostly as after the previous one
		slices.Index(callsByRarity, a.point.Call)-slices.Index(callsByRarity, b.point.Call),
		strings.Compare(a.point.File, b.point.File),
	)
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// parse is the inverse of [harness.Point.String] for calls. Histories and state files have only the
// names of the points that a store has passed.
func parse(name string) (harness.Point, bool) {
	const placeholder = "\x00"

	for _, p := range []harness.Point{{Starting: true, After: true}, {Starting: true}, {After: true}, {}} {
		for _, call := range callsByRarity {
			p.Call, p.File = call, placeholder
			prefix, suffix, _ := strings.Cut(p.String(), placeholder)

			p.File = strings.TrimSuffix(strings.TrimPrefix(name, prefix), suffix)
			if p.File != "" && p.String() == name {
				return p, true
			}
		}
	}
	return harness.Point{}, false
}
