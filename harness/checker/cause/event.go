package cause

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/plaintext"
)

// linkListCharsMax limits a list of links, in characters.
const linkListCharsMax = 100

// DescribeFault says what a fault did, as a clause: "n1, n2 lost power".
func DescribeFault(w timeline.Window) string {
	f := w.Fault
	held, _ := nodesHeldAtPoint(w)
	switch {
	case held == nil:
		return describeEffect(f)
	case !f.Does(harness.KillsNodes):
		return fmt.Sprintf("a thread of %s was held %s", story.Nodes(held), w.Evidence.Reached)
	}
	return fmt.Sprintf("%s held %s; then %s", nodesWasOrWere(held), w.Evidence.Reached, describeEffect(f))
}

func describeEffect(f harness.Fault) string {
	switch {
	case f.Does(harness.BlocksLinks) && len(f.Links) > 0:
		return "a partition cut " + plaintext.Truncate(describeLinks(f.Links), linkListCharsMax)
	case f.CanStay() && len(f.Nodes) == 0:
		return string(f.Spare) + " joined"
	case f.CanStay() && f.Spare == "":
		return story.Nodes(f.Nodes) + " left"
	case f.CanStay():
		return string(f.Spare) + " replaced " + story.Nodes(f.Nodes)
	case len(f.Nodes) == 0:
	case f.Does(harness.BlocksLinks):
		return nodesWasOrWere(f.Nodes) + " cut off"
	case f.Does(harness.DropsUnsynced):
		return story.Nodes(f.Nodes) + " lost power"
	case f.Name == harness.OwnCrash:
		return story.Nodes(f.Nodes) + " crashed"
	case f.Upgrade:
		return nodesWasOrWere(f.Nodes) + " stopped for an upgrade"
	case f.Signal == "TERM":
		return nodesWasOrWere(f.Nodes) + " stopped with SIGTERM"
	case f.Does(harness.KillsNodes):
		return nodesWasOrWere(f.Nodes) + " killed"
	case f.Does(harness.FreezesNodes):
		return nodesWasOrWere(f.Nodes) + " paused"
	case f.Skew != nil && f.Skew.Offset != 0 && f.Skew.Drift == 0 && f.Skew.Strobe == 0:
		way := map[bool]string{true: "ahead", false: "back"}[f.Skew.Offset > 0]
		return fmt.Sprintf("the clock of %s was set %s by %v", story.Nodes(f.Nodes), way, f.Skew.Offset.Abs())
	case f.Disk != nil && f.Disk.Fails() && !f.Disk.Stays:
		return fmt.Sprintf("%s=%s was injected on %s, followed by a restart", f.Kind, f.Name, story.Nodes(f.Nodes))
	}
	return f.Kind + story.With("=", f.Name) + " was injected" + story.With(" on ", story.Nodes(f.Nodes))
}

func describeLinks(links []harness.Link) string {
	switch sides, ok := SidesOf(links); {
	case !ok:
		return "the links " + story.Links(links)
	case sides.OneWay:
		return "the links from " + story.Nodes(sides.From) + " to " + story.Nodes(sides.To)
	default:
		return story.Nodes(sides.From) + " off from " + story.Nodes(sides.To)
	}
}

func nodesWasOrWere(nodes []harness.NodeID) string {
	if len(nodes) == 1 {
		return string(nodes[0]) + " was"
	}
	return story.Nodes(nodes) + " were"
}

// nodesHeldAtPoint returns the nodes that were held at a fault's point (see [harness.Fault.Point]),
// and the time by which all of these nodes had reached the point.
func nodesHeldAtPoint(w timeline.Window) (nodes []harness.NodeID, since time.Duration) {
	for _, n := range w.Fault.Nodes {
		i := slices.IndexFunc(w.Evidence.Probes, func(p harness.Probe) bool { return p.Held == n })
		if i >= 0 {
			nodes, since = append(nodes, n), max(since, w.Evidence.Probes[i].Time)
		}
	}
	return nodes, since
}
