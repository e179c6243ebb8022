package property

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/optional"
)

var _ optional.MinimalExplainer = replicasChecker{}

// Kinds of anomalies that only [ReplicasChecker] finds.
const (
	// UnderReplicated is a write that was acknowledged with fewer than W copies.
	UnderReplicated = "under-replicated-write"
	// ForgottenWrite is an acknowledged write that a node's own copy showed before a crash, and
	// lacked after the restart.
	ForgottenWrite = "forgotten-write"
)

// ReplicasChecker checks the samples of the nodes' own copies, see [harness.Workload.CrashReads].
// An anomaly is a violation only if the terms include a claim that forbids the anomaly. The keys of
// the history may have different data types.
func ReplicasChecker(terms harness.Terms) harness.Checker {
	return replicasChecker{batch.NewChecker("replicas", func(ctx context.Context, h *batch.History) harness.Finding {
		return checkReplicas(ctx, terms, h)
	})}
}

type replicasChecker struct{ batch.Checker }

// ExplainsMinimally marks the explanations as complete: each has a write and a few reads.
func (replicasChecker) ExplainsMinimally() {}

// A replicasCheck is the state of one check.
type replicasCheck struct {
	*copySamples
	found     *finding.Collector            // only counts
	examples  map[string]*finding.Collector // by workload, see [sampledKey.workload]
	losses    []copyLoss
	unclaimed map[string]int // by kind: anomalies that no claim forbids

	durabilityDoubts []string // why the claim of durable replicas could not be decided
	locality         localityEvidence

	convergenceWaitOver bool // the wait for the copies to converge is over
	undecided           undecidedKeyCounts
	replication         replicationCounts

	comparedReadPairs, pairsAcrossCrash int // pairs of successive reads of a copy

	// The cases of each claim, see [replicasCheck.claims].
	replicaCountCases, writeQuorumCases, convergenceCases claim.CaseCounter
	knownOwnerCases, noRollbackCases, durabilityCases     claim.CaseCounter
	spread, writtenInZones, agreed                        claim.CaseCounter

	// readAcrossCrash is set if some copy was read both before and after a crash, even if its node
	// did not own the key.
	readAcrossCrash bool
}

// copyAnomalyTexts has the summary text of each kind of anomaly, the worst kind first. If no claim
// forbids a kind, the kind causes a warning if it has advice, and is otherwise only counted.
var copyAnomalyTexts = []struct{ kind, one, many, text, advice string }{
	{UnderReplicated, "write", "writes", "had fewer than W copies when acknowledged", ""},
	{
		ForgottenWrite, "local copy", "local copies", "lost an acknowledged write in a crash",
		"if a replica should keep what it has shown, pass --durable-replicas",
	},
	{
		replica.CopyWentBack, "local copy", "local copies", "went back or vanished without a crash",
		"if a replica should keep what it has shown, state replication in the target file",
	},
	{
		causality.FailedVisible, "local copy", "local copies", "showed a write that had failed",
		"to see whether clients get such writes too, pass --workload unique",
	},
	{ConflictingOwners, "key", "keys", "had different owners according to different nodes", ""},
	{TooFewZones, "key", "keys", "had replicas in too few zones", ""},
	{finalstate.MissingReplicaKind, "key", "keys", "lacked a copy on an owner before the final reads", ""},
	{finalstate.DivergentKind, "key", "keys", "differed between owners before the final reads", ""},
}

func copyAnomalyKinds() (kinds []string) {
	for _, a := range copyAnomalyTexts {
		kinds = append(kinds, a.kind)
	}
	return kinds
}

// report records a violation in a key.
func (c *replicasCheck) report(k *sampledKey, kind string, rank int, explain func() harness.Anomaly) {
	if c.examples[k.workload()] == nil {
		c.examples[k.workload()] = finding.Collect(finding.Terms{}, copyAnomalyKinds()...)
	}
	c.examples[k.workload()].Add(kind, rank, explain)
	c.found.Add(kind, rank, explain)
}

func (c *replicasCheck) reportIfClaimed(
	k *sampledKey, kind string, claimed bool, rank int, explain func() harness.Anomaly,
) {
	if claimed {
		c.report(k, kind, rank, explain)
	} else {
		c.unclaimed[kind]++
	}
}

// examplesOfAllWorkloads returns the examples, the worst kind first. In a mixed run, the first
// example of each kind and workload also stands for the violations that have none.
func (c *replicasCheck) examplesOfAllWorkloads() (all []harness.Anomaly) {
	for _, workload := range slices.Sorted(maps.Keys(c.examples)) {
		f := c.examples[workload].Finding("", nil, nil)
		for i, a := range f.Anomalies {
			if workload != "" && (i == 0 || f.Anomalies[i-1].Kind != a.Kind) {
				a.Count = 1 + max(0, f.Counts[a.Kind]-finding.ExamplesMax)
			}
			all = append(all, a)
		}
	}

	severity := func(a harness.Anomaly) int { return slices.Index(copyAnomalyKinds(), a.Kind) }
	slices.SortStableFunc(all, func(a, b harness.Anomaly) int { return severity(a) - severity(b) })
	return all
}

