package docker

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/runner/monitor"
	"cartwheel/nemesis/inject/exits"
)

// bufferedReportsMax is how many reports wait for the next run. The sidecar then has to wait.
const bufferedReportsMax = 1000

// accountingRemedy names the usual cause: acct(2) needs its capability in the machine's own user
// namespace, see the kernel's kernel/acct.c.
const accountingRemedy = "use an engine that is not rootless and has no userns-remap, " +
	"on a kernel with CONFIG_BSD_PROCESS_ACCT_V3"

// A childWatcher is the sidecar that reports the failures of a node's child processes, see package
// exits. It keeps watching between the runs on a cluster.
type childWatcher struct {
	busy         chan struct{} // a lock on the fields below; held while a monitor reads the reports
	container    string
	outlivesNode bool
	input        io.WriteCloser
	reports      chan timedReport // closed after the last; nil without a sidecar
	reading      sync.WaitGroup
	watching     bool // the last request has not ended
	hasFailed    bool // a request has ended with an error
}

type timedReport struct {
	exits.Report
	time time.Time
	last bool // the sidecar has exited
}

// watchChildExits implements [monitor.Sources.Children].
func (c *thirdPartyCluster) watchChildExits(ctx context.Context, n harness.NodeID, report func(monitor.Event)) error {
	w := c.children[n]
	r, p, err := c.cluster.pod(n)
	if err != nil || lock(ctx, w.busy) != nil {
		return err
	}
	defer unlock(w.busy)

	forward := func(next timedReport) {
		switch next.Kind {
		case exits.Watching:
			report(monitor.Event{Type: crash.ChildrenWatched, Time: next.time})
		case exits.Failed:
			report(monitor.Event{Type: crash.ChildExit, Time: next.time, Name: next.Name, Status: next.Status})
		default:
			if w.watching = false; next.Error != "" {
				err, w.hasFailed = errors.New(next.Error), true
			}
		}

		if next.last || !w.watching && !w.outlivesNode {
			w.disconnect()
			r.factory.removeContainer(ctx, w.container)
		}
	}

	for len(w.reports) > 0 { // from the time since the last call
		forward(<-w.reports)
	}
	if w.watching {
		report(monitor.Event{Type: crash.ChildrenWatched, Time: time.Now()})
	} else {
		err = c.requestChildWatch(ctx, r, n, p)
	}

	for w.watching {
		select {
		case next := <-w.reports:
			forward(next)
		case <-ctx.Done():
			return nil
		}
	}
	return err
}

// requestChildWatch makes the node's sidecar watch the present processes, if there are any.
//
// Each start of a node has a new PID namespace. Only a sidecar with the power of root on the
// engine's machine can enter that by itself, which saves starting a container after each restart.
func (c *thirdPartyCluster) requestChildWatch(ctx context.Context, r *runningCluster, n harness.NodeID, p *pod) error {
	state, err := r.cli.ContainerInspect(ctx, p.storeContainer())
	switch {
	case err != nil || !state.State.Running:
		return err
	case state.HostConfig.PidMode != "":
		return errors.New("it shares its processes with others")
	}

	var request exits.Request
	sidecar := r.factory.toolboxSpec("none")
	sidecar.host.PidMode, sidecar.host.CapAdd = pidNamespaceOf(state.ID), []string{"SYS_PACCT"}
	if c.hasRootSidecars(r) {
		request.Container, sidecar = state.ID, r.factory.rootSidecarSpec("SYS_PACCT")
	}

	// The probe of the engine takes a second, so only a failure calls for it. It says nothing about
	// a sidecar in the machine's user namespace.
	w := c.children[n]
	if w.hasFailed && request.Container == "" {
		if err := c.cluster.kernel().accountingErr; err != nil {
			return fmt.Errorf("%w; %s", err, accountingRemedy)
		}
	}

	if w.reports == nil {
		conn, id, err := r.factory.startServer(ctx, n, "exits", sidecar, "exits")
		if err != nil {
			return err
		}

		reports := make(chan timedReport, bufferedReportsMax)
		w.container, w.outlivesNode, w.input, w.reports = id, request.Container != "", conn, reports
		w.reading.Go(func() { readExitReports(conn, reports) })
	}

	w.watching = true
	_ = json.NewEncoder(w.input).Encode(request) // if the sidecar has exited, its last report says why
	return nil
}

// readExitReports sends the output of a sidecar to a channel, and closes that.
func readExitReports(output io.Reader, reports chan<- timedReport) {
	defer close(reports)

	end, lines := exits.Report{Kind: exits.Ended}, bufio.NewScanner(output)
	for end.Error == "" && lines.Scan() {
		next := timedReport{time: time.Now()}
		if json.Unmarshal(lines.Bytes(), &next.Report) == nil {
			reports <- next
		} else {
			end.Error = lines.Text() // not JSON, so the shaper's fatal error
		}
	}
	reports <- timedReport{Report: end, last: true}
}

// disconnect makes the sidecar exit, and drops its unread reports. The caller holds the lock.
func (w *childWatcher) disconnect() {
	if w.reports == nil {
		return
	}

	_ = w.input.Close()
	for range w.reports { // its reader may be waiting to send
	}
	w.reading.Wait()
	w.reports, w.watching = nil, false
}

// close is disconnect for a watcher whose sidecar has been removed, which ends any use of it.
func (w *childWatcher) close() {
	w.busy <- struct{}{}
	defer unlock(w.busy)
	w.disconnect()
}
