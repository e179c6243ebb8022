package scenarios_test

import (
	"fmt"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec/scenario"
)

// The checkers decide whether the answers to these requests are right.
//
// Of the run that has failed, the test leaves out:
//   - the load on other keys
//   - 2 further requests to this key
//   - 1 further fault (pause)
func TestExported(t *testing.T) {
	k := suite.Config{Suite: "exported", Nodes: 4}
	scenario.Test(t, k, func(c *scenario.Cluster) {
		for round := range 5 {
			prefix := fmt.Sprint("r", round, "-")
			key := prefix + "a \"key\""
			owners, others := c.Owners(key)

			c.Concurrently(
				func() { c.Client(others[0], key).Put("v1") },
				func() { c.Client(owners[0], key).Put("v2") },
			)
			time.Sleep(500 * time.Millisecond)
			client1 := c.Client(owners[0], key)
			client1.Get()
			time.Sleep(500 * time.Millisecond)
			restart := c.InjectFault(harness.Fault{Kind: "kill", Nodes: []harness.NodeID{owners[1]}, Signal: "TERM"})
			heal := c.Cut(scenario.Links{others[0]: {owners[0]}})
			time.Sleep(600 * time.Millisecond)
			client1.Via(owners[2]).TryDelete()
			time.Sleep(2*time.Second + time.Duration(round)*2*time.Second)
			c.During(restart, func() { c.Client(owners[0], key).Get() })
			time.Sleep(300 * time.Millisecond)
			c.Repeat(3*time.Second, func() { c.Client(owners[1], key).Get() })
			time.Sleep(10200 * time.Millisecond)
			heal()
			time.Sleep(1 * time.Second)
		}
	})
}
