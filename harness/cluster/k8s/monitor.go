package k8s

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"cartwheel/harness"
	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/harness/runner/monitor"
)

// Monitor is for the runner. It returns how to observe the nodes for crashes.
func (c *ReferenceCluster) Monitor() monitor.Sources {
	return monitor.Sources{
		Stamped:      c.copyTimestampedLogs,
		File:         c.readFile,
		Data:         c.archiveData,
		SeesRestarts: true,
		Process: func(ctx context.Context, id harness.NodeID) (p monitor.Process, err error) {
			err = c.withNodeLock(ctx, "look at", id, func(n *node) (err error) {
				p.IDs, err = n.processIDs(ctx)
				return err
			})
			return p, err
		},
	}
}

// Monitor is for the runner. It returns how to observe the nodes for crashes.
func (c *Attached) Monitor() monitor.Sources {
	return monitor.Sources{Stamped: c.copyTimestampedLogs, File: c.readFile, Process: c.inspectProcess}
}

// processIDs names the node's process if it lives: by its container, if it has one to itself.
func (n *node) processIDs(ctx context.Context) ([]string, error) {
	if state, err := n.processState(ctx); err != nil || state == stateDead {
		return nil, err
	}
	return []string{cmp.Or(n.process.container, n.process.pid+"@"+n.process.startTime)}, nil
}

func (c *Attached) inspectProcess(ctx context.Context, id harness.NodeID) (p monitor.Process, err error) {
	err = c.withNodeLock(ctx, "look at", id, func(n *node) error {
		pod, err := c.refreshNode(ctx, n)
		if err != nil {
			return err
		}
		p = lastTermination(pod, c.workload.containerStatus(pod))
		p.Deleted = n.lastDeletedContainer
		p.IDs, err = n.processIDs(ctx)
		return err
	})
	return p, err
}

// lastTermination returns what Kubernetes knows of the last end of a container.
func lastTermination(pod corev1.Pod, s corev1.ContainerStatus) (p monitor.Process) {
	p.Probed = slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return c.Name == s.Name && (c.LivenessProbe != nil || c.StartupProbe != nil)
	})
	if t := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated); t != nil {
		_, p.Ended, _ = strings.Cut(t.ContainerID, "://")
		p.Status, p.OOM = fmt.Sprint("status ", t.ExitCode), t.Reason == "OOMKilled"
	}
	return p
}

// savePreviousLog saves the log of a container that has ended without us, when the next one runs.
func (c *Attached) savePreviousLog(ctx context.Context, n *node) {
	if n.process.container == "" || n.process.container == n.lastLoggedContainer || n.log.Len() >= keptLogBytesMax {
		return
	}
	n.lastLoggedContainer = n.process.container
	if err := c.opts.copyLog(ctx, n.pod, kube.LogOptions{
		Container: c.workload.Container, Since: c.since, Timestamps: true, Previous: true,
	}, &n.log); err != nil {
		c.opts.Logger.Warn("log of an ended process lost", "node", n.id, "err", err)
	}
}

// fileTailScript prints a plus and the end of a file, as a process sees it; nothing if there is
// none.
const fileTailScript = `[ -d "/proc/$1/root/" ] || { echo "the store is down" >&2 && exit 1; }
if [ -e "/proc/$1/root$2" ]; then echo -n + && tail -c "$3" "/proc/$1/root$2"; fi`

func (c *baseCluster) readFile(ctx context.Context, id harness.NodeID, path string, w io.Writer) error {
	return c.withNodeLock(ctx, "read "+path+" of", id, func(n *node) error {
		out, err := n.shell().Run(ctx, "", "bash", "-c", fileTailScript,
			"file", n.process.pid, path, strconv.Itoa(monitor.PolledTailBytesMax))
		if text, exists := strings.CutPrefix(out, "+"); exists {
			_, err = io.WriteString(w, text)
		} else if err == nil {
			err = fs.ErrNotExist
		}
		return err
	})
}

func (c *ReferenceCluster) archiveData(ctx context.Context, id harness.NodeID, w io.Writer) (err error) {
	if c.Pause(ctx, id) == nil { // so that its files fit together; it may be dead
		defer func() { err = errors.Join(err, c.Resume(context.WithoutCancel(ctx), id)) }()
	}
	return c.withNodeLock(ctx, "read the data of", id, func(n *node) error {
		archive, err := c.opts.Client.Exec(ctx, n.pod, toolsContainer, "tar", "-C", "/", "-c", dataDir[1:])
		if err != nil {
			return err
		}
		defer func() { _ = archive.Close() }()
		defer context.AfterFunc(ctx, func() { _ = archive.Close() })()
		_, err = io.Copy(w, archive)
		return err
	})
}
