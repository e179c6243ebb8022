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

	"cartwheel/harness/hunt"
	"cartwheel/internal/search/program"
	"cartwheel/store/build"
)

// A Hunt is a search that is split into parts, each of which can be resumed.
type Hunt struct {
	Search
	Part, Parts int
	Shrink      int    // see hunt.Plan
	Folder      string // for the parts; default: in Results, named after the plan and the build
	Results     string
}

// Plan returns what all parts must agree on.
func (h Hunt) Plan() hunt.Plan {
	return hunt.Plan{
		First: h.First, Seeds: h.Seeds, Parts: h.Parts, Shrink: h.Shrink, Flags: h.Flags,
		Least: h.rules().Least,
	}
}

// RunPart runs or resumes the part, and sets the default of Folder.
func (h *Hunt) RunPart(ctx context.Context) (p hunt.Part, err error) {
	p = hunt.Part{Plan: h.Plan(), Number: h.Part}
	if err := p.Validate(); err != nil {
		return p, fmt.Errorf("%w: %w", program.ErrUsage, err)
	}
	if h.Program, p.Build, err = buildOf(h.Program); err != nil {
		return p, fmt.Errorf("read this program: %w", err)
	}
	h.Folder = cmp.Or(h.Folder, filepath.Join(h.Results, p.Plan.Name(p.Build)))
	claim, err := hunt.NewClaim(h.Folder, p.Number)
	if err != nil {
		return p, err
	}
	defer func() { err = errors.Join(err, claim.Close()) }()
	if p, err = claim.Resume(p); errors.Is(err, hunt.ErrDamaged) {
		h.Say("%v; running it again", err)
	} else if err != nil {
		return p, err
	}
	h.Announce(p.Plan.Share(p.Number))
	if p.Tally.Seeds > 0 {
		h.Say("  resuming after %s, saved in %s", seedCount(p.Tally.Seeds), h.Folder)
	}
	shrinking := h.Search
	shrinking.ShrinkIn, shrinking.Limit = claim.Scratch, shrinkLimit*h.Limit
	err = hunt.Play(ctx, &p, hunt.Options{
		Play: h.pool, Shrink: shrinking.pool, Repeat: h.repeat, Save: claim.Save, Say: h.Say,
	})
	return p, err
}

// buildOf returns the file of a program, by default this one, and a name for its build. The version
// alone would not tell two changed checkouts apart.
func buildOf(binary string) (file, name string, err error) {
	// This link stays the same if "make build" replaces the program during a hunt.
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
