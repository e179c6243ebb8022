package finalstate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
)

// Kinds of anomalies that a [ConvergenceCheck] reports.
const (
	DivergentKind      = "divergent"
	MissingReplicaKind = "missing-replica"
	StaleReplicaKind   = "stale-replica"
)

// SingleNodeReason is why a claim that nodes agree is not checked in a run with a single node.
const SingleNodeReason = "there was no second node to compare with"

// A ConvergenceCheck collects the final states of all keys. It leaves the keys that are [Lost] or
// [Resurrected] to the check of lost writes.
type ConvergenceCheck[R, W any] struct {
	// PendingWork is why the store was not quiescent, or "".
	PendingWork string
	// NeverRepairs limits the check to [UndisturbedConvergence].
	NeverRepairs bool

	found        *finding.Collector
	throughNodes bool

	keys, reads                                int
	converged, changing, unread, partlyRead    int
	answeredByAll, answeredBySeveral, unsteady int
	exempt, unconvergedUndisturbed             int
	// compared counts the keys that could have diverged: they were written, and read more than once.
	compared int
	// differOtherwise counts the keys on which nodes differ, and that the check of lost writes reports.
	differOtherwise int

	lateConvergence       []time.Duration // when the keys converged that had not in their first round
	readNodes, staleNodes map[harness.NodeID]bool
}

// NewConvergenceCheck returns a check that reports its anomalies to found. throughNodes means the
// same as in [finding.Terms].
func NewConvergenceCheck[R, W any](found *finding.Collector, throughNodes bool) *ConvergenceCheck[R, W] {
	return &ConvergenceCheck[R, W]{
		found: found, throughNodes: throughNodes,
		readNodes: make(map[harness.NodeID]bool), staleNodes: make(map[harness.NodeID]bool),
	}
}

// Add counts a key, and returns the kind of anomaly that the caller must report for it, or "".
func (c *ConvergenceCheck[R, W]) Add(k Key[R, W]) (kind string) {
	if !k.MustConverge(!c.NeverRepairs) {
		c.exempt++
		return ""
	}
	if c.throughNodes && (k.Class == Stale || k.Class == Divergent) && !k.isDisturbed() {
		c.unconvergedUndisturbed++
	}

	c.keys, c.reads = c.keys+1, c.reads+len(k.Reads)
	for _, r := range k.Reads {
		c.readNodes[k.adapter.Outcome(r).Node] = true
	}
	if len(k.Reads) > 1 {
		c.answeredBySeveral++
		if k.adapter.IsWritten() {
			c.compared++
		}
	}

	switch {
	case k.AllAnswered():
		c.answeredByAll++
	case len(k.Failed) > 0:
		c.partlyRead++
	default:
		c.unread++
	}

	switch k.Class {
	case Converged:
		c.converged++
		if at, isLate := k.convergedAt(); isLate {
			c.lateConvergence = append(c.lateConvergence, at)
		}
	case Changing:
		c.changing++
	case Stale:
		c.addStale(k)
		return StaleReplicaKind
	case Divergent:
		return DivergentKind
	case Lost, Resurrected:
		if k.Differ {
			c.differOtherwise++
		}
	case Unread:
	}
	return ""
}

func (c *ConvergenceCheck[R, W]) addStale(k Key[R, W]) {
	if len(k.UnsteadyNodes()) > 0 {
		c.unsteady++
		return
	}
	for _, n := range k.Nodes(k.Lagging) {
		c.staleNodes[n] = true
	}
}

// Finding returns the result of a check of reads through nodes, or of the nodes' own copies. loadEnd
// is called only if a key has converged late.
func (c *ConvergenceCheck[R, W]) Finding(loadEnd func() time.Duration) harness.Finding {
	keys := story.Count(c.keys, "key", "keys")
	figures := map[string]float64{"keys": float64(c.keys), "copies": float64(c.reads)}
	c.found.WithCases(c.compared)
	if !c.throughNodes {
		return c.found.Finding(story.Count(c.reads, "final copy", "final copies")+" of "+keys, c.doubts(), figures)
	}

	if c.compared == 0 && c.exempt > 0 && c.found.Total() == 0 {
		const why = "a fault or an error may have affected every written key: also run with --nemesis none"
		return harness.Finding{
			Verdict: harness.Valid, Unchecked: true, Summary: why, Figures: figures,
			Exempt: map[string]int{string(exemption.NoRepair): c.exempt},
		}
	}
	if c.NeverRepairs {
		keys = story.Count(c.keys, "unaffected key", "unaffected keys")
	}
	if c.unconvergedUndisturbed > 0 {
		figures[UndisturbedFigure] = float64(c.unconvergedUndisturbed)
	}

	var took []time.Duration
	if len(c.lateConvergence) > 0 {
		since := loadEnd()
		for _, at := range c.lateConvergence {
			took = append(took, at-since)
		}
	}
	finding.Percentiles(figures, "agreed_within_seconds", took, time.Duration.Seconds)

	checked := keys
	if len(c.readNodes) == 1 && c.partlyRead == 0 {
		checked += " by repeated reads through " + sortedNodes(c.readNodes) + " alone"
	}
	if c.converged == c.keys && c.keys > 0 {
		checked += story.Converged(len(took), slices.Max(append(took, 0)))
	}

	f := c.found.Finding(checked, c.doubts(), figures)
	switch {
	case f.Verdict == harness.Invalid:
		f.Summary = c.describeViolations(keys)
	case f.Verdict == harness.Valid && c.differOtherwise > 0:
		f.Summary = "the nodes differ on " + story.Count(c.differOtherwise, "key", "keys") +
			" with a lost write or a resurrected value"
		f.Unchecked = true
	case f.Unchecked && c.answeredBySeveral > 0:
		f.Summary = "no key was written"
	case f.Unchecked:
		f.Summary = SingleNodeReason
	}
	return f
}

func (c *ConvergenceCheck[R, W]) describeViolations(keys string) string {
	var clauses []string
	add := func(count int, what string) {
		if count > 0 {
			clauses = append(clauses, fmt.Sprintf("%d of %s %s", count, keys, what))
		}
	}

	add(c.found.Counts[StaleReplicaKind]-c.unsteady, "stayed stale, as read through "+sortedNodes(c.staleNodes))
	add(c.unsteady, "had varying answers through the same node, some of them stale")
	add(c.found.Counts[DivergentKind], "diverged between nodes")
	return strings.Join(clauses, "; ")
}

func (c *ConvergenceCheck[R, W]) doubts() (doubts []string) {
	add := func(count int, why string) {
		if count > 0 {
			doubts = append(doubts, story.Count(count, "key", "keys")+" "+why)
		}
	}

	everywhere := "on every replica"
	if c.throughNodes {
		everywhere = "through every node"
	}
	add(c.unread, "not read at the end")
	add(c.partlyRead, "not read "+everywhere+" at the end")

	if c.PendingWork != "" {
		add(c.changing, "still changing when the run ended: "+c.PendingWork)
	} else {
		add(c.changing, "changed between the last final reads, perhaps by an indeterminate write")
	}

	switch {
	case c.throughNodes && c.answeredByAll == 0:
		doubts = append(doubts, "no key was read through every node at the end")
	case !c.throughNodes && c.answeredBySeveral == 0:
		doubts = append(doubts, "no key was read on two replicas at the end")
	}
	return doubts
}

func sortedNodes(nodes map[harness.NodeID]bool) string {
	return story.Nodes(slices.Sorted(maps.Keys(nodes)))
}
