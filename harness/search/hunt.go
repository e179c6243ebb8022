package search

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"time"

	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/program"
)

// A SimulatedHunt is a [Search] that is split into parts, each of which can be resumed.
type SimulatedHunt struct {
	Search
	Part, Parts int
	Shrink      int           // see result.Plan
	Budget      time.Duration // likewise
	FailFast    bool          // likewise
	Folder      string        // for the parts; default: in Results, named after the plan and the build
	Results     string
}

// Plan returns what all parts must agree on.
func (h SimulatedHunt) Plan() result.Plan {
	return result.Plan{
		First: h.First, Seeds: h.Seeds, Parts: h.Parts, Shrink: h.Shrink, Flags: h.WorkerFlags,
		SeedsPerEventMin: h.verdictRules().SeedsPerEventMin, Budget: h.Budget, FailFast: h.FailFast,
	}
}

// RunPart runs or resumes the part with the number h.Part. If h.Folder is empty, RunPart sets that
// field to the default folder.
func (h *SimulatedHunt) RunPart(ctx context.Context) (p result.Part, err error) {
	p = result.Part{Plan: h.Plan(), Number: h.Part}
	if err := p.Validate(); err != nil {
		return p, fmt.Errorf("%w: %w", program.ErrUsage, err)
	}
	if h.Program, p.Build, err = program.IdentifyBinary(h.Program); err != nil {
		return p, fmt.Errorf("read this program: %w", err)
	}

	h.Folder = cmp.Or(h.Folder, filepath.Join(h.Results, p.Plan.Name(p.Build)))
	page.PointLatest(h.Results, h.Folder)
	err = p.Resume(h.Folder, h.Progressf, func(lock *result.Lock) error {
		h.PrintPlan(p.Plan.Share(p.Number))
		shrinking := h.Search
		shrinking.ShrinkDir, shrinking.SeedTimeLimit = lock.Scratch, shrinkTimeoutFactor*h.SeedTimeLimit
		return result.RunPart(ctx, &p, result.Options{
			Run: h.runInWorkers, Shrink: shrinking.runInWorkers, Repeat: h.repeatCommand, Save: lock.Save,
			Progressf: h.Progressf,
		})
	})
	return p, err
}
