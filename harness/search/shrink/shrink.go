package shrink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/internal/ddmin"
)

// ErrNotShown means that the original case does not show the anomaly.
var ErrNotShown = errors.New("the anomaly does not show")

// A Predicate runs a case and reports whether it still shows the anomaly. An error ends the search.
type Predicate func(ctx context.Context, c Case) (shows bool, err error)

// Options say how to search. ShowsAnomaly is required.
type Options struct {
	ShowsAnomaly Predicate
	NodesMin     int            // smallest number of nodes; default 3
	TriesMax     int            // maximum calls of ShowsAnomaly; default 100000
	GapMin       time.Duration  // pauses are not shortened below this; default 10ms
	Progress     func(Progress) // called after each call of ShowsAnomaly; optional
	IsReproduced bool           // the given case is known to show the anomaly, and is not run again
}

// Progress describes the current state of the search.
type Progress struct {
	Tries int    // calls of ShowsAnomaly so far
	Doing string // what the search tries to remove
	Size  Size   // of the smallest case so far
	Shown bool   // the last case showed the anomaly
}

// An Outcome is the result of the search.
type Outcome struct {
	Case   Case
	Tries  int // calls of ShowsAnomaly
	Cached int // candidates skipped because they had been tried before
	// true if removing any single part makes the anomaly disappear; false if the search ended
	// early
	Minimal bool
}

// Shrink searches for a smaller case that still shows the anomaly. If ctx ends, it returns the
// smallest case so far without an error. After an error, too, the outcome has the smallest case so
// far.
func Shrink(ctx context.Context, c Case, o Options) (Outcome, error) {
	if o.NodesMin == 0 {
		o.NodesMin = 3
	}
	if o.TriesMax == 0 {
		o.TriesMax = 100000
	}
	if o.GapMin == 0 {
		o.GapMin = gapMin
	}

	s := &shrinker{o: o, best: c, rejected: make(map[string]bool)}
	if err := c.Validate(); err != nil {
		return s.outcome(false), err
	}

	s.activity = "nothing"
	if !o.IsReproduced && !s.runAndKeepIfFailing(ctx, c) {
		if err := s.initialRunError(ctx); err != nil {
			return s.outcome(false), err
		}
		return s.outcome(false), ErrNotShown
	}

	for s.runShrinkPass(ctx) {
	}

	// Rounding once is enough: later passes change times only by multiples of the rounding unit.
	if s.activity = "rounding times"; s.roundTimes(ctx) {
		for s.runShrinkPass(ctx) {
		}
	}
	return s.outcome(s.stopReason(ctx) == nil), s.err
}

// shrinker is the state of a search.
type shrinker struct {
	o        Options
	best     Case
	rejected map[string]bool // cases that do not show the anomaly
	activity string

	tries, cached int
	err           error // returned by ShowsAnomaly
}

func (s *shrinker) outcome(minimal bool) Outcome {
	return Outcome{Case: s.best, Tries: s.tries, Cached: s.cached, Minimal: minimal}
}

// initialRunError returns why the first call of ShowsAnomaly had no result, or nil.
func (s *shrinker) initialRunError(ctx context.Context) error {
	if s.err != nil {
		return s.err
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("check the case: %w", err)
	}
	return nil
}

var errTriesExhausted = errors.New("no tries left")

// stopReason returns why the search must end, or nil.
func (s *shrinker) stopReason(ctx context.Context) error {
	switch {
	case s.err != nil:
		return s.err
	case s.tries >= s.o.TriesMax:
		return errTriesExhausted
	}
	return ctx.Err()
}

// tryCandidate runs a candidate, unless it has no clients or equals the best case.
func (s *shrinker) tryCandidate(ctx context.Context, c Case) bool {
	return len(c.Threads) > 0 && c.fingerprint() != s.best.fingerprint() && s.runAndKeepIfFailing(ctx, c)
}

// runAndKeepIfFailing runs a case, and keeps it as the best one if it shows the anomaly.
func (s *shrinker) runAndKeepIfFailing(ctx context.Context, c Case) bool {
	if s.stopReason(ctx) != nil {
		return false
	}

	id := c.fingerprint()
	if s.rejected[id] {
		s.cached++
		return false
	}

	shows, err := s.o.ShowsAnomaly(ctx, c)
	switch {
	case err != nil && ctx.Err() != nil: // it was interrupted, so there is no result
		return false
	case err != nil:
		s.err = fmt.Errorf("check a case: %w", err)
		return false
	}

	s.tries++
	if shows {
		s.best = c
	} else {
		s.rejected[id] = true
	}
	if s.o.Progress != nil {
		s.o.Progress(Progress{Tries: s.tries, Doing: s.activity, Size: s.best.Size(), Shown: shows})
	}
	return shows
}

