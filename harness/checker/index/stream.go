package index

import (
	"context"
	"fmt"
	"iter"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/history/diskrecord"
)

// A Stream checks a history line by line, without holding it in memory. It keeps a few hundred
// bytes per operation, plus the values of carts. It is not safe for concurrent use. The history
// must be one that history.Validate accepts.
type Stream struct {
	checks   []*Checker
	builder  *builder
	buffer   []harness.Op // being filled
	spare    []harness.Op // being indexed, or empty
	indexing sync.WaitGroup
	index    *Index
	err      error
}

// NewStream returns a stream for index-based checkers. It returns an error for a checker that
// needs the whole history at once.
func NewStream(checkers ...harness.Checker) (*Stream, error) {
	s := &Stream{builder: newBuilder()}
	for _, c := range checkers {
		own, ok := c.(*Checker)
		if !ok {
			return nil, fmt.Errorf("checker %q needs the whole history at once", c.Name())
		}
		s.checks = append(s.checks, own)
	}
	return s, nil
}

// Add takes the next line. The stream keeps the strings and the siblings of some lines,
// never the line itself.
func (s *Stream) Add(op harness.Op) {
	if s.buffer = append(s.buffer, op); len(s.buffer) == linesPerChunk {
		s.flush()
	}
}

// flush indexes the buffered lines in the background.
func (s *Stream) flush() {
	s.indexing.Wait()
	full := s.buffer
	s.buffer, s.spare = s.spare[:0], full
	s.indexing.Go(func() { s.builder.add(full) })
}

// Judge returns a finding for each checker, in order. Lines added later are not checked. If there
// are violations and again is not nil, Judge rereads the history from again to explain them;
// otherwise it reports only counts. An anomaly that involves several keys is counted but not
// explained.
func (s *Stream) Judge(ctx context.Context, again iter.Seq[harness.Op]) []harness.Finding {
	s.flush()
	s.indexing.Wait()
	s.buffer, s.spare = nil, nil
	s.index, s.err = s.builder.finish(ctx)
	out := make([]harness.Finding, len(s.checks))
	next := make(chan int)
	var wg sync.WaitGroup
	for range checksAtOnce {
		wg.Go(func() {
			for i := range next {
				out[i] = s.runChecker(ctx, s.checks[i])
			}
		})
	}

	for i := range s.checks {
		next <- i
	}

	close(next)
	wg.Wait()
	if again != nil && s.err == nil {
		s.addExplanations(ctx, again, out)
	}
	return out
}

// checksAtOnce is the number of checkers that run concurrently.
const checksAtOnce = 2

func (s *Stream) runChecker(ctx context.Context, c *Checker) harness.Finding {
	ready := *c
	ready.buildIndex = func(context.Context, []harness.Op) (*Index, error) { return s.index, s.err }
	return ready.Check(ctx, nil)
}

// addExplanations adds explanations to invalid findings, by checking the first few affected keys
// again with their history lines. The counts still cover all keys.
func (s *Stream) addExplanations(ctx context.Context, again iter.Seq[harness.Op], out []harness.Finding) {
	wanted := make(map[string]bool)
	for i, f := range out {
		if f.Verdict == harness.Invalid {
			s.addViolatingKeys(ctx, s.checks[i], wanted)
		}
	}
	if len(wanted) == 0 {
		return
	}

	var h []harness.Op
	for op := range again {
		if op.Process == harness.NemesisProcess || op.F == "settle" || op.F == diskrecord.Function ||
			wanted[op.Key] {
			h = append(h, op)
		}
	}

	for i := range out {
		if out[i].Verdict != harness.Invalid {
			continue
		}
		if explained := s.checks[i].Check(ctx, h); explained.Verdict == harness.Invalid {
			out[i].Anomalies = explained.Anomalies
			if len(explained.Anomalies) > 0 {
				out[i].Summary += ": " + explained.Anomalies[0].Story[0]
			}
		}
	}
}

// addViolatingKeys adds to wanted the first few keys for which the checker reports a violation.
func (s *Stream) addViolatingKeys(ctx context.Context, c *Checker, wanted map[string]bool) {
	found := 0
	view := s.index.withTerms(c.terms)
	for _, k := range view.Keys {
		part := view
		part.Keys = []*Key{k}
		if found == finding.ExamplesMax || ctx.Err() != nil {
			return
		}
		if c.checkIndex(ctx, &part).Verdict == harness.Invalid {
			wanted[k.Name] = true
			found++
		}
	}
}
