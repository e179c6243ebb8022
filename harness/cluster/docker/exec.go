package docker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"

	"cartwheel/harness"
)

// An execError is a command in a container that ended with a status other than zero.
type execError struct {
	Command string
	Status  int
	Stderr  string
}

func (e *execError) Error() string {
	return fmt.Sprintf("%s: exit status %d: %s", e.Command, e.Status, strings.TrimSpace(e.Stderr))
}

// execute runs a command in a container and returns its output. It feeds it stdin and
// waits for its end; a status other than zero is an [execError] with what it said. If
// ctx ends first the command may still run on.
func execute(ctx context.Context, cli *client.Client, id, stdin string, command ...string) (string,
	error,
) {
	var stdout, stderr bytes.Buffer
	status, err := stream(ctx, cli, id, stdin, &stdout, &stderr, command)
	if err != nil {
		return "", err
	}
	if status != 0 {
		return "", &execError{Command: command[0], Status: status, Stderr: stderr.String()}
	}
	return stdout.String(), nil
}

// exec runs a user's command in the container of a node's store. It returns standard output and
// standard error together, also if ctx ends first.
func (c *Cluster) exec(ctx context.Context, n harness.NodeID, command []string) (string, int,
	error,
) {
	r, p, err := c.pod(n)
	if err != nil {
		return "", 0, err
	}
	var output bytes.Buffer
	status, err := stream(ctx, r.cli, p.store(), "", &output, &output, command)
	return output.String(), status, err
}

// stream runs a command in a container, copies its output, and returns its exit status.
func stream(ctx context.Context, cli *client.Client, id, stdin string, stdout, stderr io.Writer,
	command []string,
) (status int, err error) {
	created, err := cli.ContainerExecCreate(ctx, id, container.ExecOptions{
		AttachStdin: stdin != "", AttachStdout: true, AttachStderr: true, Cmd: command,
	})
	if err != nil {
		return 0, fmt.Errorf("exec: %w", err)
	}
	conn, err := cli.ContainerExecAttach(ctx, created.ID, container.ExecAttachOptions{})
	if err != nil {
		return 0, fmt.Errorf("exec: %w", err)
	}
	defer conn.Close()
	// The stream is a hijacked connection that knows nothing of contexts.
	defer context.AfterFunc(ctx, conn.Close)()

	if stdin != "" {
		if _, err := io.WriteString(conn.Conn, stdin); err != nil {
			return 0, fmt.Errorf("exec: write input: %w", errors.Join(err, ctx.Err()))
		}
		if err := conn.CloseWrite(); err != nil {
			return 0, fmt.Errorf("exec: end input: %w", errors.Join(err, ctx.Err()))
		}
	}
	if _, err := stdcopy.StdCopy(stdout, stderr, conn.Reader); err != nil {
		return 0, fmt.Errorf("exec: read output: %w", errors.Join(err, ctx.Err()))
	}
	return exitStatus(ctx, cli, created.ID)
}

// exitStatus waits for the end of a command whose output has ended: the engine closes the
// streams a moment before it books the exit.
func exitStatus(ctx context.Context, cli *client.Client, exec string) (int, error) {
	for range 200 {
		state, err := cli.ContainerExecInspect(ctx, exec)
		if err != nil {
			return 0, fmt.Errorf("exec: inspect: %w", err)
		}
		if !state.Running {
			return state.ExitCode, nil
		}
		if err := pause(ctx, 5*time.Millisecond); err != nil {
			return 0, fmt.Errorf("exec: wait for the exit status: %w", err)
		}
	}
	return 0, errors.New("exec: output ended but the command still runs")
}

// pause waits, or returns why it could not.
func pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
