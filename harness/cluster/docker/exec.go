package docker

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/inject"
)

var (
	_ optional.ContainerNamer = (*Cluster)(nil)
	_ optional.ContainerNamer = (*Attached)(nil)
	_ optional.ContainerNamer = (*thirdPartyCluster)(nil)
)

// execInContainer runs a command in a container with stdin as its input, and returns its standard
// output. A non-zero exit status yields an [inject.ExitError] with its standard error. If ctx is
// canceled, the command may keep running.
func execInContainer(ctx context.Context, cli *client.Client, id, stdin string, command ...string) (string, error) {
	var stdout, stderr bytes.Buffer
	status, err := execStreaming(ctx, cli, id, stdin, &stdout, &stderr, command)
	if err != nil {
		return "", err
	}
	if status != 0 {
		return "", &inject.ExitError{Command: command[0], Status: status, Stderr: stderr.String()}
	}
	return stdout.String(), nil
}

// containerRunFunc binds [execInContainer] to a container.
func containerRunFunc(cli *client.Client, id string) inject.RunFunc {
	return func(ctx context.Context, stdin string, command ...string) (string, error) {
		return execInContainer(ctx, cli, id, stdin, command...)
	}
}

// newShell returns a shell in a container. If its bash process is lost, the command is retried as
// a separate exec.
func newShell(cli *client.Client, id string) inject.Shell {
	return inject.NewShell(containerOpener(cli, id), containerRunFunc(cli, id))
}

// containerOpener starts processes in a container of an engine.
func containerOpener(cli *client.Client, id string) inject.Opener {
	return func(ctx context.Context, command ...string) (io.ReadWriteCloser, error) {
		created, err := cli.ContainerExecCreate(ctx, id, container.ExecOptions{
			AttachStdin:  true,
			AttachStdout: true, Cmd: command,
		})
		if err != nil {
			return nil, err
		}
		conn, err := cli.ContainerExecAttach(ctx, created.ID, container.ExecAttachOptions{})
		if err != nil {
			return nil, err
		}
		return struct {
			io.Reader
			io.WriteCloser
		}{&stdoutFrameReader{from: conn.Reader}, conn.Conn}, nil
	}
}

// stdoutFrameReader strips the engine's framing from a stream that carries only standard output.
// Each frame has an eight-byte header whose last four bytes are the payload's length.
type stdoutFrameReader struct {
	from io.Reader
	left uint32 // bytes left in the current frame
}

func (f *stdoutFrameReader) Read(p []byte) (int, error) {
	for f.left == 0 {
		var head [8]byte
		if _, err := io.ReadFull(f.from, head[:]); err != nil {
			return 0, err
		}
		f.left = binary.BigEndian.Uint32(head[4:])
	}
	n, err := f.from.Read(p[:min(len(p), int(f.left))])
	f.left -= uint32(n)
	return n, err
}

// exec runs a user's command in the container of a node's store. It returns standard output and
// standard error together, also if ctx ends first.
func (c *Cluster) exec(ctx context.Context, n harness.NodeID, command []string) (string, int, error) {
	r, p, err := c.pod(n)
	if err != nil {
		return "", 0, err
	}
	var output bytes.Buffer
	status, err := execStreaming(ctx, r.cli, p.storeContainer(), "", &output, &output, command)
	return output.String(), status, err
}

// execStreaming runs a command in a container, copies its output, and returns its exit status.
func execStreaming(
	ctx context.Context, cli *client.Client, id, stdin string, stdout, stderr io.Writer, command []string,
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
	// The stream is a hijacked connection, which ignores ctx.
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

// exitStatus waits for the exit status of a command whose output has ended. The engine closes the
// streams slightly before it records the exit.
func exitStatus(ctx context.Context, cli *client.Client, exec string) (int, error) {
	for range 200 {
		state, err := cli.ContainerExecInspect(ctx, exec)
		if err != nil {
			return 0, fmt.Errorf("exec: inspect: %w", err)
		}
		if !state.Running {
			return state.ExitCode, nil
		}
		if !ctxtime.Sleep(ctx, 5*time.Millisecond) {
			return 0, fmt.Errorf("exec: wait for the exit status: %w", ctx.Err())
		}
	}
	return 0, errors.New("exec: output ended but the command still runs")
}

// ContainerID returns the id of the container that runs a node's store, or "" if there is none.
func (c *Cluster) ContainerID(n harness.NodeID) string {
	_, p, err := c.pod(n)
	if err != nil {
		return ""
	}
	return p.storeContainer()
}

// ContainerID returns the id of a node's container.
func (a *Attached) ContainerID(n harness.NodeID) string { return a.cluster.ContainerID(n) }

func (c *thirdPartyCluster) ContainerID(n harness.NodeID) string { return c.cluster.ContainerID(n) }
