package polls

import (
	"context"
	"io"
	"net/rpc"
	"net/rpc/jsonrpc"
	"time"
)

// A Request is a command for a container. The engine's description of the container has all other
// fields.
type Request struct {
	Command []string
	Timeout time.Duration // after which the command is killed

	Container string // its ID
	Init      int    // its first process, in the machine's PID namespace
	User, Dir string
	Env       []string
}

// A Reply describes a command that has exited.
type Reply struct {
	Output []byte // standard output and standard error
	Status int
}

const serviceName = "polls"

// A Client sends requests to [Serve]. It is safe for concurrent use.
type Client struct{ calls *rpc.Client }

// NewClient returns a client that owns the server's input and output.
func NewClient(server io.ReadWriteCloser) *Client { return &Client{jsonrpc.NewClient(server)} }

// Run runs a command. The error is an [rpc.ServerError] if only this command could not be run.
func (c *Client) Run(ctx context.Context, q Request) (Reply, error) {
	reply := new(Reply)
	select {
	case call := <-c.calls.Go(serviceName+".Run", q, reply, nil).Done:
		return *reply, call.Error
	case <-ctx.Done():
		return Reply{}, ctx.Err()
	}
}

// Close makes the server exit.
func (c *Client) Close() error { return c.calls.Close() }
