package scenario

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
)

// A Cluster is the store under test. Its faults are verified, and last until the function that they
// return is called, or until the script ends.
type Cluster struct{ session *Session }

// Nodes returns all nodes, also those that the script has added.
func (c *Cluster) Nodes() []harness.NodeID { return c.session.driver.Nodes() }

// Owners returns the nodes that store a key, and the other nodes.
// The client of a third-party store must support "owners".
func (c *Cluster) Owners(key string) (owners, others []harness.NodeID) {
	owners = c.find(harness.Role{Name: harness.PreferenceList, Key: key})
	return owners, slices.DeleteFunc(c.Nodes(), func(n harness.NodeID) bool { return slices.Contains(owners, n) })
}

func (c *Cluster) find(role harness.Role) (nodes []harness.NodeID) {
	s := c.session
	err := retry("the nodes with the role "+role.Name, PollInterval, func() (err error) {
		s.call(fmt.Sprint(role), func() { nodes, err = s.driver.Find(role) })
		if err == nil && len(nodes) == 0 {
			return errors.New("there are none")
		}
		return err
	})
	if err != nil { // no store promises that some node has a role
		s.Refusef("%v", err)
	}
	return nodes
}

// Client returns a new client, which uses one key through one node.
func (c *Cluster) Client(n harness.NodeID, key string) *Client {
	return &Client{session: c.session, node: n, key: key, seen: new(lastAnswer)}
}

// Pages lists the keys with a prefix through a node, and returns each page as the store has sent
// it. The store's client must support "scan".
func (c *Cluster) Pages(n harness.NodeID, prefix string, limit int) (pages [][]string, err error) {
	if limit < 1 {
		c.session.Refusef("a page needs a limit of at least 1, not %d", limit)
	}

	for pager := (property.Pager{Page: harness.Page{Prefix: prefix, Limit: limit}}); ; {
		op, err := c.session.send(harness.Op{F: harness.Scan, Node: n, Page: new(pager.Page)})
		if err != nil {
			return nil, err
		}

		if pages = append(pages, op.Listing.Keys); op.Listing.Next == "" {
			return pages, nil
		}
		if !pager.Advance(op) {
			return nil, requestError(fmt.Sprintf("the listing has not ended after %d pages", len(pages)))
		}
	}
}

const keysPerPage = 100

// Keys returns the keys of all [Cluster.Pages].
func (c *Cluster) Keys(n harness.NodeID, prefix string) ([]string, error) {
	pages, err := c.Pages(n, prefix, keysPerPage)
	return slices.Concat(pages...), err
}

// Watch returns a function that waits until one of the nodes has logged an event of the target file
// since Watch was called. Without nodes, any node counts.
func (c *Cluster) Watch(event string, nodes ...harness.NodeID) (wait func()) {
	s := c.session
	count := func(n harness.NodeID) (times int) {
		s.call(fmt.Sprint(event, n), func() { times, _ = s.driver.CountLogged(n, event) }) // an error aborts
		return times
	}

	before := make(map[harness.NodeID]int)
	for _, n := range c.givenOrAll(nodes) {
		before[n] = count(n)
	}

	return func() {
		s.await(fmt.Sprintf("the event %q", event), PollInterval, func() error {
			if slices.ContainsFunc(c.givenOrAll(nodes), func(n harness.NodeID) bool { return count(n) > before[n] }) {
				return nil
			}
			if why := s.whyUnavailable(c.givenOrAll(nodes)[0], false); len(nodes) == 1 && why != "" {
				s.Refusef("%s cannot log %q, because the script has %s", nodes[0], event, why)
			}
			return fmt.Errorf("none of %v has logged it", c.givenOrAll(nodes))
		})
	}
}

func (c *Cluster) givenOrAll(nodes []harness.NodeID) []harness.NodeID {
	if len(nodes) == 0 {
		return c.Nodes()
	}
	return nodes
}

// repeatPause separates the repetitions of a background function.
const repeatPause = 10 * time.Millisecond

// Concurrently runs functions side by side, and waits for all of them.
func (c *Cluster) Concurrently(functions ...func()) {
	var running sync.WaitGroup
	var unfinished atomic.Int64
	unfinished.Store(int64(len(functions)))
	defer running.Wait() // also if the first function fails

	for i, f := range slices.Backward(functions) {
		run := func() {
			time.Sleep(time.Duration(i)) // so that equal calls have an order
			c.session.runPart(f)
			unfinished.Add(-1)
		}

		if i > 0 {
			running.Go(run)
		} else {
			run() // in the script's goroutine, so that the failure of a heal points to the script's line
		}
	}

	if running.Wait(); unfinished.Load() > 0 {
		runtime.Goexit() // as that function has done
	}
}

// During runs an action, such as a heal, and meanwhile repeats each of the other functions in a
// goroutine of its own. Each of them runs at least once.
func (c *Cluster) During(action func(), repeated ...func()) {
	var over atomic.Bool
	all := []func(){func() {
		defer over.Store(true)
		action()
	}}

	for _, f := range repeated {
		all = append(all, func() {
			for again := true; again; again = !over.Load() {
				f()
				time.Sleep(repeatPause)
			}
		})
	}
	c.Concurrently(all...)
}

// Repeat runs a function again and again for some time.
func (c *Cluster) Repeat(length time.Duration, f func()) { c.During(func() { time.Sleep(length) }, f) }
