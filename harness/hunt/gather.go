package hunt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"cartwheel/internal/search/campaign"
)

// roundsMax is how often parts are sent away. Schedulers replace workers that die, but do not know
// of results that are lost afterwards.
const roundsMax = 3

// Elsewhere has parts run on other machines, and passes each to keep, encoded, one at a time. It
// may lose some. It ends with the first error of keep.
type Elsewhere func(ctx context.Context, numbers []int, keep func([]byte) error) error

// PartsFor chooses a number of parts for workers that lose their part when they die. A part has
// up to 1,000 seeds, and a small hunt has parts of 50 so that it can still be shared out.
func PartsFor(seeds int) int {
	return min(max(min((seeds-1)/50, 99), (seeds-1)/1000)+1, PartsMax)
}

// Gather fills a folder with the parts that are not done there yet. Those that do not arrive are no
// error: [Merge] names them.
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

// open lists the parts that are not done.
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
		g.say("  a part that has arrived is left out: %v", err)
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
