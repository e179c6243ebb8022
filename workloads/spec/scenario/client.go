package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/onsi/gomega"

	"cartwheel/harness"
)

// A Client uses one key through one node. Each write carries the context of the client's last
// successful request, and so supersedes what the client has seen.
type Client struct {
	cluster *Cluster
	node    harness.NodeID
	key     string
	context []byte
	meta    harness.Meta
}

// attemptSeparator precedes the number that makes each put unique, as the checkers require. Scripts
// do not see the number.
const attemptSeparator = "-"

// writeRetryInterval is long, because each failed write may leave a sibling, and stores limit those.
const writeRetryInterval = time.Second

// Get reads the key with the run's quorum. It returns the values of all siblings, sorted.
func (c *Client) Get() ([]string, error) { return c.send(harness.Op{F: harness.Get}) }

// Copy is like Get, but reads only the node's own copy, and repairs nothing. The client of a
// third-party store must support "get-local".
func (c *Client) Copy() ([]string, error) { return c.send(harness.Op{F: harness.GetLocal}) }

// TryPut makes one attempt to write a value. After an error, the value may still appear.
func (c *Client) TryPut(value string) error {
	c.cluster.puts[value]++
	unique := fmt.Sprint(value, attemptSeparator, c.cluster.puts[value])
	_, err := c.send(harness.Op{F: harness.Put, Value: unique, Context: c.context})
	return err
}

// Put repeats TryPut until the store acknowledges it. It fails the spec if that takes too long.
func (c *Client) Put(value string) {
	c.repeatUntilAcknowledged(func() error { return c.TryPut(value) })
}

// Delete is like Put, and deletes the key. A client without a context reads the key first.
func (c *Client) Delete() {
	c.repeatUntilAcknowledged(func() error {
		if c.context == nil {
			if _, err := c.Get(); err != nil {
				return err
			}
		}

		_, err := c.send(harness.Op{F: harness.Delete, Context: c.context})
		return err
	})
}

func (c *Client) repeatUntilAcknowledged(write func() error) {
	if c.cluster.stopped[c.node] {
		_ = c.cluster.driver.Abortf("%s cannot acknowledge a write, because the script has stopped it", c.node)
		c.cluster.stopIfAborted()
	}
	gomega.Eventually(write).WithPolling(writeRetryInterval).Should(gomega.Succeed())
}

// Meta says how the store has served the client's last request, if the store reports that.
func (c *Client) Meta() harness.Meta { return c.meta }

func (c *Client) send(op harness.Op) ([]string, error) {
	op.Node, op.Key = c.node, c.key
	op = c.cluster.driver.Do(op)
	c.cluster.stopIfAborted()

	c.meta = *cmp.Or(op.Meta, new(harness.Meta))
	if op.Kind != harness.OK {
		return nil, requestError(op.Error)
	}
	if len(op.Token) > 0 {
		c.context = op.Token
	}
	return liveValues(op.Siblings), nil
}

// liveValues returns the values as the script has written them. Several attempts of one put count
// once.
func liveValues(siblings []harness.Sibling) []string {
	values := []string{}
	for _, s := range siblings {
		if end := strings.LastIndex(s.Value, attemptSeparator); end >= 0 {
			s.Value = s.Value[:end]
		}
		if !s.Tombstone {
			values = append(values, s.Value)
		}
	}

	slices.Sort(values)
	return slices.Compact(values)
}

// A requestError is the error of a request, as the history has it.
type requestError string

func (e requestError) Error() string { return string(e) }

// GomegaString keeps Gomega from printing the message twice.
func (requestError) GomegaString() string { return "" }
