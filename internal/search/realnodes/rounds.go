package realnodes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/hunt"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/campaign"
)

const (
	// abortsMax is the number of consecutive aborted runs after which the hunt stops.
	abortsMax = 3
	// heavyMax is the most rounds with a heavy load at a time; their histories take memory.
	heavyMax   = 2
	heavyCores = 4 // that each of them needs
)

// play runs the rounds, and then stops their clusters. It is a [hunt.Workers].
func (h *Hunt) play(ctx context.Context, all iter.Seq[uint64], done func(seeds.Outcome) bool,
) error {
	err := h.schedule(ctx, all, h.run, done)
	h.part.Stopped = err == nil && h.spent(false)
	err = errors.Join(err, stopAll(ctx, h.clusters.idle))
	h.part.Took += h.count()
	return err
}

// schedule begins the rounds of consecutive seeds while the hunt may go on. A round that has to
// wait does so here, so that it does not begin after a failure or after the budget.
func (h *Hunt) schedule(ctx context.Context, all iter.Seq[uint64],
	run func(context.Context, uint64, func(seeds.Outcome)) error, done func(seeds.Outcome) bool,
) error {
	h.counted, h.took = time.Now(), h.part.Took
	var next uint64
	var heavy atomic.Int32 // running rounds with a heavy load
	most := int32(min(heavyMax, max(1, runtime.GOMAXPROCS(0)/heavyCores)))
	room := func(running int) bool {
		return !h.spent(true) && h.clusters.room(running) &&
			(heavy.Load() < most || !h.draw(next).heavy)
	}
	rounds := func(yield func(round) bool) {
		for seed := range all {
			r := h.draw(seed)
			next = seed + 1
			if r.heavy {
				heavy.Add(1)
			}
			if h.spent(false) || !yield(r) {
				return
			}
		}
	}
	return campaign.Elastic(room, func(ctx context.Context, r round, done func(seeds.Outcome),
	) error {
		if r.heavy {
			defer heavy.Add(-1)
		}
		return run(ctx, r.Seed, done)
	})(ctx, rounds, done)
}

// spent reports whether no further round may begin. The part counts rounds in order and when they
// end, so it does not see the time pass while one is running.
func (h *Hunt) spent(running bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	took := h.took
	if running {
		took += time.Since(h.counted)
	}
	return !h.fits(took) || h.FailFast && h.failed.Load()
}

// count notes the end of a round, and returns the time since one last ended. Rounds overlap, and
// the budget is real time.
func (h *Hunt) count() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	share := time.Since(h.counted)
	h.counted, h.took = h.counted.Add(share), h.took+share
	return share
}

func (h *Hunt) draw(seed uint64) round {
	h.mu.Lock()
	defer h.mu.Unlock()
	first, _ := h.part.Plan.Share(h.Part)
	r := h.order.round(h.offer, h.Knobs, seed-first, seed)
	r.Results = filepath.Join(h.Folder, runsFolder)
	return r
}

func refused(err error) bool {
	return errors.Is(err, suite.ErrKnobs) || errors.Is(err, runner.ErrRefused)
}

// attempt runs a round on a cluster. It also returns the seeds of the cluster's earlier rounds.
func (h *Hunt) attempt(ctx context.Context, r *round, seen *observer) (res harness.Result,
	earlier []uint64, err error,
) {
	c, err := h.clusters.take(ctx, *r)
	if earlier = slices.Clone(c.seeds); err == nil {
		res, err = c.Run(ctx, r.Knobs, r.Round, suite.Hooks{Journal: seen})
	}
	first, _, _ := strings.Cut(r.Nemesis, ",")
	if first, _, _ = strings.Cut(first, "+"); refused(err) && first != r.Nemesis {
		r.Nemesis = first // retry without the faults that cannot be combined
		res, err = c.Run(ctx, r.Knobs, r.Round, suite.Hooks{Journal: seen})
	}
	if h.isNew(res) { // before the cluster is stopped, which takes a while
		h.failed.Store(true)
	}
	return res, earlier, errors.Join(err, h.clusters.release(ctx, c, *r, res))
}

