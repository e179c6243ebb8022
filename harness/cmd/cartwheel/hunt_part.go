package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/hunt"
	"cartwheel/harness/suite"
	"cartwheel/store/build"
)

// huntHere plays one part on this machine. If that is the whole hunt, it gives the verdict, too.
func (a *app) huntHere(ctx context.Context, h hunting) error {
	p, err := h.prepare()
	if err != nil {
		return err
	}
	if err := a.huntEnded(ctx, a.playPart(ctx, h, &p)); err != nil {
		return err
	}
	if !h.split {
		return a.merge(h.folder, h.unknownOK)
	}
	a.tell("part %d of %d: %d seeds, %d failed; for the verdict: %s hunt merge %s", p.Number,
		h.parts, p.Tally.Seeds, p.Tally.Failures, cmp.Or(called(os.Args[0]), "cartwheel"),
		suite.Quoted(h.folder))
	return nil
}

// prepare returns the part before its first seed, and chooses the program and the folder for it.
func (h *hunting) prepare() (p hunt.Part, err error) {
	p = hunt.Part{Plan: h.plan(), Number: h.part}
	if err := p.Validate(); err != nil {
		return p, fmt.Errorf("%w: %w", errUsage, err)
	}
	if h.program, p.Build, err = buildOf(h.program); err != nil {
		return p, fmt.Errorf("read this program: %w", err)
	}
	h.folder = cmp.Or(h.folder, filepath.Join(h.results, p.Plan.Name(p.Build)))
	return p, nil
}

// huntEnded tells the user what to do about an error. It returns nil if there are results to show.
func (a *app) huntEnded(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, hunt.ErrOther), errors.Is(err, hunt.ErrClaimed):
		return fmt.Errorf("%w: %w; choose another --folder", errUsage, err)
	case err != nil && ctx.Err() != nil:
		a.verdict = harness.Unknown
		a.say("%v\ncut short: the same command goes on from here", err)
		return nil
	}
	return err
}

func (a *app) playPart(ctx context.Context, h hunting, p *hunt.Part) (err error) {
	claim, err := hunt.NewClaim(h.folder, p.Number)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, claim.Close()) }()
	if *p, err = claim.Resume(*p); errors.Is(err, hunt.ErrDamaged) {
		a.say("%v; playing it again", err)
	} else if err != nil {
		return err
	}
	first, count := p.Plan.Share(p.Number)
	a.announce(h.search, first, count)
	if p.Tally.Seeds > 0 {
		a.say("  %d of them were played before, and are saved in %s", p.Tally.Seeds, h.folder)
	}
	shrinking := h.search
	shrinking.shrinkIn, shrinking.limit = claim.Scratch, shrinkLimit*h.limit
	play := func(ctx context.Context, of iter.Seq[uint64], done func(seeds.Outcome) bool) error {
		return h.pool(ctx, of, func(o seeds.Outcome) bool {
			a.trace(h.search, o)
			return done(o)
		})
	}
	return hunt.Play(ctx, p, hunt.Options{
		Play: play, Shrink: shrinking.pool, Repeat: h.repeat, Save: claim.Save, Say: a.say,
	})
}

// pool is the search as [hunt.Workers].
func (s search) pool(ctx context.Context, of iter.Seq[uint64], done func(seeds.Outcome) bool,
) error {
	command, err := s.worker()
	if err == nil {
		_, err = seeds.Run(ctx, seeds.Options{
			Command: command, Seeds: of, Workers: s.workers, Limit: s.limit, Procs: secondProcs,
			Recheck: s.recheck(), Done: done,
		})
	}
	return err
}

// buildOf returns the file of a program, by default this one, and a name for its build. The version
// alone would not tell two changed checkouts apart.
func buildOf(program string) (file, name string, err error) {
	// This link stays the same if "make build" replaces the program during a hunt.
	file = cmp.Or(program, "/proc/self/exe")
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
