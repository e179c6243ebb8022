package reap

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"cartwheel/internal/ctxtime"
	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

// LeavesMax is the largest number of leaves in one request.
const LeavesMax = 1024

// A Reaper collects tombstones and retired actors in the partitions whose first owner is this
// node. It also carries out the steps that other nodes ask for. It is safe for concurrent use.
type Reaper struct {
	opts   Options
	log    *slog.Logger
	cancel context.CancelFunc
	wg     sync.WaitGroup

	round collectionRound // used only by the loop's goroutine

	mu    sync.Mutex // guards stats
	stats Stats
}

// A collectionRound is the state of one collection, from the confirmation to the deletion. See
// [collectionRound.nextStep] for its steps.
type collectionRound struct {
	batches      []confirmedBatch   // confirmed by all owners, not deleted yet
	confirmedAt  transition.Version // version in use when they were confirmed
	readyAt      transition.Version // version in use when all members were ready; number 0: not yet
	quarterPolls int                // time since the confirmation, in quarters of Options.Poll
}

// A confirmedBatch has tombstones or retired actors of one partition that all owners have
// confirmed.
type confirmedBatch struct {
	partition ring.Partition
	owners    []store.NodeID
	leaves    []merkle.Leaf
	retired   []storage.Retired
}

// A roundStep is the next thing to do in a round.
type roundStep int

const (
	stepGather             roundStep = iota // search for tombstones, and confirm them with all owners
	stepAwaitSettledLayout                  // wait until all members know the newest version of the layout
	stepFirstSweep                          // append a version; when it settles, no earlier write is under way
	stepAwaitMembersReady                   // wait until no member has older data
	stepSecondSweep                         // append another version, to detect disks that are rolled back later
	stepDrop                                // delete on all owners
)

// nextStep returns the next step of the round, given the current history. Each step leads to the
// one below it, except that a change of members leads back to stepAwaitMembersReady.
func (r collectionRound) nextStep(h transition.History) roundStep {
	switch {
	case len(r.batches) == 0:
		return stepGather
	case !h.Settled():
		return stepAwaitSettledLayout
	case h.Oldest().Number == r.confirmedAt.Number:
		return stepFirstSweep
	case r.readyAt.Number == 0 || r.readyAt.Layout.Digest() != h.Oldest().Layout.Digest():
		return stepAwaitMembersReady
	case h.Swept() <= r.readyAt.Number:
		return stepSecondSweep
	default:
		return stepDrop
	}
}

// Stats are counts since Start, and the current state.
type Stats struct {
	Confirmed uint64 // tombstones that all owners have confirmed
	Held      int    // tombstones and records with retired actors that wait to be collected
	Collected uint64 // records that this node has deleted, for its own rounds and those of others
	// vector entries that this node has pruned, for its own rounds and those of others
	Pruned uint64
	// completed rounds: all partitions were searched, and everything confirmed was deleted
	Rounds uint64
	Waits  string // why the collection cannot go on; empty: it can
}

// Start starts to search for tombstones, unless Interval is 0.
func Start(o Options) (*Reaper, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	r := &Reaper{opts: o, log: o.Logger.With("component", "reap")}
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel = cancel
	if o.Interval > 0 {
		r.wg.Go(func() { r.loop(ctx) })
	}
	return r, nil
}

// Close ends the current step. Confirmed tombstones are forgotten. The node finds them again after
// its next start.
func (r *Reaper) Close() error {
	r.cancel()
	r.wg.Wait()
	return nil
}

// Stats returns the counts.
func (r *Reaper) Stats() Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.stats
}

func (r *Reaper) updateStats(change func(*Stats)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.stats)
}

// blockedPollsBeforeLog is the number of polls after which a blocked collection is logged. It is
// high because even a normal sweep takes several polls.
const blockedPollsBeforeLog = 240

func (r *Reaper) loop(ctx context.Context) {
	for n := uint64(0); ; n++ {
		if !ctxtime.Sleep(ctx, r.stepDelay(n)) {
			return
		}

		var err error
		searched := true
		if len(r.round.batches) == 0 {
			searched, err = r.gatherAndStartSweep(ctx)
		} else {
			err = r.advanceRound(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		r.recordStepResult(searched, err)
	}
}

// recordStepResult updates the counts after a step.
func (r *Reaper) recordStepResult(searched bool, err error) {
	waits := ""
	if err != nil && r.round.quarterPolls > blockedPollsBeforeLog {
		waits = err.Error()
		if r.Stats().Waits == "" {
			r.log.Info("tombstones wait to be collected", "for", waits)
		}
	}

	r.updateStats(func(s *Stats) {
		s.Waits, s.Held = waits, 0
		if searched && err == nil && len(r.round.batches) == 0 {
			s.Rounds++
		}
		for _, b := range r.round.batches {
			s.Held += len(b.leaves) + len(b.retired)
		}
	})
}

// stepDelay returns the time to wait before the loop's n-th step.
func (r *Reaper) stepDelay(n uint64) time.Duration {
	switch {
	case len(r.round.batches) == 0:
	// Poll less often when the next step calls other members than when it only reads the history.
	case r.opts.Placement.Now().Settled():
		r.round.quarterPolls += 4
		return r.opts.Poll
	default:
		r.round.quarterPolls++
		return r.opts.Poll / 4
	}
	return r.opts.Rand.Jitter(r.opts.Interval, "reap: pause", n)
}
