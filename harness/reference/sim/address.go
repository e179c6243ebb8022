package sim

import (
	"fmt"
	"strconv"
	"strings"

	"cartwheel/harness"
)

// nonexistentNode is a node ID that does not exist. Calls to an abandoned address go there.
const nonexistentNode harness.NodeID = "nowhere"

// addressChangeCounts counts the changes of a machine's address. Each change uses the next port.
type addressChangeCounts struct{ begun, finished int }

// AddAddress gives a machine a second address at which other nodes can reach it, unless it already
// has two. It returns the newer address.
func (c *Cluster) AddAddress(n harness.NodeID) string {
	c.mu.Lock()
	if v := c.nodes[n]; v != nil {
		v.addressChanges.begun = v.addressChanges.finished + 1
	}
	c.mu.Unlock()
	return c.newestAddress(n)
}

// DropAddress removes the older of a machine's two addresses.
func (c *Cluster) DropAddress(n harness.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if v := c.nodes[n]; v != nil {
		v.addressChanges.finished = v.addressChanges.begun
	}
}

func (c *Cluster) addressChangesOf(n harness.NodeID) addressChangeCounts {
	c.mu.Lock()
	defer c.mu.Unlock()
	if v := c.nodes[n]; v != nil {
		return v.addressChanges
	}
	return addressChangeCounts{}
}

func (c *Cluster) newestAddress(n harness.NodeID) string {
	return fmt.Sprintf("%s:%d", n, Port+c.addressChangesOf(n).begun)
}

// resolveAddress returns the machine at an address, or false if no machine has ever had that port.
func (c *Cluster) resolveAddress(address string) (harness.NodeID, bool) {
	host, digits, _ := strings.Cut(address, ":")
	port, _ := strconv.Atoi(digits) // port 0 matches no machine
	a := c.addressChangesOf(harness.NodeID(host))
	if port < Port+a.finished {
		return nonexistentNode, port >= Port
	}
	return harness.NodeID(host), port <= Port+a.begun
}
