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

func (c *replicasCheck) initClaimCounts() {
	keys := func(name string) claim.CaseCounter {
		return claim.CaseCounter{Name: name, Singular: "key", Plural: "keys"}
	}
	copies := func(name string) claim.CaseCounter {
		return claim.CaseCounter{Name: name, Singular: "pair of reads", Plural: "pairs of reads"}
	}
	claimed := c.terms.Replication
	c.replicaCountCases = keys(fmt.Sprint("N = ", claimed.N))
	c.writeQuorumCases = claim.CaseCounter{Name: fmt.Sprint("W = ", claimed.W), Singular: "write", Plural: "writes"}
	c.spread = keys(zoneSpreadClaimName(claimed.Zones))
	c.writtenInZones = c.writeQuorumCases
	c.writtenInZones.Name = fmt.Sprintf("W = %d in each zone", claimed.WPerZone)
	c.convergenceCases = keys("convergence without reads")
	c.knownOwnerCases = keys("known owners")
	c.agreed = c.knownOwnerCases
	c.noRollbackCases = copies("no replica rollbacks")
	c.durabilityCases = copies("durable replicas")
}

// claims returns the results of the claims in the terms, and of the optional functions that the
// client offers for checking these claims.
func (c *replicasCheck) claims() []harness.ClaimResult {
	claimed := c.terms.Replication
	all, notLocal := []harness.ClaimResult{}, c.localityDoubts()

	// add lists a claim. exercised is false if the run's flags may be why the claim was not
	// checked.
	add := func(count claim.CaseCounter, exercised bool, advice string, doubts ...string) {
		r := count.Result(advice)
		if doubts = slices.Concat(notLocal, doubts); len(doubts) > 0 && r.Outcome != harness.ClaimViolated {
			all = append(all, claim.NotChecked(r.Name, strings.Join(doubts, "; ")))
			return
		}
		if c.nonEmptyReads == 0 {
			r.Detail = c.explainNoCopies()
		}
		sampled := c.keyCount > 0 || !c.terms.Has(harness.GetLocal)
		r.Unexercised = r.Outcome == harness.ClaimNotChecked && !(exercised && sampled)
		all = append(all, r)
	}

	failure := story.With("get-local failed: ", c.firstReadError)

	// A run with too few nodes can violate a claim, but cannot confirm it.
	needsNodes := func(least int) {
		if last := &all[len(all)-1]; len(c.nodes) < least && last.Outcome == harness.ClaimHeld {
			*last = claim.NotExercised(last.Name,
				fmt.Sprintf("it needs %d nodes, and the run has %d", least, len(c.nodes)))
		}
	}
	if claimed.N > 0 {
		add(c.replicaCountCases, true, cmp.Or(failure, "if the store is slow to replicate, raise --settle"),
			c.underReplicationDoubts(c.replication)...)
		needsNodes(claimed.N)
	}

	switch {
	case claimed.W > 0 && claimed.Sloppy:
		all = append(all,
			claim.NotExercised(c.writeQuorumCases.Name,
				"hints count towards a sloppy quorum, and get-local need not show them"))
	case claimed.W > 0:
		add(c.writeQuorumCases, true, cmp.Or(failure, "leave more time between faults, or lower --rate"),
			c.unsampledWorkloadDoubts()...)
		needsNodes(claimed.W)
	}

	zones := len(c.terms.Zones.Among(c.nodes))
	switch {
	case claimed.Zones > 0 && zones < 2:
		all = append(all, claim.NotExercised(c.spread.Name, "it needs two zones: pass --zones"))
	case claimed.Zones > 0:
		add(c.spread, true, cmp.Or(failure, c.ownersProblem, "have the client answer owners"))
		if name := zoneSpreadClaimName(claimed.Zones); name != c.spread.Name {
			all = append(all, claim.NotExercised(name, "the nodes are in fewer zones: pass --zones"))
		}
	}

	switch {
	case claimed.WPerZone > 0 && zones == 0:
		all = append(all, claim.NotExercised(c.writtenInZones.Name, NoZonesReason))
	case claimed.WPerZone > 0:
		add(c.writtenInZones, true, failure, c.unsampledWorkloadDoubts()...)
	}

	if claimed.Converges {
		add(c.convergenceCases, true, cmp.Or(failure, "raise --settle"), c.convergenceDoubts()...)
		needsNodes(2)
	}
	if c.claimsReplication() && c.nonEmptyReads > 0 {
		add(c.noRollbackCases, false, "")
	}
	if c.terms.DurableReplicas {
		add(c.durabilityCases, false, "add a fault that kills nodes, such as --nemesis power", c.durabilityDoubts...)
	}

	if c.terms.Has(harness.Owners) && c.nonEmptyReads > 0 {
		add(c.knownOwnerCases, claimed.N > 0 || claimed.W > 0,
			cmp.Or(c.ownersProblem, "the nodes named no owners, or different ones"))
		// Knowing the owners is not enough: the claim holds only if the answers of several nodes
		// were compared and agree. So report the result of that comparison instead.
		if last := &all[len(all)-1]; last.Outcome == harness.ClaimHeld || c.found.Counts[ConflictingOwners] > 0 {
			*last = c.agreed.Result("")
			last.Unexercised = last.Outcome == harness.ClaimNotChecked
		}
	}

	if len(all) == 0 && c.nonEmptyReads == 0 {
		all = append(all, claim.NotExercised("local copies", c.explainNoCopies()))
	}
	return all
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
		return "this workload reads no local copies"
	case s.firstReadError != "":
		return "get-local failed: " + s.firstReadError
	}
	return "get-local never showed a value"
}
