package nemesis

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/schedule"
)

// A nodeSelector says how many random nodes a fault affects.
type nodeSelector struct {
	minNodes int // minimum cluster size
	count    func(r *rand.Rand, n int) int
}

var (
	targetNone     = nodeSelector{1, func(*rand.Rand, int) int { return 0 }}
	targetOne      = nodeSelector{1, func(*rand.Rand, int) int { return 1 }}
	targetTwo      = nodeSelector{3, func(*rand.Rand, int) int { return 2 }}
	targetMinority = nodeSelector{3, func(_ *rand.Rand, n int) int { return (n - 1) / 2 }}
	targetMajority = nodeSelector{3, func(_ *rand.Rand, n int) int { return n/2 + 1 }}
	targetSome     = nodeSelector{1, func(r *rand.Rand, n int) int { return 1 + r.IntN(max(1, (n-1)/2)) }}
	targetAll      = nodeSelector{1, func(_ *rand.Rand, n int) int { return n }}
)

// targetOneWithMinNodes selects one node, in a cluster of at least the given size.
func targetOneWithMinNodes(nodes int) nodeSelector { return nodeSelector{nodes, targetOne.count} }

// faultMaker returns a named fault on the target's number of random nodes. If set is not nil, it
// fills in the fault's other fields.
func (s nodeSelector) faultMaker(name string, set func(r *rand.Rand, f *harness.Fault)) schedule.Maker {
	return schedule.Maker{
		Name:  name,
		Nodes: s.minNodes,
		Make: func(r *rand.Rand, nodes []harness.NodeID) (f harness.Fault) {
			for _, i := range r.Perm(len(nodes))[:s.count(r, len(nodes))] {
				f.Nodes = append(f.Nodes, nodes[i])
			}
			slices.Sort(f.Nodes)
			if set != nil {
				set(r, &f)
			}
			return f
		},
	}
}

// withDescription adds a description to a fault whose name is not self-explanatory.
func withDescription(words string, m schedule.Maker) schedule.Maker {
	m.Doc = words
	return m
}

// asOptIn marks a fault as opt-in: it is injected only if it is named. words describes it, and may
// be empty if the name is self-explanatory.
func asOptIn(words string, m schedule.Maker) schedule.Maker {
	m.OptIn, m.Doc = true, words
	return m
}

// roleFaultMakers returns the faults whose nodes are selected by their role at the time of
// injection.
func roleFaultMakers() (faults []schedule.Maker) {
	for _, name := range []string{
		harness.Coordinator, harness.PreferenceList, harness.Replicas, harness.HintHolder,
	} {
		faults = append(faults, asOptIn("", targetNone.faultMaker(name, func(r *rand.Rand, f *harness.Fault) {
			if f.Role = (&harness.Role{Name: name}); name == harness.Replicas {
				f.Role.Count = 1 + r.IntN(2) // of the usual three replicas
			}
		})))
	}
	return faults
}

// leaderFaultMakers returns the fault on the store's leader, if names includes it. It is not part
// of [roleFaultMakers], because stored seeds of the reference store select from those by position.
func leaderFaultMakers(names []string) []schedule.Maker {
	if !slices.Contains(names, harness.Leader) {
		return nil
	}
	return []schedule.Maker{asOptIn("", targetNone.faultMaker(harness.Leader,
		func(_ *rand.Rand, f *harness.Fault) { f.Role = &harness.Role{Name: harness.Leader} }))}
}

// explicitNodeMakers returns the faults on specific nodes that names requests: the leader, and node
// lists such as "n1-n3".
func explicitNodeMakers(names []string, nodes []harness.NodeID) []schedule.Maker {
	faults := leaderFaultMakers(names)
	for _, name := range names {
		groups := parseNodeGroups(name, nodes)
		whom := groups[0]
		slices.Sort(whom)
		whom = slices.Compact(whom)
		if len(groups) > 1 || slices.ContainsFunc(whom, func(n harness.NodeID) bool {
			return !slices.Contains(nodes, n)
		}) {
			continue
		}
		faults = append(faults, asOptIn("", nodeSelector{len(whom), targetNone.count}.faultMaker(name,
			func(_ *rand.Rand, f *harness.Fault) { f.Nodes = slices.Clone(whom) })))
	}
	return faults
}

// parseNodeGroups parses lists of nodes such as "n1_n2-n3", in which "-" separates nodes and "_"
// separates groups. The names of services may contain both signs, so the longest name of a known
// node wins.
func parseNodeGroups(text string, known []harness.NodeID) [][]harness.NodeID {
	var groups [][]harness.NodeID
	var group []harness.NodeID

	for rest := text + "_"; rest != ""; {
		end := strings.IndexAny(rest, "-_")
		for _, n := range known {
			if strings.HasPrefix(rest, string(n)+"-") || strings.HasPrefix(rest, string(n)+"_") {
				end = max(end, len(n))
			}
		}

		group = append(group, harness.NodeID(rest[:end]))
		if rest[end] == '_' {
			groups, group = append(groups, group), nil
		}
		rest = rest[end+1:]
	}
	return groups
}

// splitIntoRepeats splits a fault into several that each last for held, separated by gaps of gone.
func splitIntoRepeats(f harness.Fault, held, gone time.Duration) (faults []harness.Fault) {
	for at := f.Start; at < f.Stop; at += held + gone {
		one := f
		one.Start, one.Stop = at, min(at+held, f.Stop)
		if one.Stop-one.Start >= held/2 || len(faults) == 0 {
			faults = append(faults, one)
		}
	}
	return faults
}

func randomFloat(r *rand.Rand, low, high float64) float64 { return low + (high-low)*r.Float64() }

// randomDuration returns a random duration in [low, high).
func randomDuration(r *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(r.Int64N(int64(high-low)))
}
