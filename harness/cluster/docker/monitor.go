package docker

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/runner/monitor"
)

// Monitor returns the sources from which the runner detects crashes of the nodes.
func (c *Cluster) Monitor() monitor.Sources {
	return monitor.Sources{
		Stamped:      c.writeTimestampedLogs,
		Ahead:        c.engineClockOffset,
		File:         c.readFile,
		Events:       c.eventWatcher(time.Now()),
		Removals:     c.removals,
		Data:         c.archiveData,
		Threads:      c.dumpThreads,
		SeesRestarts: true,
	}
}

func (c *thirdPartyCluster) Monitor() monitor.Sources {
	s := c.cluster.withWrapperRestarts(c.cluster.Monitor())
	s.Children = c.watchChildExits
	return s
}

// Monitor returns the sources from which the runner detects crashes of the nodes.
func (a *Attached) Monitor() monitor.Sources {
	s := a.cluster.withWrapperRestarts(a.cluster.Monitor())
	s.Stamped, s.Data, s.Threads = a.cluster.writeTimestampedLogs, nil, nil
	return s
}

// engineClockOffset returns how far the engine's clock is ahead of ours, as that of a virtual
// machine may be.
func (c *Cluster) engineClockOffset(ctx context.Context) time.Duration {
	r, err := c.runningState()
	if err != nil {
		return 0
	}
	before := time.Now()
	info, err := r.cli.Info(ctx)
	after := time.Now()
	engineTime, perr := time.Parse(time.RFC3339Nano, info.SystemTime)
	if err != nil || perr != nil || engineTime.After(before) && engineTime.Before(after) {
		return 0
	}
	return engineTime.Sub(before) - after.Sub(before)/2
}

// eventWatcher returns a function that reports the engine's events for the stores' containers from
// now on.
func (c *Cluster) eventWatcher(now time.Time) func(context.Context, func(monitor.Event)) error {
	types := map[events.Action]crash.Type{
		events.ActionDie: crash.Exit, events.ActionStart: crash.Start, events.ActionOOM: crash.OOM,
	}
	return func(ctx context.Context, report func(monitor.Event)) error {
		r, err := c.runningState()
		if err != nil {
			return err
		}

		wanted := filters.NewArgs(filters.Arg("type", string(events.ContainerEventType)))
		for action := range types {
			wanted.Add("event", string(action))
		}

		// the engine's clock may be behind
		since := strconv.FormatInt(now.Add(-time.Minute).Unix(), 10)
		messages, errs := r.cli.Events(ctx, events.ListOptions{Filters: wanted, Since: since})
		for {
			select {
			case err := <-errs:
				return err
			case m := <-messages:
				e := monitor.Event{Node: c.nodeOf(m.Actor), Type: types[m.Action], Time: time.Unix(0, m.TimeNano)}
				if code := m.Actor.Attributes["exitCode"]; code != "" {
					e.Status = "status " + code
				}
				if e.Node != "" {
					report(e)
				}
			}
		}
	}
}

// nodeOf returns the node whose store runs in a container, or ran; empty if there is none.
func (c *Cluster) nodeOf(a events.Actor) harness.NodeID {
	if a.Attributes[labelRun] == c.opts.Run && a.Attributes[labelRole] == "store" {
		return harness.NodeID(a.Attributes[labelNode])
	}
	for _, n := range c.nodes {
		if c.ContainerID(n) == a.ID {
			return n
		}
	}
	return ""
}

// copyTimestampedLogs is [copyLogs] with the engine's time before each line.
func copyTimestampedLogs(
	ctx context.Context, cli *client.Client, id string, what container.LogsOptions, w io.Writer,
) error {
	state, err := cli.ContainerInspect(ctx, id)
	if err != nil {
		return err
	}

	what.ShowStdout, what.ShowStderr, what.Timestamps = true, true, true
	logs, err := cli.ContainerLogs(ctx, id, what)
	if err != nil {
		return err
	}

	if state.Config.Tty { // there is one stream, without frames
		_, err = io.Copy(w, logs)
	} else {
		lines := &lineJoiningWriter{to: w}
		_, err = stdcopy.StdCopy(lines, lines, logs)
	}
	return errors.Join(err, logs.Close())
}

// logLineSplitBytes is where the engine splits a line (defaultBufSize in moby's
// daemon/logger/copier.go).
const logLineSplitBytes = 16 << 10

// lineJoiningWriter is a writer that expects one engine log message per write. It joins the parts
// of a long line, each of which has a timestamp, and terminates a line that a process left
// unfinished.
type lineJoiningWriter struct {
	to   io.Writer
	open bool
}

func (l *lineJoiningWriter) Write(p []byte) (int, error) {
	text := p
	if l.open {
		_, text, _ = bytes.Cut(p, []byte(" "))
	}
	ended := bytes.HasSuffix(p, []byte("\n"))
	if l.open = !ended && len(p) > logLineSplitBytes; !ended && !l.open {
		text = append(bytes.Clone(text), '\n')
	}
	_, err := l.to.Write(text)
	return len(p), err
}

// readPathAsTar passes a tar archive of a path in a node's container to read. It works while the
// store is paused or dead.
func (c *Cluster) readPathAsTar(ctx context.Context, n harness.NodeID, path string, read func(io.Reader) error) error {
	// The engine mounts the container's volumes for this, which must not overlap a power loss.
	return c.withNodeLock(ctx, "read "+path+" of", n, func(r *runningCluster, p *pod) error {
		archive, _, err := r.cli.CopyFromContainer(ctx, p.storeContainer(), path)
		if errdefs.IsNotFound(err) {
			return fs.ErrNotExist
		} else if err != nil {
			return err
		}
		return errors.Join(read(archive), archive.Close())
	})
}

func (c *Cluster) readFile(ctx context.Context, n harness.NodeID, path string, w io.Writer) error {
	return c.readPathAsTar(ctx, n, path, func(archive io.Reader) error {
		files := tar.NewReader(archive)
		h, err := files.Next()
		switch {
		case err != nil:
			return err
		case h.Typeflag == tar.TypeSymlink:
			return fmt.Errorf("it is a link to %s: name the file itself", h.Linkname)
		case h.Typeflag != tar.TypeReg:
			return errors.New("it is no regular file")
		}
		_, err = io.Copy(w, files)
		return err
	})
}

// archiveData archives a node's data directory. It freezes the store meanwhile, so that the files
// are consistent.
func (c *Cluster) archiveData(ctx context.Context, n harness.NodeID, w io.Writer) (err error) {
	if c.Pause(ctx, n) == nil { // it may be dead
		defer func() { err = errors.Join(err, c.Resume(context.WithoutCancel(ctx), n)) }()
	}
	return c.readPathAsTar(ctx, n, c.opts.forNode(n).Data, func(archive io.Reader) error {
		_, err := io.Copy(w, archive)
		return err
	})
}
