package docker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/crash"
	"cartwheel/internal/cluster/monitor"
	"cartwheel/internal/fault/inject"
)

// watchChildExits implements [monitor.Sources.Children] with a sidecar in the node's PID namespace.
func (c *Cluster) watchChildExits(ctx context.Context, n harness.NodeID, report func(monitor.Event)) error {
	r, p, err := c.pod(n)
	if err != nil {
		return err
	}

	switch state, err := r.cli.ContainerInspect(ctx, p.storeContainer()); {
	case err != nil || !state.State.Running:
		return err
	case state.HostConfig.PidMode != "":
		return errors.New("it shares its processes with others")
	}

	sidecar := r.factory.toolboxSpec("none")
	sidecar.config.Cmd = inject.WatchExitsCommand()
	sidecar.config.AttachStdin, sidecar.config.OpenStdin = true, true
	sidecar.config.StdinOnce = true
	sidecar.host.PidMode, sidecar.host.Init = pidNamespaceOf(p.storeContainer()), nil
	sidecar.host.CapAdd = []string{"SYS_PACCT"}
	id, err := r.factory.createContainer(ctx, peer{node: n}, "exits", sidecar)
	if err != nil {
		return err
	}
	defer removeContainer(ctx, r.cli, id)

	conn, err := startWithStdio(ctx, r.cli, id)
	if err != nil {
		return err
	}

	disconnect := func() { _ = conn.Close() }
	defer disconnect()
	defer context.AfterFunc(ctx, disconnect)()
	return readExits(conn, report)
}

// readExits reports the output of [inject.WatchExitsCommand].
func readExits(output io.Reader, report func(monitor.Event)) error {
	lines := bufio.NewScanner(output)
	for lines.Scan() {
		e := monitor.Event{Type: crash.ChildrenWatched, Time: time.Now()}
		if lines.Text() != "ready" {
			var status, age int
			if _, err := fmt.Sscan(lines.Text(), &status, &age, &e.Name); err != nil {
				return errors.New(lines.Text())
			}
			e.Type = crash.ChildExit
			if e.Status = crash.ChildFailureStatus(status, time.Duration(age)*time.Second/100); e.Status == "" {
				continue
			}
		}
		report(e)
	}
	return lines.Err()
}
