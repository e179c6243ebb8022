package hunt

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"cartwheel/harness/cluster/sim/seeds"
)

// saveEvery is how much work a kill costs, besides the seeds that are under way.
const saveEvery = 2 * time.Second

// Workers do something with seeds as [seeds.Run] does: they tell done of one outcome at a time, in
// any order, and begin no more seeds once it has returned false.
type Workers func(ctx context.Context, of iter.Seq[uint64], done func(seeds.Outcome) bool) error

// Options say how a part is played. All are required.
type Options struct {
	Play   Workers // their data is a [Finding]
	Shrink Workers // their data is a [Smallest]
	Repeat func(seed uint64) string
	Save   func(Part) error
	Say    func(format string, args ...any) // prints a line of progress
}

// Play goes on with a part until it is done or ctx ends: first its seeds, then its samples. It
// saves the part on the way, and always at the end.
func Play(ctx context.Context, p *Part, o Options) error {
	if err := o.Save(*p); err != nil { // better now than after the work
		return err
	}
	err := p.play(ctx, o)
	if err = errors.Join(err, o.Save(*p)); err != nil {
		return err
	}
	return p.shrink(ctx, o)
}

func (p *Part) play(ctx context.Context, o Options) error {
	first, count := p.Plan.Share(p.Number)
	next := first + uint64(p.Tally.Seeds)
	// Outcomes wait here for those of earlier seeds, whose time is limited.
	early := map[uint64]seeds.Outcome{}
	var unsaved error
	var saved time.Time
	lines := newPace()
	err := o.Play(ctx, From(next, p.Left()), func(out seeds.Outcome) bool {
		early[out.Seed] = out
		for out, ok := early[next]; ok; out, ok = early[next] {
			delete(early, next)
			next++
			if g := p.Add(out, o.Repeat); g != nil && g.Count == 1 {
				o.Say("  seed %d is the first of its kind: %s\n    %s", out.Seed, g.Kind,
					g.First.Repeat)
			}
		}
		if unsaved == nil && time.Since(saved) >= saveEvery {
			unsaved, saved = o.Save(*p), time.Now()
		}
		if lines.due() {
			o.Say("  %d of %d seeds, %d failed", p.Tally.Seeds, count, p.Tally.Failures)
		}
		return unsaved == nil
	})
	return errors.Join(err, unsaved)
}

func (p *Part) shrink(ctx context.Context, o Options) error {
	open := p.unshrunk()
	if len(open) == 0 {
		return nil
	}
	o.Say("  shrinking %d of the failures", len(open))
	var unsaved error
	order := slices.Values(slices.Sorted(maps.Keys(open)))
	err := o.Shrink(ctx, order, func(out seeds.Outcome) bool {
		open[out.Seed].Smallest = smallestIn(out)
		p.Took += out.Took
		o.Say("  seed %d: %s", out.Seed, open[out.Seed].Shape)
		unsaved = errors.Join(unsaved, o.Save(*p))
		return unsaved == nil
	})
	return errors.Join(err, unsaved)
}

// From counts seeds up from the first.
func From(first uint64, count int) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for i := range uint64(count) {
			if !yield(first + i) {
				return
			}
		}
	}
}

// A pace makes lines of progress rarer with time: five seconds apart at first, ten minutes at last.
type pace struct{ begin, last time.Time }

func newPace() *pace { return &pace{time.Now(), time.Now()} }

func (p *pace) due() bool {
	if time.Since(p.last) < min(5*time.Second+p.last.Sub(p.begin)/4, 10*time.Minute) {
		return false
	}
	p.last = time.Now()
	return true
}
