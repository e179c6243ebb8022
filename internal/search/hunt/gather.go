package hunt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"cartwheel/internal/search/campaign"
)

// roundsMax limits how often missing parts are dispatched. Schedulers replace workers that die,
// but do not notice results that are lost afterwards.
const roundsMax = 3

// Elsewhere runs parts on other machines, and passes each encoded result to keep, one at a time.
// Results may get lost. It stops at the first error from keep.
type Elsewhere func(ctx context.Context, numbers []int, keep func([]byte) error) error

// PartsFor chooses the number of parts for a hunt in which a worker that dies loses the results of
// its whole part. To limit that loss, a part has at most 1,000 seeds, unless that needs more than
// [PartsMax] parts. A small hunt has parts of up to 50 seeds, so that it still runs in parallel.
func PartsFor(seeds int) int {
	return min(max(min((seeds-1)/50, 99), (seeds-1)/1000)+1, PartsMax)
}

// Gather runs the parts that are not yet complete in dir, and saves them there. A part whose
// result never arrives is not an error: [Merge] reports it as missing.
func Gather(ctx context.Context, dir string, plan Plan, play Elsewhere, say func(string, ...any),
) error {
	g := gathering{dir: dir, hunt: Part{Plan: plan}, done: map[int]bool{}, say: say}
	g.lines = campaign.NewBackoff()
	for range roundsMax {
		open, err := g.open()
		if err != nil || len(open) == 0 {
			return err
		}
		say("  parts left to run: %d of %d", len(open), plan.Parts)
		if err := play(ctx, open, g.keep); err != nil {
			return err
		}
	}
	return nil
}

type gathering struct {
	dir   string
	hunt  Part // the plan, and the build of the first part that was seen
	done  map[int]bool
	say   func(string, ...any)
	lines *campaign.Backoff
}

// open lists the numbers of the parts that are incomplete.
func (g *gathering) open() (numbers []int, err error) {
	for n := range g.hunt.Plan.Parts {
		file := fileOf(g.dir, n)
		p, err := load(file)
		if err == nil {
			err = g.admit(p)
		}
		switch {
		case err == nil && p.Done() && p.Number == n:
			g.done[n] = true
			continue
		case errors.Is(err, ErrDamaged):
			g.say("  %s: %v; running it again", file, err)
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		numbers = append(numbers, n)
	}
	return numbers, nil
}

func (g *gathering) admit(p Part) error {
	g.hunt.Build = cmp.Or(g.hunt.Build, p.Build)
	return p.fits(g.hunt)
}

func (g *gathering) keep(data []byte) error {
	p, err := Decode(data)
	if err != nil {
		g.say("  ignoring a received part: %v", err)
		return nil
	}
	if err := g.admit(p); err != nil {
		return fmt.Errorf("part %d: %w", p.Number, err)
	}
	claim, err := NewClaim(g.dir, p.Number)
	if err != nil {
		return err
	}
	if err := errors.Join(claim.Save(p), claim.Close()); err != nil {
		return err
	}
	if g.done[p.Number] = true; g.lines.Due() || len(g.done) == 1 {
		g.say("  parts in %s: %d of %d", g.dir, len(g.done), p.Plan.Parts)
	}
	return nil
}
