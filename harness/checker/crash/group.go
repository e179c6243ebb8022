package crash

import (
	"cmp"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// An eventGroup is the occurrences of one crash or warning, in the order of time.
type eventGroup []crashEvent

func groupEvents(events []crashEvent) (groups []eventGroup) {
	for _, e := range events {
		i := slices.IndexFunc(groups, func(g eventGroup) bool {
			if name := e.Signature.String(); name != "" && e.kind != "" {
				return g[0].kind == e.kind && g[0].Signature.String() == name
			}
			return g[0].kind == e.kind && g[0].Stack == e.Stack && g[0].Site == e.Site
		})
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], e)
	}
	return groups
}

func (g eventGroup) count() (n int) {
	for i, e := range g {
		if e.Consequence && i > 0 {
			continue
		}
		n++
		if e.Type != Exception || e.kind == "" {
			n += e.Repeats
		}
	}
	return n
}

// nameAndAliases returns the name of the group's crash, and the less exact names that also refer to
// it.
func (g eventGroup) nameAndAliases() (name string, aliases []string) {
	for _, e := range g {
		aliases = append(aliases, cmp.Or(e.Function, e.Site))
		if e.Function != "" && javaThrowable.MatchString(e.Message) {
			// Earlier releases mistook the last line of a Python traceback for a new report if that
			// line looked like a Java exception, and named the crash after the line.
			aliases = append(aliases, withoutNumbers(e.Message))
		}
	}
	if name = g[0].Signature.String(); name == "" {
		return aliases[0], nil
	}
	aliases = append(aliases, g[0].Signature.aliases()...)
	return name, slices.Compact(slices.Sorted(slices.Values(aliases)))
}

func (g eventGroup) formatNodes() string {
	var nodes []harness.NodeID
	for _, e := range g {
		nodes = append(nodes, e.Node)
	}
	return story.Nodes(slices.Compact(slices.Sorted(slices.Values(nodes))))
}
