package hunt

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/verdict/failure"
)

const (
	// A cluster is replaced after so many rounds or bytes of values, before its logs get long or
	// its disks fill.
	roundsPerClusterMax = 50
	clusterBytes        = 400 << 20
	// controlBytesMax is the same for a control run, whose values would slow every later restart and
	// test nothing more.
	controlBytesMax = 16 << 20
)

// A pooledCluster is the nodes of consecutive rounds.
type pooledCluster struct {
	launch.Series
	name           string // that of its first run; empty for nodes that the hunt cannot replace
	shape          clusterShape
	seeds          []uint64    // of its rounds so far
	runs           []repro.Run // the same, for replays
	pastFaultKinds []string    // of the faults that its nodes have had
	bytes          int
	observer       *historyObserver // of the running round

	lastRound         round
	hasChangedMembers bool // a change of that round has stayed
	// mayCheckRedundancy is set if the nodes have had faults, and all of them must still work.
	mayCheckRedundancy bool
}

// A clusterShape is what all rounds on one cluster have in common.
type clusterShape struct {
	nodes                 int
	settings, upgradeFrom string
	forSearch, onBaseline bool
	onlyFaults            string // the kinds for which it is prepared; empty: all kinds
}

func (r round) clusterShape() clusterShape {
	shape := clusterShape{
		nodes: r.Nodes, settings: fmt.Sprint(r.Settings), upgradeFrom: r.UpgradeFrom,
		forSearch: r.isPartOfSearch(), onBaseline: r.OnBaseline,
	}
	if r.IsNarrow {
		shape.onlyFaults = r.Nemesis
	}
	return shape
}

// canRun reports whether a round may run on an idle cluster. The failure of a control run or a
// replay must not be the effect of other faults than its own.
func (c *pooledCluster) canRun(r round) bool {
	if c.shape != r.clusterShape() || r.NeedsNewCluster || r.Purpose == forStuckChange {
		return false
	}
	return r.countsAsSeedRun() || containsAll(failure.FaultKinds(r.Faults), c.pastFaultKinds)
}

// clusterPool keeps track of the clusters of a hunt.
type clusterPool struct {
	offer              launch.Offer
	limit              clusterLimit
	idle, busy         []*pooledCluster
	externalFaultKinds []string // of the faults of nodes that the hunt cannot replace
}

// acquire returns the oldest cluster that suits a round, or one that has not been started. The
// caller must stop the surplus clusters, which are idle and no longer needed.
func (all *clusterPool) acquire(r round, seen *historyObserver) (c *pooledCluster, surplus []*pooledCluster) {
	c = &pooledCluster{shape: r.clusterShape()}
	for _, f := range all.offer.Faults {
		if r.IsNarrow && !engine.ListsFaultKind(r.Nemesis, f.Kind) {
			continue
		}

		c.Nemeses = append(c.Nemeses, f.Kind)
		if len(f.Names) > 0 {
			c.Nemeses = append(c.Nemeses, f.Kind+"="+strings.Join(f.Names, "+"))
		}
	}

	c.pastFaultKinds = slices.Clone(all.externalFaultKinds)
	slices.SortStableFunc(all.idle, func(a, b *pooledCluster) int { return len(b.seeds) - len(a.seeds) })
	suits := func(idle *pooledCluster) bool { return idle.canRun(r) }
	if i := slices.IndexFunc(all.idle, suits); i >= 0 {
		c = all.idle[i]
		all.idle = slices.Delete(all.idle, i, i+1)
	}

	c.observer, all.busy = seen, append(all.busy, c)
	return c, all.removeSurplus(r)
}

// removeSurplus removes the idle clusters that are not worth keeping once a round has begun, and
// returns them. A replay keeps only a cluster for the other build's replays.
func (all *clusterPool) removeSurplus(r round) (surplus []*pooledCluster) {
	room := max(0, all.limit.now-len(all.busy))
	if r.Purpose == forComparison && all.limit.most > 1 && all.limit.hasMemoryForCluster() {
		room = 1
	} else if r.isOnSmallestCluster(all.offer) && r.isPartOfSearch() { // the next round needs the full size
		room++
	}

	var kept []*pooledCluster
	for _, c := range all.idle {
		isUseful := c.shape.forSearch
		if r.Purpose == forComparison {
			isUseful = !c.shape.forSearch && c.shape.onBaseline != r.OnBaseline
		}

		if isUseful && len(kept) < room {
			kept = append(kept, c)
		} else {
			surplus = append(surplus, c)
		}
	}
	all.idle = kept
	return surplus
}

