package inject

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"cartwheel/nemesis/inject/requests"

	"golang.org/x/sync/semaphore"
)

// An Opener starts a process on a node or in its sidecar, and returns the process's standard input
// and output. The process outlives ctx. Close closes its input; it is idempotent and safe at any
// time.
type Opener func(ctx context.Context, command ...string) (io.ReadWriteCloser, error)

// An agentProcess is a long-lived process that answers requests one at a time. Starting a process
// in a container takes a tenth of a second, and several on a busy machine, which would be most of
// the time of a fault or a probe.
//
// The process is started by the first request, and restarted by the next request after an error.
type agentProcess struct {
	open    Opener
	command []string

	lock   *semaphore.Weighted // guards what follows
	conn   io.ReadWriteCloser  // nil unless the process runs
	output *bufio.Reader
}

func newAgentProcess(open Opener, command ...string) *agentProcess {
	return &agentProcess{open: open, command: command, lock: semaphore.NewWeighted(1)}
}

// call sends a request and parses the reply with read. Any error, including one from read, ends
// the process.
func (p *agentProcess) call(ctx context.Context, request string, read func(*bufio.Reader) error) error {
	if err := p.lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer p.lock.Release(1)
	err := p.exchange(ctx, request, read)
	if err != nil {
		p.disconnect()
		err = errors.Join(err, ctx.Err())
	}
	return err
}

func (p *agentProcess) exchange(ctx context.Context, request string, read func(*bufio.Reader) error) error {
	if p.conn == nil {
		conn, err := p.open(ctx, p.command...)
		if err != nil {
			return fmt.Errorf("exec: %w", err)
		}
		p.use(conn)
	}
	conn := p.conn
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // the stream ignores contexts
	if _, err := io.WriteString(conn, request); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	return read(p.output)
}

func (p *agentProcess) use(conn io.ReadWriteCloser) { p.conn, p.output = conn, bufio.NewReader(conn) }

// disconnect ends the process by closing its input. The caller holds the lock.
func (p *agentProcess) disconnect() {
	if p.conn != nil {
		_ = p.conn.Close()
		p.conn = nil
	}
}

// close ends the process once it has answered the current request.
func (p *agentProcess) close() {
	_ = p.lock.Acquire(context.Background(), 1) // cannot fail without a deadline
	defer p.lock.Release(1)
	p.disconnect()
}

// exchangeJSON sends a request to the shaper and reads its reply, each as a line of JSON.
func (p *agentProcess) exchangeJSON(ctx context.Context, q, reply any) error {
	request, err := json.Marshal(q)
	if err != nil {
		return err
	}
	return p.call(ctx, string(request)+"\n", func(output *bufio.Reader) error {
		line, err := output.ReadString('\n')
		if err == nil && json.Unmarshal([]byte(line), reply) != nil {
			return errors.New(strings.TrimSpace(line)) // not JSON, so the shaper's fatal error
		}
		return err
	})
}

// requestTimeout is the timeout of one request, including the shaper's start or a sync of a disk.
const requestTimeout = 2 * time.Minute

// askServer sends a request to a shaper that runs [requests.Serve]. Once it has begun it ignores the
// end of ctx, which would close the connection.
func askServer[Reply any](ctx context.Context, p *agentProcess, q any) (Reply, error) {
	var result requests.Result[Reply]
	if err := ctx.Err(); err != nil {
		return result.Reply, err
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	err := p.exchangeJSON(ctx, q, &result)
	if err == nil && result.Error != "" {
		err = errors.New(result.Error)
	}
	return result.Reply, err
}
