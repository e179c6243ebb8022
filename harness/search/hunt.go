package search

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/program"
	"cartwheel/store/build"
)

// A Hunt is a search that is split into parts, each of which can be resumed.
type Hunt struct {
	Search
	Part, Parts int
	Shrink      int // see result.Plan
	Stop        StopRules
	Folder      string // for the parts; default: in Results, named after the plan and the build
	Results     string
}

// StopRules end a hunt before its last seed, see [result.Plan].
type StopRules struct {
	Budget   time.Duration
	FailFast bool
}

// Plan returns what all parts must agree on.
func (h Hunt) Plan() result.Plan {
	return result.Plan{
		First: h.First, Seeds: h.Seeds, Parts: h.Parts, Shrink: h.Shrink, Flags: h.WorkerFlags,
		SeedsPerEventMin: h.verdictRules().SeedsPerEventMin, Budget: h.Stop.Budget, FailFast: h.Stop.FailFast,
	}
}

// RunPart runs or resumes the part with the number h.Part. If h.Folder is empty, RunPart sets that
// field to the default folder.
func (h *Hunt) RunPart(ctx context.Context) (p result.Part, err error) {
	p = result.Part{Plan: h.Plan(), Number: h.Part}
	if err := p.Validate(); err != nil {
		return p, fmt.Errorf("%w: %w", program.ErrUsage, err)
	}
	if h.Program, p.Build, err = IdentifyBinary(h.Program); err != nil {
		return p, fmt.Errorf("read this program: %w", err)
	}

	h.Folder = cmp.Or(h.Folder, filepath.Join(h.Results, p.Plan.Name(p.Build)))
	err = h.Resume(&p, func(lock *result.Lock) error {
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

// Resume locks a part in the hunt's folder, and loads the part's saved state into p. Resume then
// calls run, unless the part has already finished.
func (h *Hunt) Resume(p *result.Part, run func(*result.Lock) error) (err error) {
	lock, err := result.LockPart(h.Folder, p.Number)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()

	if filepath.Dir(filepath.Clean(h.Folder)) == filepath.Clean(h.Results) {
		runner.PointLatest(filepath.Clean(h.Folder))
		// With this link, latest/index.html opens the hunt's report, as it opens the report of a
		// single test. The error is ignored, because the link may exist already.
		_ = os.Symlink(page.PageFile, filepath.Join(h.Folder, report.IndexFile))
	}

	image := p.Plan.Image
	switch *p, err = lock.Resume(*p); {
	case errors.Is(err, campaign.ErrDamaged):
		h.Progressf("%v; running it again", err)
	case err != nil:
		return err
	case p.Done():
		h.Progressf("the hunt in %s has finished before, so nothing is run now", h.Folder)
		return nil
	case p.Tally.Seeds+p.Tally.Extra > 0:
		h.Progressf("resuming after %s and %v, saved in %s",
			formatSeedCount(p.Tally.Seeds), p.Took.Round(time.Second), h.Folder)
		if image != p.Plan.Image {
			h.Progressf("warning: the store's image has changed since then, so the verdict will cover runs " +
				"of both images; to test only the new image, choose another --folder")
		}
	}
	return run(lock)
}

// IdentifyBinary returns the path of a binary, by default the running one, and an identifier with
// its hash. The version alone would not distinguish two modified checkouts.
func IdentifyBinary(binary string) (file, name string, err error) {
	// /proc/self/exe still leads to the running binary if "make build" replaces the program's file
	// during a hunt.
	file = cmp.Or(binary, "/proc/self/exe")
	if _, err = os.Stat(file); err != nil {
		if file, err = os.Executable(); err != nil {
			return "", "", err
		}
	}

	f, err := os.Open(file)
	if err != nil {
		return "", "", err
	}

	sum := sha256.New()
	_, err = io.Copy(sum, f)
	name = fmt.Sprintf("%x, %s", sum.Sum(nil)[:6], build.Version())
	return file, name, errors.Join(err, f.Close())
}
