package redundancy

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/uptime"
)

// Name is the name of the checker, of its claim, and of its episode.
const Name = "redundancy"

// IsEpisode reports whether the episode with a name is a check of redundancy.
func IsEpisode(name string) bool { return name == Name || strings.HasPrefix(name, Name+".") }

// NodesToTakeAway returns the nodes that hold data, and have another node in their role.
func NodesToTakeAway(nodes []harness.NodeID, layout harness.Layout) []harness.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(n harness.NodeID) bool {
		return layout.HoldsNoData(n) || len(layout.InRoleOf(n, nodes)) < 2
	})
}

// IsClaimed reports whether a claim of availability holds with any one of [NodesToTakeAway] away.
func IsClaimed(availability string, nodes []harness.NodeID, layout harness.Layout) bool {
	claim, _ := uptime.Parse(availability) // an invalid text claims nothing
	return !slices.ContainsFunc(NodesToTakeAway(nodes, layout), func(n harness.NodeID) bool {
		return !claim.ToleratesDown(len(layout.InRoleOf(n, nodes)), 1)
	})
}

// FailoverTime returns how long a store gets to serve without a node. In the last try, which alone can
// accuse it, it also gets its time to settle.
func FailoverTime(limits harness.TimeLimits, isLastTry bool) time.Duration {
	if !isLastTry {
		return uptime.AllowedRecoveryTime(limits)
	}
	return uptime.AllowedRecoveryTime(limits) + cmp.Or(limits.Settle, harness.DefaultSettle)
}