func checkReplicas(ctx context.Context, terms harness.Terms, h *batch.History) harness.Finding {
	s := collectSamples(ctx, terms, h)
	c := s.checkAllBatches(ctx)

	// Two discoveries about one key change the rules for all keys, also in earlier batches.
	if !h.InMemory() && s.indexFailed {
		s.undoesWrites = false
		c = s.checkAllBatches(ctx)
	}
	if !h.InMemory() && s.undoesWrites && terms.Replication.W > 0 {
		c = s.checkAllBatches(ctx)
	}
	if c == nil {
		return finding.Unknown("the check was cut short: %v", context.Cause(ctx))
	}

	// A script does not announce its crashes, so the run cannot read copies ahead of them.
	_, scripted := script.OutcomeOf(s.outline)
	if c.hasUserClaims() && terms.DurableReplicas && !c.readAcrossCrash && c.hadCrash() && !scripted {
		c.durabilityDoubts = []string{"no copy could be read both before a crash and after it"}
	}
	return c.buildFinding()
}

// checkAllBatches returns nil if ctx ends before all copies have been followed.
func (s *copySamples) checkAllBatches(ctx context.Context) *replicasCheck {
	c := &replicasCheck{
		copySamples:         s,
		found:               finding.Collect(finding.Terms{}, copyAnomalyKinds()...),
		examples:            make(map[string]*finding.Collector),
		unclaimed:           make(map[string]int),
		convergenceWaitOver: s.hasFinalReads && !mayStillConverge(s.outline),
		replication:         make(replicationCounts),
		locality:            localityEvidence{attempts: make(map[harness.NodeID][]copyAttempt)},
	}
	c.found.CountsOnly = true
	c.initClaimCounts()
	if c.nonEmptyReads == 0 { // the client may not support this data type
		return c
	}

	for lines, keys := range s.batches() {
		c.computeCausalOrder(ctx, lines)
		for _, k := range keys {
			if ctx.Err() != nil {
				return nil
			}
			c.noteLocality(k)
			c.markIfLostAtEnd(k)
			for _, n := range slices.Sorted(maps.Keys(k.copies)) {
				c.checkSuccessiveReads(k, n)
				if slices.ContainsFunc(k.copies[n], k.showsFailedWrite) {
					c.unclaimed[causality.FailedVisible]++
				}
			}
		}
		c.reportLosses()

		for _, k := range keys {
			if ctx.Err() == nil {
				c.checkWriteQuorums(k)
			}
			c.compareOwnerCopies(k)
		}
	}
	return c
}

// showsFailedWrite reports whether a copy shows a write that had failed before the read. No claim
// forbids that, because a store may hide such a write from clients until it has rolled it back.
func (k *sampledKey) showsFailedWrite(read *operation) bool {
	return slices.ContainsFunc(read.shown, func(value string) bool {
		at, hasFailed := k.failedAt[value]
		return hasFailed && at < read.inv.Time && k.byValue[value] == nil
	})
}

// hadCrash reports whether a fault killed a node that then had to keep its copies. A crash during a
// hook does not count, because no read of that time does.
func (s *copySamples) hadCrash() bool {
	isHook := func(restart timeline.Span) bool { return restart.Does(harness.RunsTask) }
	hasHitIntactNode := func(kill timeline.Span) bool {
		return slices.ContainsFunc(kill.Nodes, func(n harness.NodeID) bool {
			ranHook := slices.ContainsFunc(s.restarts.On(n, kill.From, kill.From), isHook)
			return !ranHook && s.exemptionForLoss(n, kill.From, kill.To) == ""
		})
	}
	return !s.changesMembers() && slices.ContainsFunc(s.faults.With(harness.KillsNodes).Spans(), hasHitIntactNode)
}

// hasUserClaims reports whether a user has stated the claims, and so expects to hear which were not
// checked. The claims of the reference store follow from its workload.
func (c *replicasCheck) hasUserClaims() bool { return c.terms.Model != "" }

func (c *replicasCheck) buildFinding() harness.Finding {
	checked := fmt.Sprintf("%s of %s, %d of them against an earlier read, %d across a crash",
		story.Count(c.successfulReads, "local copy", "local copies"),
		story.Count(c.keyCount, "key", "keys"), c.comparedReadPairs, c.pairsAcrossCrash)
	counted := c.writeQuorumCases.Result("").Checked
	if claimed := c.terms.Replication; counted > 0 && claimed.W <= len(c.nodes) {
		checked += fmt.Sprintf(", and W = %d for %s", claimed.W, story.Count(counted, "write", "writes"))
	}
	if c.nonEmptyReads == 0 {
		checked = "no local copy: " + c.explainNoCopies()
	}

	doubts := slices.Concat(c.localityDoubts(), c.convergenceDoubts(), c.durabilityDoubts)
	f := c.found.Finding(checked, doubts, map[string]float64{
		"copies": float64(c.successfulReads), "compared": float64(c.comparedReadPairs), "writes": float64(counted),
	})
	f.Anomalies, f.Unchecked = c.examplesOfAllWorkloads(), c.nonEmptyReads == 0
	if c.undecided.changedLate > 0 {
		f = doubt.IfUnknown(f, doubt.StillConverging)
	}
	if c.hasUserClaims() {
		f.Claims = c.claims()
	}

	var violated, allowed []string
	for _, a := range copyAnomalyTexts {
		if n := c.found.Counts[a.kind]; n > 0 {
			violated = append(violated, story.Count(n, a.one, a.many)+" "+a.text)
		}
		if n := c.unclaimed[a.kind]; n > 0 {
			text := story.Count(n, a.one, a.many) + " " + a.text
			allowed, f.Figures["measured/"+a.kind] = append(allowed, text), float64(n)
			if a.advice != "" && c.hasUserClaims() {
				f.Warnings, f.Unsatisfied = append(f.Warnings, text+": "+a.advice), true
			}
		}
	}

	f.Summary = cmp.Or(strings.Join(violated, "; "),
		f.Summary+story.With("; allowed by the store's claims: ", strings.Join(allowed, ", ")))
	return f
}
