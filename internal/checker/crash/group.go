package crash

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
)

// A group is the events with the same stack trace, in the order of time.
type group []event

func grouped(events []event) (groups []group) {
	for _, e := range events {
		i := slices.IndexFunc(groups, func(g group) bool {
			return g[0].kind == e.kind && g[0].Stack == e.Stack && g[0].Site == e.Site
		})
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], e)
	}
	return groups
}

func (g group) count() (n int) {
	for _, e := range g {
		n++
		if e.Type != Exception || e.kind == "" {
			n += e.Repeats
		}
	}
	return n
}

func (g group) nodes() string {
	var nodes []harness.NodeID
	for _, e := range g {
		nodes = append(nodes, e.Node)
	}
	return story.Nodes(slices.Compact(slices.Sorted(slices.Values(nodes))))
}
