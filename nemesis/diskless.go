package nemesis

import (
	"errors"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/optional"
)

// A node of a store without a disk restarts without its data, and no store states how soon it has
// the data back. Kills of two nodes may therefore destroy all copies of a key, even if they are far
// apart. So unless the user names other faults, a run kills only one node, however often. A store that
// claims to survive a wipe has its data back once it serves, and also gets rolling restarts.

// singleNodeKills are the names of the kills that hit only one node.
var singleNodeKills = []string{"one", "terminate"}

// defaultKillsWithoutDisk returns the names of the kills that such a store gets by default.
func defaultKillsWithoutDisk(traits optional.Traits) []string {
	if traits.SurvivesWipe {
		return append(slices.Clone(singleNodeKills), rollingName)
	}
	return singleNodeKills
}

// OnlyByNameForStore says why a kind, or a fault KIND=NAME, hits a store only if the user names it,
// or returns nil.
func OnlyByNameForStore(t harness.Target, fault string) error {
	kind, name, isNamed := strings.Cut(fault, "=")
	switch traits := optional.TraitsOf(t); {
	case !traits.Diskless:
		return nil
	case kind == KillKind && isNamed && !slices.Contains(defaultKillsWithoutDisk(traits), name):
		return errors.New("the store has no disk, so this fault may destroy all copies of a key")
	case !isNamed && slices.Contains([]string{DiskKind, PowerKind, CrashKind}, kind),
		kind == StallKind && name == AtCall:
		return errors.New("the store has no disk")
	}
	return nil
}

// confineSingleNodeKills moves all faults of [singleNodeKills] to the node that Seed chooses. The
// random numbers of a plan cannot choose it, because a run's schedule comes from several plans.
func (k *Kill) confineSingleNodeKills(faults []harness.Fault, nodes []harness.NodeID) {
	for i, f := range faults {
		if slices.Contains(singleNodeKills, f.Name) {
			faults[i].Nodes = []harness.NodeID{nodes[k.Seed%uint64(len(nodes))]}
		}
	}
}
