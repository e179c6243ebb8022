package repair

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/internal/ctxtime"
	"cartwheel/store"
)

// An AntiEntropy finds and repairs differences between this node and its peers.
type AntiEntropy struct {
	opts   Options
	log    *slog.Logger
	cancel context.CancelFunc
	wg     sync.WaitGroup

	// by peer: where the last exchange ended early; only for the loop
	resumeByPeer  map[store.NodeID]keyPosition
	repairStreaks map[peerKey]repairStreak // last repairs by key; only for the loop

	mu             sync.Mutex
	lastCleanRound map[store.NodeID]time.Duration // start of the last round without a difference

	rounds, broken, capped, compared, repaired, same, checks, checksBroken atomic.Uint64
}

// Start starts the rounds.
func Start(o Options) (*AntiEntropy, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}

	a := &AntiEntropy{
		opts:           o,
		log:            o.Logger.With("component", "repair"),
		resumeByPeer:   map[store.NodeID]keyPosition{},
		repairStreaks:  map[peerKey]repairStreak{},
		lastCleanRound: map[store.NodeID]time.Duration{},
	}

	ctx, cancel := context.WithCancel(context.Background())
	a.cancel = cancel
	a.wg.Go(func() { a.loop(ctx) })
	return a, nil
}

// loop runs one round in each interval. A cycle of rounds covers every peer that is up.
func (a *AntiEntropy) loop(ctx context.Context) {
	var cycle []store.NodeID
	checked := a.opts.Now()
	for round := uint64(0); ; round++ {
		if !ctxtime.Sleep(ctx, a.opts.Rand.Jitter(a.opts.Interval, "repair: pause", round)) {
			return
		}
		var peer store.NodeID
		if peer, cycle = a.pickPeer(cycle, round); peer != "" {
			a.runRound(ctx, peer)
		}
		if now := a.opts.Now(); now-checked >= a.opts.CheckInterval {
			checked = now
			a.checkOwnTrees(ctx)
		}
	}
}

// checkOwnTrees compares the node's own trees with its records.
func (a *AntiEntropy) checkOwnTrees(ctx context.Context) {
	found, err := a.opts.Local.CheckTrees(ctx)
	switch {
	case err != nil && ctx.Err() != nil: // caused by Close
	case err != nil:
		a.checksBroken.Add(1)
		a.log.Warn("could not check the hash trees", "err", err)
	default:
		a.checks.Add(1)
		a.log.Info("checked the hash trees", "keys", found.Keys, "drift", found.Drift(), "damaged", found.Damaged)
	}
}

// pickPeer returns the next peer that is up, and the rest of the cycle. At the end of a cycle it
// starts a new one in random order. It returns "" if no peer is up.
func (a *AntiEntropy) pickPeer(left []store.NodeID, round uint64) (peer store.NodeID, rest []store.NodeID) {
	var fresh []store.NodeID
	for _, m := range a.opts.Placement.Now().Members() {
		if m.ID != a.opts.Self {
			fresh = append(fresh, m.ID)
		}
	}

	// remove peers that have left
	left = slices.DeleteFunc(left, func(n store.NodeID) bool { return !slices.Contains(fresh, n) })
	slices.SortStableFunc(fresh, func(x, y store.NodeID) int {
		return cmp.Compare(a.opts.Rand.Named("repair: turn of "+string(x), round),
			a.opts.Rand.Named("repair: turn of "+string(y), round))
	})

	for _, list := range [][]store.NodeID{left, fresh} {
		for i, n := range list {
			if a.opts.Detector.Up(n) {
				return n, list[i+1:]
			}
		}
	}
	return "", nil
}

// runRound compares with one peer and counts the result.
func (a *AntiEntropy) runRound(ctx context.Context, peer store.NodeID) {
	began := a.opts.Now()
	equal, err := a.syncWithPeer(ctx, peer)
	switch {
	case err != nil && ctx.Err() != nil: // caused by Close
		return
	case err != nil:
		a.broken.Add(1)
		a.log.Debug("comparison was interrupted", "peer", peer, "err", err)
		return
	}

	a.rounds.Add(1)
	if !equal {
		return
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	a.lastCleanRound[peer] = began
}

// LastClean returns the start of the last comparison with the peer that found no difference, on
// the clock of Options.Now. ok is false if there was none.
func (a *AntiEntropy) LastClean(peer store.NodeID) (began time.Duration, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	began, ok = a.lastCleanRound[peer]
	return began, ok
}

// Stats are counts since Start.
type Stats struct {
	Rounds       uint64 // completed exchanges
	FailedRounds uint64 // exchanges that failed, mostly because the peer became unreachable
	Capped       uint64 // exchanges that reached the limit of keys and were continued later
	Compared     uint64 // leaves that were read on both sides to find differences
	Repaired     uint64 // keys that were repaired
	PeakRepeats  uint64 // highest number of repairs of the same difference in a row
	Checks       uint64 // checks of the node's own trees

	FailedChecks uint64 // checks that failed
}

// Stats returns the counts.
func (a *AntiEntropy) Stats() Stats {
	return Stats{
		Rounds:       a.rounds.Load(),
		FailedRounds: a.broken.Load(),
		Capped:       a.capped.Load(),
		Compared:     a.compared.Load(),
		Repaired:     a.repaired.Load(),
		PeakRepeats:  a.same.Load(),
		Checks:       a.checks.Load(),
		FailedChecks: a.checksBroken.Load(),
	}
}

// Close stops the rounds and waits for the current one. It may be called more than once.
func (a *AntiEntropy) Close() error {
	a.cancel()
	a.wg.Wait()
	return nil
}