// runShrinkPass tries every way to make the case smaller once. It reports whether one succeeded.
func (s *shrinker) runShrinkPass(ctx context.Context) bool {
	shrank := false
	for _, p := range removableParts {
		s.activity = p.name
		shrank = s.removeChunks(ctx, p) || shrank
	}

	for _, pass := range []struct {
		name string
		run  func(context.Context) bool
	}{
		{"merging clients", s.mergeClients},
		{"nodes", s.removeNodes},
		{"closing gaps", s.shortenGaps},
	} {
		s.activity = pass.name
		shrank = pass.run(ctx) || shrank
	}
	return shrank
}

// A removablePartKind is a kind of part that can be removed from a case, one or several at once.
type removablePartKind struct {
	name  string
	units func(Case) int
	drop  func(c Case, from, to int) Case
}

// removableParts lists the kinds of parts, coarsest first.
var removableParts = []removablePartKind{
	{"keys", func(c Case) int { return len(c.keys()) }, Case.withoutKeys},
	{"faults", func(c Case) int { return len(c.Schedule) }, Case.withoutFaults},
	{"clients", func(c Case) int { return len(c.Threads) }, Case.withoutClients},
	{"operations", func(c Case) int { return len(c.Steps) }, Case.withoutSteps},
	{"targets of faults", Case.countIndependentTargets, Case.withoutFaultTargets},
}

// removeChunks tries to remove chunks of parts, halving the chunk size until no single part can be
// removed. It starts with the latest parts, because operations after the anomaly did not cause it.
func (s *shrinker) removeChunks(ctx context.Context, p removablePartKind) bool {
	return ddmin.Input{
		Len:        func() int { return p.units(s.best) },
		ShouldStop: func() bool { return s.stopReason(ctx) != nil },
		TryRemove: func(from, to int) bool {
			n := p.units(s.best)
			return s.tryCandidate(ctx, p.drop(s.best, n-to, n-from))
		},
	}.Minimize(p.units(s.best))
}

// mergeClients gives the steps of one client to another where possible.
func (s *shrinker) mergeClients(ctx context.Context) bool {
	shrank := false
	for from := len(s.best.Threads) - 1; from > 0; from-- {
		for into := range len(s.best.Threads) {
			if from < len(s.best.Threads) && into != from && s.tryCandidate(ctx, s.best.withClientsMerged(from, into)) {
				shrank = true
				break
			}
		}
	}
	return shrank
}

// removeNodes removes nodes one at a time, and tries every rotation of the names.
func (s *shrinker) removeNodes(ctx context.Context) bool {
	shrank := false
	for again := true; again && len(s.best.Nodes) > s.o.NodesMin; {
		again = false
	search:
		for at := range slices.Backward(s.best.Nodes) {
			for turn := range len(s.best.Nodes) - 1 {
				if s.tryCandidate(ctx, s.best.withoutNode(at, turn)) {
					shrank, again = true, true
					break search
				}
			}
		}
	}
	return shrank
}

// gapMin is the default of [Options.GapMin]. Shorter pauses would not be easier to read.
const gapMin = 10 * time.Millisecond

// shortenGaps shortens pauses, the last ones first.
func (s *shrinker) shortenGaps(ctx context.Context) bool {
	shrank := false
	for i := len(s.best.eventTimes()) - 1; i > 0; i-- {
		for range 8 { // limits the attempts per pause
			if !s.shortenGap(ctx, i) {
				break
			}
			shrank = true
		}
	}
	return shrank
}

// shortenGap shortens the pause before the i-th event time as much as possible: to
// [Options.GapMin], or else by a half, a quarter or an eighth.
func (s *shrinker) shortenGap(ctx context.Context, i int) bool {
	m, least := s.best.eventTimes(), s.o.GapMin
	most := m[i] - m[i-1] - least
	for share := time.Duration(1); share <= 8; share *= 2 {
		by := most / share
		if share > 1 {
			by = by / least * least
		}
		if by > 0 && (share == 1 || by >= 5*least) && s.tryCandidate(ctx, s.best.shiftEarlierFrom(m[i], by)) {
			return true
		}
	}
	return false
}

// roundTimes rounds times up, as coarsely as possible.
func (s *shrinker) roundTimes(ctx context.Context) bool {
	for to := s.o.GapMin; to >= time.Microsecond; to /= 10 {
		if s.tryCandidate(ctx, s.best.Rounded(to)) {
			return true
		}
	}
	return false
}
