package result

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"cartwheel/harness/search/campaign"
)

// dispatchRoundsMax limits how often missing parts are dispatched. Schedulers replace workers that
// die, but do not notice results that are lost afterwards.
const dispatchRoundsMax = 3

// RemoteRunner runs parts on other machines, and passes each encoded result to keep, one at a time.
// Results may get lost. It stops at the first error from keep.
type RemoteRunner func(ctx context.Context, numbers []int, keep func([]byte) error) error

// ChoosePartCount chooses the number of parts for a hunt in which a worker that dies loses the
// results of its whole part. To limit that loss, a part has at most 1,000 seeds, unless that needs
// more than [PartsMax] parts. A small hunt has parts of up to 50 seeds, so that it still runs in
// parallel.
func ChoosePartCount(seeds int) int {
	return min(max(min((seeds-1)/50, 99), (seeds-1)/1000)+1, PartsMax)
}

// RunMissingParts runs the parts that are not yet complete in dir, and saves them there. A part
// whose result never arrives is not an error: [Merge] reports it as missing.
func RunMissingParts(ctx context.Context, dir string, plan Plan, play RemoteRunner, say func(string, ...any)) error {
	c := partCollector{dir: dir, referencePart: Part{Plan: plan}, done: map[int]bool{}, progressf: say}
	c.lines = campaign.NewProgressBackoff()
	for range dispatchRoundsMax {
		open, err := c.incompleteParts()
		if err != nil || len(open) == 0 {
			return err
		}
		say("  parts left to run: %d of %d", len(open), plan.Parts)
		if err := play(ctx, open, c.savePart); err != nil {
			return err
		}
	}
	return nil
}

type partCollector struct {
	dir           string
	referencePart Part // the plan, and the build of the first part that was seen
	done          map[int]bool
	progressf     func(string, ...any)
	lines         *campaign.ProgressBackoff
}

// incompleteParts lists the numbers of the parts that are incomplete.
func (c *partCollector) incompleteParts() (numbers []int, err error) {
	for n := range c.referencePart.Plan.Parts {
		if err := CheckPartFiles(c.dir, n); err != nil {
			return nil, err
		}

		file := partFilePath(c.dir, n)
		p, err := loadPart(file)
		if err == nil {
			err = c.checkSameHunt(p)
		}
		switch {
		case err == nil && p.Done() && p.Number == n:
			c.done[n] = true
			continue
		case errors.Is(err, campaign.ErrDamaged):
			c.progressf("  %s: %v; running it again", file, err)
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		numbers = append(numbers, n)
	}
	return numbers, nil
}

func (c *partCollector) checkSameHunt(p Part) error {
	c.referencePart.Build = cmp.Or(c.referencePart.Build, p.Build)
	return p.checkSameHunt(c.referencePart)
}

func (c *partCollector) savePart(data []byte) error {
	p, err := Decode(data)
	if err != nil {
		c.progressf("  ignoring a received part: %v", err)
		return nil
	}
	if err := c.checkSameHunt(p); err != nil {
		return fmt.Errorf("part %d: %w", p.Number, err)
	}

	lock, err := LockPart(c.dir, p.Number)
	if err != nil {
		return err
	}
	if err := errors.Join(lock.Save(p), lock.Close()); err != nil {
		return err
	}
	if c.done[p.Number] = true; c.lines.IsDue() || len(c.done) == 1 {
		c.progressf("  parts in %s: %d of %d", c.dir, len(c.done), p.Plan.Parts)
	}
	return nil
}
