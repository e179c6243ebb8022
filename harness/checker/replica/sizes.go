package replica

import (
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/invariantkind"
	"cartwheel/harness/history/diskrecord"
)

// vectorsStaySmall is the invariant that restarts and new disks do not make contexts and records
// grow without bound.
const vectorsStaySmall = "vectors-stay-small"

const (
	ownersMax        = 5  // of a key in a simulation
	prunedPerNodeMax = 32 // entries that a record keeps for old sessions, of each node number
)

// checkSizes reports the keys whose version vectors are too long in a quiescent cluster.
func checkSizes(x *index.Index, c *finding.Collector) {
	record, err := diskrecord.Decode(x.Disks)
	if err != nil || x.PendingWork != "" { // an index has a valid record or none
		return
	}

	for _, size := range record.Sizes {
		if what := describeOversize(size); what != "" {
			text := fmt.Sprintf("Invariant %s is violated by key %s: %s.", vectorsStaySmall, size.Key, what)
			c.Add(invariantkind.SkippedStep, 0, func() harness.Anomaly {
				return harness.Anomaly{Key: size.Key, Invariant: vectorsStaySmall, Ops: []int{}, Story: []string{text}}
			})
		}
	}
}

// describeOversize returns what is too large, or "". A vector needs an entry for each sibling, and
// for each owner that has coordinated a write since it started. A session adds only the entries of
// its floor.
func describeOversize(s diskrecord.Size) string {
	switch {
	case s.Session > s.Context:
		return fmt.Sprintf("its context has %d entries, and a read with that context as its floor returns %d",
			s.Context, s.Session)
	case s.Context > s.Siblings+ownersMax:
		return fmt.Sprintf("its context has %d entries for %d siblings", s.Context, s.Siblings)
	case s.Context > 0 && s.Stored > s.Context+prunedPerNodeMax*s.Nodes:
		return fmt.Sprintf("a record has %d entries of %d nodes", s.Stored, s.Nodes)
	}
	return ""
}
