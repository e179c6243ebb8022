package mechanical

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"cartwheel/internal/search/campaign"
)

// Options say how to hunt. All but Tests are required.
type Options struct {
	Sites []Site
	// Search returns the trials of the hunt, counted from 0. It has as many as fit into Time.
	Search  func(n int) Trial
	Time    time.Duration // processor time, so that other work on the machine does not count
	Tests   []Trial       // with which the hunt is compared
	Bugs    int           // how many are tried, drawn at random from those that the hunt reaches
	Seed    uint64
	Workers int           // trials at the same time
	Grace   time.Duration // a trial hangs after this and five times its usual time
	Tell    func(Hunted)  // called after each bug, not concurrently
}

// Hunted is what became of a bug.
type Hunted struct {
	Site
	ByHunt, ByTests string // how it was found; empty: it was not
	Effect          bool   // a trial of the hunt went otherwise than without the bug
}

// A Tally counts a hunt.
type Tally struct {
	Trials, Sites, Reached, Tried int
	ByHunt, ByTests, ByEither     int
	Effective                     int      // bugs with an effect
	LeftOut                       []string // tests that fail without a bug
}

func (t *Tally) add(h Hunted) {
	if t.Tried++; h.Effect {
		t.Effective++
	}
	t.ByHunt += min(len(h.ByHunt), 1)
	t.ByTests += min(len(h.ByTests), 1)
	t.ByEither += min(len(h.ByHunt+h.ByTests), 1)
}

// Hunt first searches without a bug, to see whose code is reached, and then with one bug after the
// other.
func Hunt(ctx context.Context, o Options) (t Tally, err error) {
	search, tests, err := o.survey(ctx)
	if err != nil {
		return t, err
	}
	reached := slices.DeleteFunc(slices.Clone(o.Sites), func(s Site) bool {
		return !slices.ContainsFunc(search, func(t Trial) bool { return t.reaches[s.ID] })
	})
	t = Tally{Trials: len(search), Sites: len(o.Sites), Reached: len(reached)}
	for _, test := range tests {
		if test.reaches == nil {
			t.LeftOut = append(t.LeftOut, test.Name)
		}
	}
	r := rand.New(rand.NewPCG(o.Seed, 0))
	r.Shuffle(len(reached), func(i, j int) { reached[i], reached[j] = reached[j], reached[i] })
	err = campaign.Campaign[Site, Hunted]{
		Tests: slices.Values(reached[:min(o.Bugs, len(reached))]),
		Pool: campaign.Workers(o.Workers, func(ctx context.Context, s Site) (h Hunted, err error) {
			h.Site = s
			if h.ByHunt, h.Effect, err = o.find(ctx, s, search); err == nil {
				h.ByTests, _, err = o.find(ctx, s, tests)
			}
			return h, err
		}),
		Tally: func(h Hunted) bool {
			t.add(h)
			o.Tell(h)
			return true
		},
	}.Run(ctx)
	return t, err
}

// survey runs the trials without a bug. It returns the tests with the fastest first.
func (o Options) survey(ctx context.Context) (search, tests []Trial, err error) {
	for spent := time.Duration(0); spent < o.Time; {
		t := o.Search(len(search))
		if err := t.survey(ctx); err != nil {
			return nil, nil, err
		}
		search, spent = append(search, t), spent+max(t.clean.cost, time.Millisecond)
	}
	err = campaign.Campaign[Trial, Trial]{
		Tests: slices.Values(o.Tests),
		Pool: campaign.Workers(o.Workers, func(ctx context.Context, t Trial) (Trial, error) {
			err := t.survey(ctx)
			if errors.Is(err, errFalseAlarm) {
				err = nil // it needs more of a checkout than the copy has, and reaches nothing
			}
			return t, err
		}),
		Tally: func(t Trial) bool {
			tests = append(tests, t)
			return true
		},
	}.Run(ctx)
	slices.SortFunc(tests, func(a, b Trial) int { return cmp.Compare(a.clean.took, b.clean.took) })
	return search, tests, err
}

// find returns how the first of the trials fails with a bug, or "" if none does.
func (o Options) find(ctx context.Context, s Site, trials []Trial) (how string, effect bool,
	err error,
) {
	for _, t := range trials {
		if !t.reaches[s.ID] {
			continue
		}
		e, err := t.run(ctx, Variable+"="+strconv.Itoa(s.ID), o.Grace+5*t.clean.took)
		if err != nil {
			return "", false, fmt.Errorf("bug %d: %s: %w", s.ID, t.Name, err)
		}
		if e.how != "" {
			return e.how, true, nil
		}
		effect = effect || e.said != t.clean.said
	}
	return "", effect, nil
}
