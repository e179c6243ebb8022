package bridge

import (
	"cmp"
	"context"
	"io"
	"sync/atomic"
	"time"

	"cartwheel/harness"
)

// Version is the version of the protocol.
const Version = 1

const (
	greetingDefault = 10 * time.Second
	farewellDefault = time.Second
)

// Options say how client programs are started.
type Options struct {
	Command  []string          // program and arguments
	Dir      string            // working directory; default: the harness's
	Env      []string          // NAME=value, in addition to the harness's own environment
	Settings map[string]string // of the store; sent in the first line

	// Stderr receives what clients print to standard error. Each line begins with the node and
	// the process id, and is one call of Write; calls are never concurrent. Lines are cut after 4
	// KiB. If a process prints more than 64 KiB at once, or more than 16 KiB a second, lines are
	// dropped and counted. Default: everything is dropped.
	Stderr io.Writer
	// Mask removes secrets from a client's output before that is shortened, logged or quoted in an
	// error; optional.
	Mask func(text string) string
	// Trace gets each operation as it was sent, and the answer, which is empty if there was none.
	// Both are masked. It is optional.
	Trace func(request, answer string)

	GreetingTimeout time.Duration // limit for the first answer; default 10s
	// how long a client may run after its input has ended; then it is killed; default 1s
	ExitTimeout time.Duration

	// Answered is set once a client has answered an operation; optional. The clients that share it
	// then blame a timeout on the store, and not on output that was not flushed.
	Answered *atomic.Bool
}

// Hello is the first message to a client.
type Hello struct {
	Node     harness.NodeID            // the node to use
	Address  string                    // of the node, as host:port
	Nodes    map[harness.NodeID]string // addresses of all nodes
	Workload string                    // the data type, such as "register" or "set"; optional
}

// ReadAbilities starts a client, reads its greeting and ends the client.
func (o Options) ReadAbilities(ctx context.Context, h Hello) (harness.Abilities, error) {
	p, able, err := o.startAndReadGreeting(ctx, h)
	if err != nil {
		return harness.Abilities{}, err
	}
	p.stop(p.exitGrace)
	return able, nil
}

// Open starts a client and reads its greeting. It does not wait for the node to be up.
func (o Options) Open(ctx context.Context, h Hello) (*Client, error) {
	p, able, err := o.startAndReadGreeting(ctx, h)
	if err != nil {
		return nil, err
	}

	c := &Client{options: o, hello: h, abilities: able, process: p}
	c.Basic = c.Do
	return c, nil
}

// startAndReadGreeting starts a process and reads its greeting. All errors are definite, because no
// operation was sent.
func (o Options) startAndReadGreeting(ctx context.Context, h Hello) (*process, harness.Abilities, error) {
	limit := cmp.Or(o.GreetingTimeout, greetingDefault)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	hello, err := o.encodeHello(h)
	if err != nil {
		return nil, harness.Abilities{}, harness.NotDone(err)
	}

	p, err := o.startProcess(h.Node)
	if err != nil {
		return nil, harness.Abilities{}, err
	}

	began := time.Now()
	text, err := p.writeAndReadLine(ctx, lineWriterFor(hello)) // the process may have greeted already
	var able harness.Abilities
	if err == nil {
		able, err = parseGreeting(text, o.maskSecrets)
	}
	if err != nil {
		p.stop(0)
		return nil, harness.Abilities{}, harness.NotDone(p.stopAndExplain(err, RuleGreetsFirst, time.Since(began)))
	}
	return p, able, nil
}

func (o Options) maskSecrets(text string) string {
	if o.Mask == nil {
		return text
	}
	return o.Mask(text)
}

// encodeHello returns the first line for a client.
func (o Options) encodeHello(h Hello) ([]byte, error) {
	return encodeASCIIJSONLine(struct {
		Protocol int                       `json:"protocol"`
		Node     harness.NodeID            `json:"node"`
		Address  string                    `json:"address"`
		Nodes    map[harness.NodeID]string `json:"nodes"`
		Workload string                    `json:"workload,omitempty"`
		Settings map[string]string         `json:"settings,omitempty"`
	}{Version, h.Node, h.Address, h.Nodes, h.Workload, o.Settings})
}
