package causality

import (
	"fmt"
	"slices"
	"sort"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/story"
)

// siblingCountAndBound returns the number of siblings in an answer, including tombstones, and the
// maximum that is possible. The maximum allows one sibling for each chain whose latest write is not
// superseded by a sibling. It returns 0, 0 if no sibling is a phantom, a duplicate or superseded.
//
// Writes that the store may have stored twice do not count, nor do those from old disks.
func siblingCountAndBound(k *index.Key, a *index.Answer, doubles bool) (shown, bound int) {
	seen := slices.DeleteFunc(slices.Clone(k.ObservedWrites(a)), func(s int32) bool {
		return s == index.Ambiguous ||
			s >= 0 && (mayBeAppliedTwice(&k.Writes[s], doubles) || a.MayHaveReturned(&k.Writes[s]))
	})
	if len(seen) < 2 || !slices.ContainsFunc(seen, func(s int32) bool {
		return excessSiblingReason(k, seen, s) != ""
	}) {
		return 0, 0
	}

	for c, chain := range k.Chains {
		n := sort.Search(len(chain), func(i int) bool { return k.Writes[chain[i]].Inv > a.Done })
		for n > 0 && !k.Writes[chain[n-1]].Effective() {
			n--
		}
		if n > 0 && (int(a.Covered.At(int32(c))) < n ||
			slices.Contains(seen, chain[n-1]) && !isSupersededByAny(k, seen, chain[n-1])) {
			bound++
		}
	}
	return len(seen), bound
}

// isSupersededByAny reports whether one of the writes in seen supersedes write s.
func isSupersededByAny(k *index.Key, seen []int32, s int32) bool {
	return slices.ContainsFunc(seen, func(t int32) bool {
		return t >= 0 && k.Writes[t].Supersedes(&k.Writes[s])
	})
}

// excessSiblingReason returns the reason why sibling s should not be there, or "".
func excessSiblingReason(k *index.Key, seen []int32, s int32) string {
	switch {
	case s < 0:
		return "it was never written"
	case isSupersededByAny(k, seen, s):
		return "another one supersedes it"
	}

	n := 0
	for _, t := range seen {
		if t == s {
			n++
		}
	}

	if n > 1 {
		return fmt.Sprintf("it is shown %d times", n)
	}
	return ""
}

func explainTooManySiblings(k *index.Key, a *index.Answer, shown, bound int) harness.Anomaly {
	out := harness.Anomaly{Key: k.Name, Ops: []int{k.Lines[a.Inv].Index, k.Lines[a.Done].Index}}
	out.Story = []string{
		fmt.Sprintf(
			"%s of key %s showed %d siblings, but no more than %d of the writes called by then were concurrent and not covered by another that it showed.",
			story.Subject(k.Lines[a.Inv]),
			k.Name,
			shown,
			bound,
		),
	}

	explained := make(map[int32]bool)
	seen := k.ObservedWrites(a)
	for _, s := range seen {
		if why := excessSiblingReason(k, seen, s); s >= 0 && why != "" && !explained[s] {
			explained[s] = true
			inv := k.Lines[k.Writes[s].Inv]
			out.Ops = append(out.Ops, inv.Index)
			out.Story = append(out.Story, fmt.Sprintf("%s is one too many: %s.", story.Subject(inv), why))
		}
	}
	return out
}
