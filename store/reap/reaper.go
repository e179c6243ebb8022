package reap

import (
	"context"
	"log/slog"
	"sync"
	"time"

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

	round round // used only by the loop's goroutine

	mu    sync.Mutex // guards stats
	stats Stats
}

// A round is the state of one collection, from the confirmation to the deletion. See [round.next]
// for its steps.
type round struct {
	held      []batch            // confirmed by all owners, not deleted yet
	confirmed transition.Version // version in use when they were confirmed
	ready     transition.Version // version in use when all members were ready; number 0: not yet
	polls     int                // time since the confirmation, in quarters of Options.Poll
}

// A batch has tombstones or retired actors of one partition that all owners have confirmed.
type batch struct {
	partition ring.Partition
	owners    []store.NodeID
	leaves    []merkle.Leaf
	retired   []storage.Retired
}

// A step is the next thing to do in a round.
type step int

const (
	gather      step = iota // search for tombstones, and confirm them with all owners
	settle                  // wait until all members know the newest version of the layout
	firstSweep              // append a version; when it settles, no earlier write is under way
	askMembers              // wait until no member has older data
	secondSweep             // append another version, to detect disks that are rolled back later
	drop                    // delete on all owners
)

// next returns the next step of the round, given the current history. Each step leads to the one
// below it, except that a change of members leads back to askMembers.
func (r round) next(h transition.History) step {
	switch {
	case len(r.held) == 0:
		return gather
	case !h.Settled():
		return settle
	case h.Oldest().Number == r.confirmed.Number:
		return firstSweep
	case r.ready.Number == 0 || r.ready.Layout.Digest() != h.Oldest().Layout.Digest():
		return askMembers
	case h.Swept() <= r.ready.Number:
		return secondSweep
	default:
		return drop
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

	// Looks is Rounds.
	//
	// Deprecated: use Rounds.
	Looks uint64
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
	s := r.stats
	s.Looks = s.Rounds
	return s
}

func (r *Reaper) note(change func(*Stats)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.stats)
}

// waitsMax is the number of polls after which a blocked collection is logged. It is high because
// even a normal sweep takes several polls.
const waitsMax = 240

func (r *Reaper) loop(ctx context.Context) {
	for n := uint64(0); ; n++ {
		wait := time.NewTimer(r.pause(n))
		select {
		case <-ctx.Done():
			wait.Stop()
			return
		case <-wait.C:
		}
		var err error
		searched := true
		if len(r.round.held) == 0 {
			searched, err = r.gather(ctx)
		} else {
			err = r.advance(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		r.report(searched, err)
	}
}

// report updates the counts after a step.
func (r *Reaper) report(searched bool, err error) {
	waits := ""
	if err != nil && r.round.polls > waitsMax {
		waits = err.Error()
		if r.Stats().Waits == "" {
			r.log.Info("tombstones wait to be collected", "for", waits)
		}
	}
	r.note(func(s *Stats) {
		s.Waits, s.Held = waits, 0
		if searched && err == nil && len(r.round.held) == 0 {
			s.Rounds++
		}
		for _, b := range r.round.held {
			s.Held += len(b.leaves) + len(b.retired)
		}
	})
}

// pause returns the time to wait before the loop's n-th step.
func (r *Reaper) pause(n uint64) time.Duration {
	switch {
	case len(r.round.held) == 0:
	// Poll less often when the next step calls other members than when it only reads the history.
	case r.opts.Placement.Now().Settled():
		r.round.polls += 4
		return r.opts.Poll
	default:
		r.round.polls++
		return r.opts.Poll / 4
	}
	return r.opts.Rand.Jitter(r.opts.Interval, "reap: pause", n)
}
