package replica

import (
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/story"
)

// finalReadWording name the final reads. Those of a third-party store are ordinary reads through
// each node, which may ask a quorum, so they do not tell what a replica holds.
type finalReadWording struct {
	final, finals      string // one final read, and several
	source, sources    string // what answered it
	onEvery, onSeveral string // where a key was read
	shows              string // format, of a node and its siblings
	differ             string // format, of the number of answers, the key and the number of states
	throughNodes       bool
}

func wordingFor(x *index.Index) finalReadWording {
	if x.Terms.ThroughNodes {
		return finalReadWording{
			final:     "final read",
			finals:    "final reads",
			source:    "node",
			sources:   "nodes",
			onEvery:   "through every node",
			onSeveral: "through every node",
			shows:     "The final read through %s returned %s",
			differ:    "After everything was healed, %d reads of key %s got %d different answers.",

			throughNodes: true,
		}
	}
	return finalReadWording{
		final:     "final copy",
		finals:    "final copies",
		source:    "replica",
		sources:   "replicas",
		onEvery:   "on every replica",
		onSeveral: "on two replicas",
		shows:     "%s holds %s at the end",
		differ:    "After everything was healed, the %d replicas of key %s hold %d different copies.",
	}
}

// describeLacking says which final reads lack a write. Those that failed count neither way.
func (w finalReadWording) describeLacking(lacking, reads []index.CopyRead) string {
	if w.throughNodes {
		var nodes []harness.NodeID
		for _, r := range lacking {
			if !slices.Contains(nodes, r.Node) {
				nodes = append(nodes, r.Node)
			}
		}

		if len(lacking) < len(successfulReads(reads)) {
			return "reads through " + story.Nodes(nodes) + " do not show it"
		}
		return "no read through " + story.Nodes(nodes) + " shows it"
	}

	absent, n := len(lacking), len(successfulReads(reads))
	which := ""
	if n < len(reads) {
		which = " that answered"
	}

	switch {
	case n == 1:
		return fmt.Sprintf("the one %s%s does not show it", w.source, which)
	case absent == n:
		return fmt.Sprintf("none of the %d %s%s shows it", n, w.sources, which)
	}
	return fmt.Sprintf("%d of %d %s%s do not show it", absent, n, w.sources, which)
}

func describeFailedFinalRead(k *index.Key, r index.CopyRead) string {
	return fmt.Sprintf("%s could not be read at the end (op %d).", r.Node, k.Lines[r.Inv].Index)
}
