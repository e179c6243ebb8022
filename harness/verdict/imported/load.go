package imported

import (
	"cmp"
	"context"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/history/batch"
)

// A loadedHistory is a normalized history, in memory or in a temporary file.
type loadedHistory struct {
	*batch.History
	model    checker.Model
	coverage *readBackCoverage
	notes    []string // on what was left out or changed
}

// load surveys and normalizes a history. Most histories allow both in one reading. The others are
// read again once the survey is finished. The caller closes the result.
func (c *Checker) load(ctx context.Context, src source) (loadedHistory, error) {
	s := c.newSurvey(src)
	h, err := c.normalize(ctx, src, s, func(op *harness.Op) bool {
		s.add(op)
		return !c.affectsEarlierLines(s)
	})
	if err != nil {
		return h, err
	}

	mustSort, err := c.mustSort(src, s)
	if s.lines == 0 {
		err = errNoOperations
	}
	if err == nil && !mustSort && !c.affectsEarlierLines(s) {
		return h, nil
	}
	h.Close()

	switch {
	case err != nil:
		return loadedHistory{}, err
	case mustSort:
		if src, err = c.sortByTime(src, s); err != nil {
			return loadedHistory{}, err
		}
		return c.load(ctx, src)
	}
	return c.normalize(ctx, src, s, func(*harness.Op) bool { return true })
}

// normalize reads a history once, and collects the lines that accept has seen and approved.
func (c *Checker) normalize(
	ctx context.Context, src source, s *survey, accept func(*harness.Op) bool,
) (loadedHistory, error) {
	options := c.batchOptions(src.dir)
	out := batch.NewBuilder(options)
	n := c.newNormalizer(s, src.isSorted, out)
	needsAll := c.KeepHistory || slices.ContainsFunc(n.model.Checkers(), func(each harness.Checker) bool {
		return batch.NeedsWholeHistory(ctx, each)
	})

	lines := 0
	notes, err := src.readAhead(func(op *harness.Op) error {
		if lines++; lines%100_000 == 0 {
			batch.Progressf(ctx, "read %d history lines", lines)
			if err := context.Cause(ctx); err != nil {
				return err
			}
		}
		if !accept(op) {
			return nil
		}
		if err := n.add(op); err != nil || !needsAll {
			return err
		}
		return out.Size().CheckFitsInMemory(options.MemoryBytes)
	})

	h := out.History()
	if err = cmp.Or(err, h.Err()); err != nil {
		h.Close()
		return loadedHistory{}, err
	}
	return loadedHistory{h, n.model, n.coverage, slices.Concat(notes, n.notes())}, nil
}
