package docker

import (
	"bytes"
	"context"
	"errors"
	"io"
	"regexp"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner/monitor"
	"cartwheel/internal/ctxtime"
)

// threadDumpScript makes JVMs and Go programs dump their threads, and prints their process IDs.
// Other programs would only exit. A JVM has a thread with a known name, and the executable of a Go
// program has the marker of package debug/buildinfo. Go programs get SIGABRT, because some of them
// take SIGQUIT as a request to shut down. The first process comes last, as its end kills the rest.
const threadDumpScript = `for p in /proc/[2-9]* /proc/1?* /proc/1; do
	if grep -qsx 'VM Thread' $p/task/*/comm; then
		kill -QUIT ${p#/proc/} && echo ${p#/proc/}
	elif LC_ALL=C grep -qsaF $'\xff Go buildinf:' $p/exe; then
		kill -ABRT ${p#/proc/} && echo ${p#/proc/}
	fi
done 2>/dev/null
true`

// threadDumpStartPattern matches the first line of a dump by Go or by the JVM.
var threadDumpStartPattern = regexp.MustCompile(`(?m)^.*(SIGABRT: abort|Full thread dump)`)

const (
	threadDumpQuietTime = 500 * time.Millisecond // the dump is complete once it has not grown for so long
	dumpPolls           = 20
)

// dumpThreads implements [monitor.Sources.Threads] for stores in Go or on the JVM. Their images may
// have no shell, so the signal comes from a sidecar in the node's PID namespace.
func (c *Cluster) dumpThreads(ctx context.Context, n harness.NodeID, w io.Writer) error {
	before, err := c.nodeOutput(ctx, n)
	if err != nil {
		return err
	}
	if err := c.triggerThreadDump(ctx, n); err != nil {
		return err
	}

	var dump []byte
	for range dumpPolls {
		if !ctxtime.Sleep(ctx, threadDumpQuietTime) {
			return ctx.Err()
		}
		log, err := c.nodeOutput(ctx, n)
		if err != nil {
			return err
		}
		added := log[min(len(before), len(log)):]
		start := threadDumpStartPattern.FindIndex(added)
		if start == nil {
			continue
		}
		if len(added)-start[0] == len(dump) {
			break
		}
		dump = added[start[0]:]
	}

	if dump == nil {
		return errors.New("the node printed no dump after the signal")
	}
	_, err = w.Write(dump)
	return err
}

// nodeOutput returns all that a node has printed.
func (c *Cluster) nodeOutput(ctx context.Context, n harness.NodeID) ([]byte, error) {
	var log bytes.Buffer
	err := c.writeTimestampedLogs(ctx, n, monitor.StripTimestamps(&log))
	return log.Bytes(), err
}

// triggerThreadDump runs [threadDumpScript] among the processes of a node.
func (c *Cluster) triggerThreadDump(ctx context.Context, n harness.NodeID) error {
	r, p, err := c.pod(n)
	if err != nil {
		return err
	}

	state, err := r.cli.ContainerInspect(ctx, p.storeContainer())
	if err != nil {
		return err
	}
	if state.HostConfig.PidMode != "" {
		return errors.New("it shares its processes with others")
	}

	sidecar := r.factory.toolboxSpec("none")
	sidecar.host.PidMode, sidecar.host.Init = pidNamespaceOf(p.storeContainer()), nil
	sidecar.host.CapAdd = []string{"KILL", "SYS_PTRACE", "DAC_OVERRIDE"} // the store may have any user
	id, err := r.factory.startSidecar(ctx, n, "threads", sidecar)
	if err != nil {
		return err
	}
	defer r.factory.removeContainer(ctx, id)

	// The script ends with the node's first process, so an error does not mean that it has failed.
	signaled, err := execInContainer(ctx, r.cli, id, "", "bash", "-c", threadDumpScript)
	if err == nil && signaled == "" {
		return errors.New("it runs neither a Go program nor a JVM")
	}
	return nil
}