// lowerValueLimit notes that the store has refused a round's values. It reports whether drawing
// the round again gives smaller ones.
func (h *Hunt) lowerValueLimit(r round) bool {
	h.mu.Lock()
	h.offer.ValueLimit = max(1, min(cmp.Or(h.offer.ValueLimit, valueLimit), r.valueBytes/2))
	h.mu.Unlock()
	return h.draw(r.Seed).valueBytes < r.valueBytes
}

// run runs one seed. An aborted run counts as unknown: on real nodes it does not prove a bug.
func (h *Hunt) run(ctx context.Context, seed uint64, done func(seeds.Outcome)) error {
	r, began := h.draw(seed), time.Now()
	limited, cancel := h.inBudget(ctx)
	defer cancel()
	seen := new(observer)
	running, stop := untilServing(ctx, limited, seen)
	defer stop()
	if first, _ := h.part.Plan.Share(h.Part); seed == first {
		h.warnOfOverrun(r)
		running = ctx
	}
	res, earlier, err := h.attempt(running, &r, seen)
	for errors.Is(err, harness.ErrValueSize) && h.lowerValueLimit(r) {
		h.Say("  the store refuses values of %d bytes, so the hunt keeps to smaller ones", r.valueBytes)
		if err := discard(res.Dir); err != nil {
			return err
		}
		r = h.draw(seed)
		res, earlier, err = h.attempt(running, &r, seen)
	}
	took := time.Since(began)
	cut := running.Err() != nil && res.Verdict == harness.Unknown && !res.Thin &&
		!errors.Is(err, runner.ErrNotCleanedUp)
	if ctx.Err() != nil || res.Dir == "" && !refused(err) && !cut {
		return errors.Join(context.Cause(ctx), err, discard(res.Dir))
	}
	f, word := hunt.RunFinding(res), res.Word()
	switch {
	case cut && !h.overdue(r, took):
		f, word, err = hunt.Finding{Cut: true}, "cut off by the budget", discard(res.Dir)
	case res.Verdict == harness.Valid:
		err = errors.Join(err, discard(res.Dir))
	default:
		f.Run = h.relative(res.Dir)
		if len(earlier) > 0 {
			f.Reasons = append(slices.Clone(f.Reasons), fmt.Sprintf("its nodes had run %s before: %v",
				story.Count(len(earlier), "seed", "seeds"), earlier))
		}
	}
	if res.Thin {
		word += " (no anomaly, but a fault had no effect or a required event did not occur)"
	}
	h.Say("  seed %d, %s: %s in %v, %s", seed, r.describe(cmp.Or(res.Plan.Suite, "no run")), word,
		took.Round(time.Second), story.Count(f.Faults, "fault", "faults"))
	h.noteLength(took)
	out := seeds.Outcome{Seed: seed, End: seeds.Passed}
	if res.Verdict == harness.Invalid {
		if errors.Is(err, runner.ErrNotCleanedUp) {
			cancel() // no experiments on these nodes
		}
		out.End, err = seeds.Failed, errors.Join(err, h.nameFailures(limited, r, res, &f))
	}
	if (f.Known || cut) && !errors.Is(err, runner.ErrNotCleanedUp) {
		err = nil // no reason to stop the hunt
	}
	out.Report.Data, _ = json.Marshal(f) // strings and numbers always marshal
	out.Took = h.count()
	done(out)
	return h.mustStop(err)
}

// mustStop returns an error if the hunt cannot go on after a run with this error.
func (h *Hunt) mustStop(err error) error {
	if errors.Is(err, runner.ErrNotCleanedUp) { // the user must repair the nodes first
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.aborts++; err == nil {
		h.aborts = 0
	} else if h.aborts >= abortsMax {
		return fmt.Errorf("%d runs in a row were aborted; the same command resumes the hunt. "+
			"The last error: %w", abortsMax, err)
	}
	return nil
}