// recordRun adds a run to the cluster's past, while the run's folder still exists. If the run has
// failed on nodes that a replay can start again, recordRun saves that past in its folder.
func (c *pooledCluster) recordRun(r round, res harness.Result, own bool) error {
	if c.bytes += res.Stats.OK * r.valueBytes(); !r.isRedundancyCheck() { // that has the seed of another run
		c.seeds = append(c.seeds, r.Seed)
	}
	c.pastFaultKinds = failure.Union(c.pastFaultKinds, failure.BegunFaultKinds(res))
	c.lastRound, c.hasChangedMembers = r, slices.ContainsFunc(res.Plan.Schedule, harness.Fault.Stays)
	c.mayCheckRedundancy = r.isPartOfSearch() && len(c.pastFaultKinds) > 0 && c.isHealthyAfter(res) &&
		!slices.ContainsFunc(res.Faults, func(f harness.FaultRecord) bool {
			return f.Fault.Diskless || f.Fault.Does(harness.RunsUserCode)
		})
	if own {
		setDefault(&c.name, relativeRunPath(res.Dir))
	}

	if !r.isPartOfSearch() { // a replay stands for itself
		return nil
	}
	if res.Verdict == harness.Invalid && own {
		return repro.SaveEarlierRuns(res.Dir, c.runs)
	}
	if run, readErr := repro.RunOf(res); readErr == nil {
		c.runs = append(c.runs, run)
	}
	return nil
}

// isHealthyAfter reports whether a run has found nothing wrong, and has left no node down or
// damaged.
func (c *pooledCluster) isHealthyAfter(res harness.Result) bool {
	return (res.Verdict == harness.Valid || res.Thin) && c.Reusable()
}

// isReusableAfter reports whether nothing of a run can affect a later run on the same cluster.
func (c *pooledCluster) isReusableAfter(r round, res harness.Result) bool {
	passed := res.Verdict == harness.Valid || res.Thin
	isHealthy := res.Trouble == "" && res.Stats.OK > 0 && c.observer.allNodesServe()

	switch r.Purpose {
	case forControl: // it is too short for some checks, which says nothing against its nodes
		passed = passed || res.Verdict == harness.Unknown && isHealthy
	case forComparison: // the next replay has new keys, but the same schedule with the same members
		passed = (passed || res.Verdict == harness.Invalid && len(res.Doubts) == 0) &&
			isHealthy && !nodesFailed(res) && !r.MayHaveEffect(harness.ChangesMembers)
	case forStuckChange, forTrialStart:
		return false
	}

	// An episode restarts the nodes whose disks have failed, and then reads all that they have.
	lasting := lastingEffects
	if r.Purpose == forEpisode {
		lasting &^= harness.ImpairsDisk
	}

	isLasting := func(f harness.FaultRecord) bool { return f.Fault.Does(lasting) || f.Fault.Diskless }
	slowsRestarts := r.Purpose == forControl && res.Stats.OK*r.valueBytes() > controlBytesMax
	return passed && !slices.ContainsFunc(res.Faults, isLasting) && !slowsRestarts && c.Reusable() &&
		r.UpgradeFrom == "" && len(c.seeds) < roundsPerClusterMax && c.bytes < clusterBytes
}

// release takes back a cluster after a run. Unless keep is set, the caller has stopped it.
func (all *clusterPool) release(c *pooledCluster, keep bool) {
	if !all.offer.StartsNodes {
		all.externalFaultKinds = c.pastFaultKinds
	}
	all.busy = slices.DeleteFunc(all.busy, func(o *pooledCluster) bool { return o == c })
	if keep {
		all.idle = append(all.idle, c)
	}
}
