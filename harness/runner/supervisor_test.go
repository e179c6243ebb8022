package runner_test

import (
	"context"
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/runner"
	"cartwheel/harness/runner/monitor"
)

// In a crashing cluster n1 ends three seconds after the start, with a line in its log.
type crashingCluster struct {
	*fake.Cluster
	lastLine string
	own      bool // the run has started its nodes
	started  chan time.Time
}

func (c crashingCluster) Restart(ctx context.Context, n harness.NodeID) error {
	c.started <- time.Now()
	return c.Cluster.Restart(ctx, n)
}

func (c crashingCluster) Monitor() monitor.Sources {
	s := exitingCluster{c.Cluster, c.lastLine}.Monitor()
	at := time.Now().Add(3 * time.Second)
	s.Events = func(ctx context.Context, report func(monitor.Event)) error {
		time.Sleep(time.Until(at))
		err := c.Kill(ctx, "n1")
		report(monitor.Event{Node: "n1", Type: crash.Exit, Time: at, Status: "status 2"})
		select {
		case at := <-c.started:
			report(monitor.Event{Node: "n1", Type: crash.Start, Time: at})
		case <-ctx.Done():
		}
		<-ctx.Done()
		return err
	}

	if c.own {
		s.Data = func(context.Context, harness.NodeID, io.Writer) error { return nil }
	}
	return s
}

func TestOnlyACrashedNodeOfTheRunsOwnIsRestarted(t *testing.T) {
	for _, c := range []struct {
		line string
		own  bool
		want string
	}{
		{"panic: broken index", true, "[r1 kill [n1] true]"},
		{"panic: broken index", false, "[]"},
		{"fencing myself", true, "[]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{}, 7)
			o := &fx.options
			o.Cluster = crashingCluster{fx.cluster, c.line, c.own, make(chan time.Time, 9)}
			o.Nemesis, o.Dir, o.Time, o.Recovery = nil, t.TempDir(), 20*time.Second, runner.Observed
			o.Monitor = &monitor.Options{Rules: crash.Rules{Exits: []string{"fencing"}}}
			announced := false // although there are no previews
			o.Progress = func(p runner.Progress) { announced = announced || p.Violation != nil }
			res, _, err := fx.run(t)
			restarts := []any{}
			for _, f := range res.Faults {
				restarts = append(restarts, f.Fault.ID, f.Fault.Kind, f.Fault.Nodes, f.Evidence.IsVerified())
			}

			crashed := false
			for _, f := range res.Findings {
				crashed = crashed || f.Counts[crash.Crash] > 0
			}
			if err != nil || fmt.Sprint(restarts) != c.want || crashed != (c.line[0] == 'p') ||
				announced != (len(restarts) > 0) {
				t.Errorf("%+v: restarts %v; %s %q, %v; want the announced restarts %s",
					c, restarts, res.Verdict, res.Reasons, err, c.want)
			}
		})
	}
}

// In a looping cluster n1 exits at each start, with a line in its log.
type crashLoopCluster struct {
	*unstartableCluster
	lastLine string
	exits    chan time.Time
}

func (c crashLoopCluster) Monitor() monitor.Sources {
	var mu sync.Mutex
	log := ""
	return monitor.Sources{
		Events: func(ctx context.Context, report func(monitor.Event)) error {
			for {
				select {
				case <-ctx.Done():
					return nil
				case at := <-c.exits:
					mu.Lock()
					log += fmt.Sprintln(at.Format(time.RFC3339Nano), c.lastLine)
					mu.Unlock()
					report(monitor.Event{Node: "n1", Type: crash.Start, Time: at})
					report(monitor.Event{Node: "n1", Type: crash.Exit, Time: at, Status: "status 2"})
				}
			}
		},
		Stamped: func(_ context.Context, n harness.NodeID, w io.Writer) (err error) {
			mu.Lock()
			defer mu.Unlock()
			if n == "n1" {
				_, err = io.WriteString(w, log)
			}
			return err
		},
	}
}

func TestOnlyANodeThatCrashesAtEachStartIsGivenUpEarly(t *testing.T) {
	for line, early := range map[string]bool{"panic: broken index": true, "the lease is held": false} {
		synctest.Test(t, func(t *testing.T) {
			fx, nodes := newDoubleKillFixture()
			c := crashLoopCluster{nodes, line, make(chan time.Time, 99)}
			nodes.exits = func() bool { c.exits <- time.Now(); return true }
			o := &fx.options
			o.Cluster, o.Dir = c, t.TempDir()
			o.Monitor = &monitor.Options{}
			res, h, err := fx.run(t)
			if took := h[len(h)-1].Time; err != nil || early != (took < 15*time.Second) {
				t.Errorf("%s: ended after %v: %s, %v; want an early end: %t", line, took, joinReasons(res), err, early)
			}
		})
	}
}
