package scenario

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
)

// A Client uses one key through one node. Each write carries the context of the client's last
// successful request, and so supersedes what the client has seen.
type Client struct {
	session *Session
	node    harness.NodeID
	key     string
	options *harness.Request // nil: those of the run
	ttl     time.Duration
	seen    *lastAnswer
}

// A lastAnswer is shared by the clients that derive from one another.
type lastAnswer struct {
	mu      sync.Mutex
	context []byte
	meta    harness.Meta
}

// writeRetryInterval is long, because each failed write may leave a sibling, and stores limit those.
const writeRetryInterval = time.Second

// Via returns a client that shares this client's context, and uses another node.
func (c *Client) Via(n harness.NodeID) *Client {
	other := *c
	other.node = n
	return &other
}

// WithQuorum is like [Client.Via], for a client whose reads and writes wait for so many replicas.
// Only the client of the reference store has a quorum for each request.
func (c *Client) WithQuorum(replicas int) *Client {
	p := c.session.driver.Plan()
	if p.ThirdParty() {
		c.session.Refusef("the client of %s has no quorum for each request: choose one for the run in Settings",
			p.Target)
	}
	if most := p.Store.ReplicasOrDefault(); replicas < 1 || replicas > most {
		c.session.Refusef("a quorum must be from 1 to the %d replicas of a key, not %d", most, replicas)
	}

	other := *c
	other.options = &harness.Request{Read: p.Read, Write: p.Write}
	other.options.Read.R, other.options.Write.W = replicas, replicas
	return &other
}

// ttlWorkload has the only checkers that do not take an expired value for a lost one.
const ttlWorkload = "ttl"

// WithTTL is like [Client.Via], for a client whose puts expire. The run needs the workload "ttl".
func (c *Client) WithTTL(ttl time.Duration) *Client {
	switch p := c.session.driver.Plan(); {
	case !p.Terms.Has(harness.PutTTL):
		c.session.Refusef("the store's client cannot do %s", harness.PutTTL)
	case p.Workload != ttlWorkload:
		c.session.Refusef("values with a TTL need other checkers: set Workload to %q", ttlWorkload)
	case ttl <= 0 || ttl%time.Second != 0:
		c.session.Refusef("a TTL must be a positive number of whole seconds, not %v", ttl)
	}

	other := *c
	other.ttl = ttl
	return &other
}

// Get reads the key from a quorum. It returns the values of all siblings, sorted.
func (c *Client) Get() ([]string, error) { return c.send(harness.Op{F: harness.Get}) }

// Copy is like Get, but reads only the node's own copy, and repairs nothing. The client of a
// third-party store must support "get-local".
func (c *Client) Copy() ([]string, error) { return c.send(harness.Op{F: harness.GetLocal}) }

// TryPut makes one attempt to write a value. After an error, the value may still appear.
func (c *Client) TryPut(value string) error {
	if c.session.driver.Plan().Terms.Traffic.ValueBytes > 0 && !paddableValue.MatchString(value) {
		c.session.Refusef("with value-size, a value must have at most 16 letters and digits, unlike %.40q", value)
	}

	_, err := c.send(harness.Op{F: harness.Put, Value: value, TTL: c.ttl, Context: c.context()})
	return err
}

// paddableValue matches the values that the harness can tell from their padding.
var paddableValue = regexp.MustCompile(`^[[:alnum:]]{0,16}$`)

// TryDelete is like TryPut, and deletes the key. If the store has contexts and the client has none
// yet, it reads the key first.
func (c *Client) TryDelete() error {
	if p := c.session.driver.Plan(); c.context() == nil && (p.Terms.Contexts || !p.ThirdParty()) {
		if _, err := c.Get(); err != nil {
			return err
		}
	}

	_, err := c.send(harness.Op{F: harness.Delete, Context: c.context()})
	return err
}

// Put repeats TryPut until the store acknowledges it. It fails the script if that takes too long.
func (c *Client) Put(value string) {
	c.session.refuseOversizedValue(value)
	c.repeatUntilAcknowledged(func() error { return c.TryPut(value) })
}

// Delete is like Put, and repeats TryDelete.
func (c *Client) Delete() { c.repeatUntilAcknowledged(c.TryDelete) }

func (c *Client) repeatUntilAcknowledged(write func() error) {
	c.session.await(fmt.Sprintf("%s to acknowledge a write of %q", c.node, c.key), writeRetryInterval, write)
}

// Meta says how the store has served the client's last request, if the store reports that.
func (c *Client) Meta() harness.Meta {
	c.seen.mu.Lock()
	defer c.seen.mu.Unlock()
	return c.seen.meta
}

func (c *Client) context() []byte {
	c.seen.mu.Lock()
	defer c.seen.mu.Unlock()
	return c.seen.context
}

func (c *Client) send(op harness.Op) ([]string, error) {
	op.Node, op.Key, op.Request = c.node, c.key, c.options
	op, err := c.session.send(op)

	c.seen.mu.Lock()
	defer c.seen.mu.Unlock()
	c.seen.meta = *cmp.Or(op.Meta, new(harness.Meta))
	if err != nil {
		return nil, err
	}
	if len(op.Token) > 0 {
		c.seen.context = op.Token
	}
	return liveValues(script.AsWritten(op).Siblings), nil
}

// send sends a request, and returns its completion.
func (s *Session) send(op harness.Op) (harness.Op, error) {
	s.call(fmt.Sprint(op.F, op.Node, op.KeyOrPrefix(), op.Value), func() {
		if op.F == harness.Put {
			op.Value = s.numbered(op.Value)
		}

		needsPeers := op.F != harness.GetLocal
		whyHopeless := s.whyUnavailable(op.Node, needsPeers)
		if s.isRemoved(op.Node) { // its answers are undefined, so the checkers must not see them
			op.Index, op.Kind, op.Error = -1, harness.Fail, string(op.Node)+" is not a member"
		} else {
			op = s.driver.Do(s.applyLimits(op))
		}
		s.recordRequest(op, cmp.Or(whyHopeless, s.whyUnavailable(op.Node, needsPeers)))
	})

	if op.Kind != harness.OK {
		return op, requestError(op.Error)
	}
	return op, nil
}

func (s *Session) numbered(value string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.puts[value]++
	return script.Numbered(value, s.puts[value])
}

// liveValues returns the values that are not deleted. Several attempts of one put count once.
func liveValues(siblings []harness.Sibling) []string {
	values := []string{}
	for _, s := range siblings {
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
