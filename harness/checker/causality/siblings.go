package causality

import (
	"context"
	"fmt"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
)

// TooManySiblings is the kind of anomaly that [Siblings] finds: a response has more siblings than
// there were concurrent writes.
const TooManySiblings = "too-many-siblings"

// Siblings checks that a get returns no more siblings than there were concurrent writers (section
// 4.4 of the paper). From a chain of writes in which each supersedes the previous one, a get may
// return at most one. It may return none if another sibling supersedes the end of the chain.
// Anything more is a sibling explosion, which clients cannot stop by merging. The checker also
// measures the number of live siblings: a high number within the bound means that clients write
// without reading.
func Siblings() harness.Checker { return index.NewKeyChecker("siblings", checkSiblingCounts) }

func checkSiblingCounts(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(TooManySiblings)
	var keys, reads, shown, branched, most int
	byKey := make(map[string]int)
	for k := range x.AllKeys() {
		if ctx.Err() != nil {
			break
		}

		readsBefore, mostOfKey := reads, 0
		for i := range k.Answers {
			a := &k.Answers[i]
			if !a.IsGet() {
				continue
			}
			n := int(a.Live)
			reads++
			shown += n
			if n > 1 {
				branched++
			}
			most = max(most, n)
			mostOfKey = max(mostOfKey, n)
			if shown, bound := siblingCountAndBound(k, a, x.Terms.MayApplyTwice); shown > bound {
				explain := func() harness.Anomaly { return explainTooManySiblings(k, a, shown, bound) }
				c.NoteKey(TooManySiblings, k.Name, explain)
				c.Add(TooManySiblings, shown, explain)
			}
		}

		if reads > readsBefore {
			keys++
		}
		if mostOfKey > 1 {
			finding.KeepGreatest(byKey, k.Name, mostOfKey)
		}
	}

	if reads == 0 {
		return doubt.IfUnknown(finding.Unknown("no get succeeded"), doubt.NothingToCheck)
	}

	mean := float64(shown) / float64(reads)
	checked := story.Count(reads, "get", "gets") + " of " + story.Count(keys, "key", "keys")
	f := c.WithCases(reads).Finding(checked, nil, map[string]float64{
		"reads": float64(reads), "siblings_mean": mean, "siblings_max": float64(most),
		"branched_reads": float64(branched),
	})

	// Replace the generic summary with the sibling statistics, which are more useful.
	if rest, ok := strings.CutPrefix(f.Summary, "checked "+checked); ok {
		f.Summary = fmt.Sprintf("%s showed %.2f siblings on average and %d at most; %d showed more than one%s",
			checked, mean, most, branched, rest)
	}

	for _, key := range finding.Greatest(byKey) {
		f.Figures["siblings_max/"+key] = float64(byKey[key])
	}
	return f
}
