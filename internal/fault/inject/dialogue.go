package inject

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"golang.org/x/sync/semaphore"
)

// An Opener starts a process on a node or in its sidecar, and returns the process's standard input
// and output. The process outlives ctx. Close closes its input; it is idempotent and safe at any
// time.
type Opener func(ctx context.Context, command ...string) (io.ReadWriteCloser, error)

// A dialogue is a long-lived process that answers requests one at a time. Starting a process in a
// container takes a tenth of a second, and several on a busy machine, which would be most of the
// time of a fault or a probe.
//
// The process is started by the first request, and restarted by the next request after an error.
type dialogue struct {
	open    Opener
	command []string

	lock   *semaphore.Weighted // guards what follows
	conn   io.ReadWriteCloser  // nil unless the process runs
	output *bufio.Reader
}

func newDialogue(open Opener, command ...string) *dialogue {
	return &dialogue{open: open, command: command, lock: semaphore.NewWeighted(1)}
}

// call sends a request and parses the reply with read. Any error, including one from read, ends
// the process.
func (d *dialogue) call(ctx context.Context, request string, read func(*bufio.Reader) error) error {
	if err := d.lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer d.lock.Release(1)
	err := d.exchange(ctx, request, read)
	if err != nil {
		d.disconnect()
		err = errors.Join(err, ctx.Err())
	}
	return err
}

func (d *dialogue) exchange(ctx context.Context, request string, read func(*bufio.Reader) error,
) error {
	if d.conn == nil {
		conn, err := d.open(ctx, d.command...)
		if err != nil {
			return fmt.Errorf("exec: %w", err)
		}
		d.conn, d.output = conn, bufio.NewReader(conn)
	}
	conn := d.conn
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // the stream ignores contexts
	if _, err := io.WriteString(conn, request); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	return read(d.output)
}

// disconnect ends the process by closing its input. The caller holds the lock.
func (d *dialogue) disconnect() {
	if d.conn != nil {
		_ = d.conn.Close()
		d.conn = nil
	}
}

// close ends the process once it has answered the current request.
func (d *dialogue) close() {
	_ = d.lock.Acquire(context.Background(), 1) // cannot fail without a deadline
	defer d.lock.Release(1)
	d.disconnect()
}
