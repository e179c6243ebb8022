package replica

import (
	"fmt"

	"cartwheel/harness/checker/index"
)

// finalReadWording names the final reads. Those of a third-party store are ordinary reads through
// each node, which may ask a quorum, so they do not tell what a replica holds.
type finalReadWording struct {
	onEvery string // where a key must have been read, after a space
	differ  string // format, of the number of answers, the key and the number of states
}

func wordingFor(x *index.Index) finalReadWording {
	if x.Terms.ThroughNodes {
		return finalReadWording{
			differ: "After everything was healed, %d reads of key %s got %d different answers.",
		}
	}
	return finalReadWording{
		onEvery: " on every replica",
		differ:  "After everything was healed, the %d replicas of key %s hold %d different copies.",
	}
}

// describeLacking says which final reads lack a write. Those that failed count neither way.
func describeLacking(k *index.Key, x *index.Index, lacking []index.CopyRead) string {
	state := classify(k, x)
	if x.Terms.ThroughNodes {
		return state.DescribeLacking(lacking)
	}

	n, which := len(state.Reads), ""
	if len(state.Failed) > 0 {
		which = " that answered"
	}

	switch {
	case n == 1:
		return fmt.Sprintf("the one replica%s does not show it", which)
	case len(lacking) == n:
		return fmt.Sprintf("none of the %d replicas%s shows it", n, which)
	}
	return fmt.Sprintf("%d of %d replicas%s do not show it", len(lacking), n, which)
}
