package scenario

import (
	"slices"

	"github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/nemesis"
	"cartwheel/nemesis/grudge"
)

// A Cluster is the store under test. Its faults are verified, and last until the function that they
// return is called, or until the script ends.
type Cluster struct {
	driver  *runner.Driver
	puts    map[string]int          // by value: how often it has been sent
	stopped map[harness.NodeID]bool // the nodes that are paused or killed
}

// Nodes returns all nodes.
func (c *Cluster) Nodes() []harness.NodeID { return slices.Clone(c.driver.Plan().Nodes) }

// Owners returns the nodes that store a key, and the other nodes.
// The client of a third-party store must support "owners".
func (c *Cluster) Owners(key string) (owners, others []harness.NodeID) {
	gomega.Eventually(func() (err error) {
		owners, err = c.driver.Find(harness.Role{Name: harness.PreferenceList, Key: key})
		c.stopIfAborted()
		return err
	}).Should(gomega.Succeed())

	isOwner := func(n harness.NodeID) bool { return slices.Contains(owners, n) }
	return owners, slices.DeleteFunc(c.Nodes(), isOwner)
}

// Client returns a new client, which uses one key through one node.
func (c *Cluster) Client(n harness.NodeID, key string) *Client {
	return &Client{cluster: c, node: n, key: key}
}

// Partition separates the nodes from all others. Clients still reach every node.
func (c *Cluster) Partition(side ...harness.NodeID) (heal func()) {
	return c.inject(harness.Fault{Kind: nemesis.PartitionKind, Nodes: side, Links: grudge.Off(c.Nodes(), side)})
}

// Pause freezes the nodes.
func (c *Cluster) Pause(nodes ...harness.NodeID) (resume func()) {
	return c.stopNodes(nemesis.PauseKind, nodes)
}

// Kill ends the nodes with SIGKILL. restart waits until they serve again.
func (c *Cluster) Kill(nodes ...harness.NodeID) (restart func()) {
	return c.stopNodes(nemesis.KillKind, nodes)
}

func (c *Cluster) stopNodes(kind string, nodes []harness.NodeID) (start func()) {
	heal := c.inject(harness.Fault{Kind: kind, Nodes: nodes})
	for _, n := range nodes {
		c.stopped[n] = true
	}

	return func() {
		heal()
		for _, n := range nodes {
			delete(c.stopped, n)
		}
	}
}

func (c *Cluster) inject(f harness.Fault) (heal func()) {
	f.Name, f.Nodes = "scripted", slices.Sorted(slices.Values(f.Nodes))
	heal = c.driver.Inject(f)
	c.stopIfAborted()
	return heal
}

// stopIfAborted ends the script if the run cannot go on, also from within Eventually.
func (c *Cluster) stopIfAborted() { gomega.Expect(c.driver.Err()).To(gomega.Succeed()) }
