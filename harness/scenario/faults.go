package scenario

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/nemesis"
	"cartwheel/nemesis/grudge"
)

// Inject injects a fault in the words of --nemesis, such as "power=all" or "disk=full". It affects
// the given nodes, or else those that the seed chooses. A role, as in "kill=coordinator", refers to
// the key of the latest request.
func (c *Cluster) Inject(fault string, nodes ...harness.NodeID) (heal func()) {
	return c.InjectFault(c.draw(fault, nodes))
}

func (c *Cluster) draw(words string, nodes []harness.NodeID) (f harness.Fault) {
	s := c.session
	kind, _, _ := strings.Cut(words, "=")
	if kind == nemesis.PartitionKind && len(nodes) > 0 {
		s.Refusef("fault %q takes no nodes: use Partition or Cut", words)
	}
	if slices.Contains([]string{nemesis.KillKind, nemesis.PauseKind, nemesis.PowerKind}, words) && len(nodes) > 0 {
		return harness.Fault{Kind: words, Nodes: nodes}
	}

	var err error
	s.call(fmt.Sprint(words, nodes), func() { f, err = s.driver.DrawFault(c.kindOnCluster(kind) + words[len(kind):]) })
	if err != nil {
		s.Refusef("fault %q: %v", words, err)
	}
	if len(nodes) > 0 {
		f.Nodes, f.Links, f.Role = nodes, nil, nil
	}

	if f.Spare != "" { // a store may refuse the name of a former member
		s.mu.Lock()
		defer s.mu.Unlock()
		s.spares++
		f.Spare = harness.NodeID(fmt.Sprint("n", len(s.driver.Plan().Nodes)+s.spares))
	}
	return f
}

// kindOnCluster replaces a power loss by a kill in a simulation, where every kill is a power loss.
func (c *Cluster) kindOnCluster(kind string) string {
	if kind == nemesis.PowerKind && harness.Simulated(c.session.driver.Plan().Backend) {
		return nemesis.KillKind
	}
	return kind
}

// InjectFault injects a fault with exact parameters, as in a run's schedule.json. The fault needs no
// id and no times. A change of members whose Then is "stay" behaves as in [Cluster.BeginJoin].
func (c *Cluster) InjectFault(f harness.Fault) (heal func()) {
	s := c.session
	if f.Role != nil && len(f.Nodes) == 0 {
		f.Role = new(*f.Role)
		f.Role.Key = cmp.Or(f.Role.Key, s.lastRequest().Key)
		f.Nodes = c.find(*f.Role)
	}

	f.Kind, f.Name = c.kindOnCluster(f.Kind), cmp.Or(f.Name, story.ScriptedFault)
	f.Nodes = slices.Compact(slices.Sorted(slices.Values(f.Nodes)))
	if f.Does(harness.BlocksLinks) && len(f.Links) == 0 {
		if f.Links = grudge.LinksAcross(c.Nodes(), f.Nodes); len(f.Links) == 0 {
			s.Refusef("a partition of %v needs nodes on both sides; the cluster has %v", f.Nodes, c.Nodes())
		}
	}

	var undo func()
	what := fmt.Sprint(f.Kind, f.Name, f.Nodes, f.Links)
	s.call(what, func() {
		undo = s.driver.Inject(f)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.usedKinds[f.Kind] = true
		if f.Kind == nemesis.ProgramKind { // Nemesis names it by its path
			s.usedKinds[filepath.Clean(f.Name)] = true
		}
	})

	return func() {
		if !s.hasEnded() { // the end of the script heals all faults, so a cleanup has nothing to do
			s.call("heal "+what, undo)
		}
	}
}

// Partition separates the nodes from all others. Clients still reach every node.
func (c *Cluster) Partition(side ...harness.NodeID) (heal func()) {
	return c.InjectFault(harness.Fault{Kind: nemesis.PartitionKind, Nodes: side})
}

// Links lead from each node to some others.
type Links map[harness.NodeID][]harness.NodeID

// Cut drops the packets on the links, but not those in the opposite direction.
func (c *Cluster) Cut(links Links) (heal func()) {
	f := harness.Fault{Kind: nemesis.PartitionKind}
	for _, from := range slices.Sorted(maps.Keys(links)) {
		for _, to := range links[from] {
			f.Links = append(f.Links, harness.Link{From: from, To: to})
		}
	}
	return c.InjectFault(f)
}

// Pause freezes the nodes.
func (c *Cluster) Pause(nodes ...harness.NodeID) (resume func()) {
	return c.InjectFault(harness.Fault{Kind: nemesis.PauseKind, Nodes: nodes})
}

// Kill ends the nodes with SIGKILL. restart waits until they serve again.
func (c *Cluster) Kill(nodes ...harness.NodeID) (restart func()) {
	return c.InjectFault(harness.Fault{Kind: nemesis.KillKind, Nodes: nodes})
}

// Skew sets the clocks of the nodes ahead, or back if the offset is negative.
func (c *Cluster) Skew(offset time.Duration, nodes ...harness.NodeID) (reset func()) {
	return c.InjectFault(harness.Fault{Kind: nemesis.ClockKind, Nodes: nodes, Skew: &harness.Skew{Offset: offset}})
}

// Wipe restarts a node with an empty disk.
func (c *Cluster) Wipe(n harness.NodeID) { c.Inject("disk=wipe", n)() }

// RunHook runs a hook of the target file, or a task of the reference store, on each of the nodes in
// turn. Without nodes it runs on all that serve clients.
func (c *Cluster) RunHook(name string, nodes ...harness.NodeID) {
	if len(nodes) == 0 {
		nodes = c.session.driver.Plan().Layout.ClientNodes(c.runningMembers())
	}

	for _, n := range nodes {
		if why := c.session.whyUnavailable(n, false); why != "" {
			c.session.Refusef("%s cannot run the hook %s, because the script has %s", n, name, why)
		}
		c.Inject(nemesis.OperatorKind+"="+name, n)()
	}
}
