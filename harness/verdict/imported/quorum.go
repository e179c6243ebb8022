package imported

import (
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/property"
)

// withQuorumCheckers returns a model of single keys with the checkers of a quorum model.
func withQuorumCheckers(m checker.Model, p harness.ConsistencyModel) (checker.Model, error) {
	data, plain := map[string]property.Type{
		"register": property.Register, "set": property.Set, "list-append": property.List,
	}[m.Name]
	usual := m.Checkers
	switch {
	case plain && p != harness.QuorumSiblings:
		m.Functions = map[property.Type][]string{
			property.Register: {harness.Get, harness.Put, harness.Delete},
			property.Set:      {harness.Get, harness.Add},
			property.List:     {harness.Get, harness.Append},
		}[data]
		q := property.Quorum{Type: data, AnyWinner: p == harness.QuorumLWW}
		m.Checkers = func() []harness.Checker { return []harness.Checker{q.RegularityChecker()} }
	case m.Name == "counter" && p == harness.Quorum:
		// The counter's usual checker already requires reads to include acknowledged writes.
		m.Checkers = func() []harness.Checker { return []harness.Checker{property.WithDiskLossExemption(usual()[0])} }
	case (m.Name == "mvr" || m.Name == "cart") && p != harness.QuorumLWW:
		// A history does not say whether its store collects tombstones or repeats writes, so allow
		// both.
		strict := checker.Claims{
			Mode: checker.Strict, ThroughNodes: true, CollectsTombstones: true,
			MayApplyTwice: true,
		}
		recency := property.WithDiskLossExemption(checker.Under(strict, checker.Recency())[0])
		m.Checkers = func() []harness.Checker {
			replaced := func(c harness.Checker) bool { return c.Name() == recency.Name() }
			return append(index.Share(slices.DeleteFunc(usual(), replaced)...), recency)
		}
	default:
		return m, fmt.Errorf("--promises %s is for %s, not for %s", p, map[harness.ConsistencyModel]string{
			harness.Quorum:         "register, set, counter, list-append, mvr and cart",
			harness.QuorumLWW:      "register, set and list-append",
			harness.QuorumSiblings: "mvr and cart",
		}[p], m.Name)
	}
	return m, nil
}
