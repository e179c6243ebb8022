package finalstate

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// Nodes returns the nodes through which some reads of the key went, each once.
func (k Key[R, W]) Nodes(reads []R) (nodes []harness.NodeID) {
	for _, r := range reads {
		if n := k.adapter.Outcome(r).Node; !slices.Contains(nodes, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// ReadsByAnswer groups the successful reads of the last round by their answers.
func (k Key[R, W]) ReadsByAnswer() (groups [][]R) {
	for _, r := range k.Reads {
		i := slices.IndexFunc(groups, func(group []R) bool { return k.adapter.AreEqual(group[0], r) })
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], r)
	}
	return groups
}

// UnsteadyNodes returns the nodes that have given different answers in the last round, or have gone
// back to an answer that they had replaced. Such a node is not known to have a stale copy.
func (k Key[R, W]) UnsteadyNodes() []harness.NodeID {
	all, _ := k.readsOfLastRounds(len(k.rounds))
	answers := make(map[harness.NodeID][]R) // the distinct ones, in order
	var unsteady []R
	for at, r := range all {
		n := k.adapter.Outcome(r).Node
		i := slices.IndexFunc(answers[n], func(earlier R) bool { return k.adapter.AreEqual(earlier, r) })
		inLastRound := all[min(at, len(all)-len(k.Reads)):at]
		if i >= 0 && i < len(answers[n])-1 || i < 0 && slices.Contains(k.Nodes(inLastRound), n) {
			unsteady = append(unsteady, r)
		}
		if i < 0 {
			answers[n] = append(answers[n], r)
		}
	}
	return slices.Sorted(slices.Values(k.Nodes(unsteady)))
}

// ExplainUnsteadyNodes returns sentences about the [Key.UnsteadyNodes] of a key whose answers differ.
func (k Key[R, W]) ExplainUnsteadyNodes() []string {
	nodes := k.UnsteadyNodes()
	if !k.Differ || len(nodes) == 0 {
		return nil
	}
	return []string{
		"The answers also varied between repeated reads through the same node (" + story.Nodes(nodes) + ").",
		"Possible causes: a node asks replicas whose copies differ, or the copies are equal and reads have a bug.",
	}
}

// DescribeLacking says which reads do not show a write, to follow the words "at the end".
func (k Key[R, W]) DescribeLacking(lacking []R) string {
	nodes := story.Nodes(k.Nodes(lacking))
	switch {
	case len(lacking) == len(k.Reads):
		return "no read through " + nodes + " shows it"
	case len(k.UnsteadyNodes()) > 0:
		return "some reads do not show it"
	}
	return "reads through " + nodes + " do not show it"
}
