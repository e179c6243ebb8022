package realnodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
	"cartwheel/internal/search/repro"
)

const (
	// A cluster is replaced after so many rounds or bytes of values, before its logs get long or
	// its disks fill.
	clusterRounds = 50
	clusterBytes  = 400 << 20
	// stuckAfter is how much longer than its load a round may take until it no longer counts as
	// using the machine. It then mostly waits for a node, and another cluster starts beside it,
	// unless the machine is busy.
	stuckAfter = 90 * time.Second
	// worthOverlapping is the shortest wait of a round for which another begins on a busy machine.
	worthOverlapping = 8 * time.Second
)

// A cluster is the nodes of consecutive rounds.
type cluster struct {
	suite.Rounds
	shape string      // its size, settings and first version
	seeds []uint64    // of its rounds so far
	runs  []repro.Run // the same, for replays
	kinds []string    // of the faults that its nodes have had
	bytes int
	stuck time.Time // when the running round counts as stuck
	seen  *observer // of the running round
	last  bool      // no other run of that round's seed follows
}

func shapeOf(r round) string { return fmt.Sprint(r.Nodes, " ", r.Settings, " ", r.UpgradeFrom) }

// clusters are those of a hunt.
type clusters struct {
	offer   suite.Offer
	workers int // fixed number of clusters; 0: as many as the machine has room for

	mu         sync.Mutex // guards the fields below
	capacity   capacity
	most       int // rounds at a time, since one has found the machine overloaded; 0: no limit
	idle, busy []*cluster
	points     map[string]int // faults by crash point, in this hunt and earlier ones
	kinds      []string       // of the faults of nodes that the hunt cannot replace
}

// limit returns how many clusters may be in use. The caller holds the lock.
func (all *clusters) limit() int {
	if all.workers > 0 {
		return all.workers
	}
	return all.capacity.clusters()
}

// room reports whether another round may start beside those that are running. A round mostly waits
// once its load has ended, so one such round does not count.
func (all *clusters) room(running int) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if !all.offer.Own {
		return false
	}
	onlyWaits := running == 1 && len(all.busy) == 1 && all.busy[0].seen.waiting.Load()
	if onlyWaits && all.workers == 0 && all.capacity.hasMemory() {
		return true
	}
	if all.most > 0 && running >= all.most {
		return false
	}
	waits := func(c *cluster) bool {
		return c.last && c.seen.loaded.Load() || time.Now().After(c.stuck)
	}
	if slices.ContainsFunc(all.busy, func(c *cluster) bool { return !c.seen.begun.Load() }) {
		all.capacity.starting = true
	}
	limit := all.limit()
	if slices.ContainsFunc(all.busy, waits) && all.workers == 0 && !all.capacity.busy {
		running--
	}
	return running < limit
}

// take returns the oldest cluster that suits a round, or one that has not been started. It stops
// the idle clusters that are no longer needed.
func (all *clusters) take(ctx context.Context, r round, seen *observer) (*cluster, error) {
	c := &cluster{shape: shapeOf(r)}
	for _, f := range all.offer.Faults {
		c.Nemeses = append(c.Nemeses, f.Kind)
		if len(f.Names) > 0 {
			c.Nemeses = append(c.Nemeses, f.Kind+"="+strings.Join(f.Names, "+"))
		}
	}
	all.mu.Lock()
	c.Points = maps.Clone(all.points)
	c.kinds = slices.Clone(all.kinds)
	slices.SortStableFunc(all.idle, func(a, b *cluster) int { return len(b.seeds) - len(a.seeds) })
	suits := func(o *cluster) bool { return o.shape == c.shape }
	if i := slices.IndexFunc(all.idle, suits); i >= 0 {
		c = all.idle[i]
		all.idle = slices.Delete(all.idle, i, i+1)
	}
	c.seen, c.stuck = seen, time.Now().Add(max(r.Time, r.FaultsUntil)+stuckAfter)
	c.last = !r.control
	all.busy = append(all.busy, c)
	keep := max(0, all.limit()-len(all.busy))
	if all.offer.Smallest > 0 { // the two sizes take turns
		keep++
	}
	keep = min(keep, len(all.idle))
	surplus := slices.Clone(all.idle[keep:])
	all.idle = all.idle[:keep]
	all.mu.Unlock()
	return c, stopAll(ctx, surplus)
}

// release keeps a cluster for the next round if nothing of this one can affect that, and otherwise
// stops it.
func (all *clusters) release(ctx context.Context, c *cluster, r round, res harness.Result,
) (err error) {
	c.seeds, c.bytes = append(c.seeds, r.Seed), c.bytes+res.Stats.OK*r.valueBytes()
	// A control run is too short for some checks, which says nothing against its nodes.
	undecided := r.control && res.Verdict == harness.Unknown && res.Trouble == "" &&
		res.Stats.OK > 0 && c.seen.serving()
	keep := (res.Verdict == harness.Valid || res.Thin || undecided) &&
		c.Reusable() && r.UpgradeFrom == "" &&
		len(c.seeds) < clusterRounds && c.bytes < clusterBytes &&
		!slices.ContainsFunc(res.Faults, func(f harness.FaultRecord) bool {
			return f.Fault.Does(lasting)
		})
	if !keep {
		err = c.Stop(ctx)
	}
	if res.Verdict == harness.Invalid && all.offer.Own {
		err = errors.Join(err, repro.SaveEarlier(res.Dir, c.runs))
	} else if run, unread := repro.RunOf(res); unread == nil {
		c.runs = append(c.runs, run)
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	c.kinds = failure.Union(c.kinds, failure.Under(res))
	if !all.offer.Own {
		all.kinds = c.kinds
	}
	if c.seen.overloaded.Load() && all.workers == 0 { // that can keep an outage from counting
		all.most = max(1, len(all.busy)-1)
	}
	addCounts(all.points, hunt.RunFinding(res).Points.Calls)
	all.busy = slices.DeleteFunc(all.busy, func(o *cluster) bool { return o == c })
	if keep {
		all.idle = append(all.idle, c)
	}
	return err
}

func stopAll(ctx context.Context, all []*cluster) (err error) {
	for _, c := range all {
		err = errors.Join(err, c.Stop(ctx))
	}
	return err
}
