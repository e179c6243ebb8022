package property

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/story"
)

// CopyClaims are the names of the claims about the nodes' own copies.
type CopyClaims struct {
	N, W, Zones, WPerZone, Converges, Owners, NoRollbacks, Durable string

	Readable string // is listed only if no copy could be read, and the store claims nothing else
}

// ClaimsOfCopies returns the names of all claims, also of those that a store does not make.
func ClaimsOfCopies(claimed harness.Replication) CopyClaims {
	return CopyClaims{
		N: fmt.Sprint("N = ", claimed.N), W: fmt.Sprint("W = ", claimed.W), Zones: zoneSpreadClaimName(claimed.Zones),
		WPerZone: fmt.Sprintf("W = %d in each zone", claimed.WPerZone), Converges: "convergence without reads",
		Owners: "known owners", NoRollbacks: "no replica rollbacks", Durable: DurableReplicasRequirement.Claim,
		Readable: "local copies",
	}
}

func (c *replicasCheck) initClaimCounts() {
	counter := func(name, singular, plural string) claim.CaseCounter {
		return claim.CaseCounter{Name: name, Singular: singular, Plural: plural}
	}

	names := ClaimsOfCopies(c.terms.Replication)
	c.replicaCountCases = counter(names.N, "key", "keys")
	c.writeQuorumCases = counter(names.W, "write", "writes")
	c.spread = counter(names.Zones, "key", "keys")
	c.writtenInZones = counter(names.WPerZone, "write", "writes")
	c.convergenceCases = counter(names.Converges, "key", "keys")
	c.knownOwnerCases = counter(names.Owners, "key", "keys")
	c.agreed = counter(names.Owners, "key with two lists of owners", "keys with two lists of owners that could differ")
	c.noRollbackCases = counter(names.NoRollbacks, "pair of reads", "pairs of reads")
	c.durabilityCases = counter(names.Durable, "pair of reads", "pairs of reads")
}

// claims returns the results of the claims in the terms, and of the optional functions that the
// client offers for checking these claims.
func (c *replicasCheck) claims() []harness.ClaimResult {
	all, notLocal := []harness.ClaimResult{}, c.localityDoubts()
	add := func(isClaimed bool, r harness.ClaimResult, doubts ...string) {
		switch doubts = slices.Concat(notLocal, doubts); {
		case !isClaimed:
			return
		case len(doubts) > 0 && r.Outcome != harness.ClaimViolated:
			r.Outcome, r.Detail, r.Undecided = harness.ClaimNotChecked, strings.Join(doubts, "; "), true
		case c.nonEmptyReads == 0:
			r.Detail = c.explainNoCopies()
		}
		all = append(all, r)
	}

	claimed, hasCopies := c.terms.Replication, c.nonEmptyReads > 0
	failure := story.With("get-local failed: ", c.firstReadError)
	add(claimed.N > 0, c.replicaCountCases.Result(cmp.Or(failure, "if the store is slow to replicate, raise --settle")),
		c.underReplicationDoubts(c.replication)...)
	add(claimed.W > 0 && !claimed.Sloppy,
		c.writeQuorumCases.Result(cmp.Or(failure, "leave more time between faults, or lower --rate")),
		c.unsampledWorkloadDoubts()...)
	add(claimed.Zones > 0, c.spread.Result(cmp.Or(failure, c.ownersProblem, "have the client answer owners")))
	add(claimed.WPerZone > 0, c.writtenInZones.Result(failure), c.unsampledWorkloadDoubts()...)
	add(claimed.Converges, c.convergenceCases.Result(cmp.Or(failure, "raise --settle")), c.convergenceDoubts()...)
	add(c.claimsReplication() && hasCopies, c.noRollbackCases.Result(""))
	add(c.terms.DurableReplicas, c.durabilityCases.Result("add a fault that kills nodes, such as --nemesis power"),
		c.durabilityDoubts...)
	add(c.terms.Has(harness.Owners) && hasCopies, c.ownersResult())

	if len(all) == 0 && !hasCopies {
		all = append(all, claim.NotChecked(ClaimsOfCopies(claimed).Readable, c.explainNoCopies()))
	}
	return all
}

// ownersResult returns whether the owners were known, and the answers of several nodes agreed on them.
func (c *replicasCheck) ownersResult() harness.ClaimResult {
	known := c.knownOwnerCases.Result(cmp.Or(c.ownersProblem, "the nodes named no owners, or different ones"))
	switch agreed := c.agreed.Result(""); {
	case agreed.Outcome == harness.ClaimViolated:
		return agreed
	case known.Outcome != harness.ClaimHeld:
		return known
	case agreed.Outcome != harness.ClaimHeld:
		return claim.PartlyChecked(known, agreed.Detail)
	default:
		return agreed
	}
}

// replicationCounts has, by workload, how many written keys have a copy after the load, and how
// many of those have too few.
type replicationCounts map[string]struct{ stored, short int }

func (all replicationCounts) add(k *sampledKey, p keyPlacement) {
	if p.copiesWithValue == 0 || len(k.acked) == 0 {
		return
	}

	counts := all[k.workload()]
	counts.stored++
	if p.copiesWithValue < p.want {
		counts.short++
	}
	all[k.workload()] = counts
}

// underReplicationDoubts returns a doubt for each workload in which most keys have fewer than N
// copies, although no fault can have kept a write from a node.
func (s *copySamples) underReplicationDoubts(counts replicationCounts) (doubts []string) {
	if len(s.faults) > 0 {
		return nil
	}

	for _, workload := range slices.Sorted(maps.Keys(counts)) {
		short, stored := counts[workload].short, counts[workload].stored
		if 2*short > stored {
			doubts = append(doubts, fmt.Sprintf("%d of %s%s had fewer copies, without any fault: if the "+
				"store is slow to replicate, raise --settle",
				short, story.Count(stored, "key", "keys"), story.With(" in ", workload)))
		}
	}
	return doubts
}

// unsampledWorkloadDoubts returns a doubt for each workload whose copies could never be read during
// the load.
func (s *copySamples) unsampledWorkloadDoubts() (doubts []string) {
	const attemptsMin = 5 // fewer attempts may all have failed because of faults
	for _, workload := range slices.Sorted(maps.Keys(s.failedInLoad)) {
		if s.readInLoad[workload] == 0 && s.failedInLoad[workload] >= attemptsMin && s.nonEmptyReads > 0 {
			doubts = append(doubts, fmt.Sprintf("get-local failed throughout the load%s: %s",
				story.With(" in ", workload), s.firstReadError))
		}
	}
	return doubts
}

// explainNoCopies says why no read of a local copy has shown a value.
func (s *copySamples) explainNoCopies() string {
	switch {
	case s.terms.Model != "" && !s.terms.Has(harness.GetLocal):
		return "the client has no get-local: add it, or remove replication from the target file"
	case s.keyCount == 0:
		return "the run has read no local copies"
	case s.firstReadError != "":
		return "get-local failed: " + s.firstReadError
	}
	return "get-local never showed a value"
}
