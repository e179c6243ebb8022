package runner_test

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/runner/monitor"
)

// A floodingCluster has logs without an end. All their lines precede the exit of n1.
type floodingCluster struct{ exitingCluster }

func (f floodingCluster) Monitor() monitor.Sources {
	s, line := f.exitingCluster.Monitor(), time.Now().Format(time.RFC3339Nano)+" retrying\n"
	s.Stamped = func(_ context.Context, _ harness.NodeID, w io.Writer) (err error) {
		for ; err == nil; time.Sleep(100 * time.Millisecond) {
			_, err = io.WriteString(w, line)
		}
		return err
	}
	return s
}

func TestInterruptEndsTheCollectionOfLogs(t *testing.T) {
	for _, at := range []time.Duration{4 * time.Second, time.Minute} { // in the load, and after it
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{}, 7)
			o := fx.options
			o.Cluster, o.Monitor = floodingCluster{exitingCluster{Cluster: fx.cluster}}, &monitor.Options{}
			o.Nemesis, o.Dir, o.Time = nil, t.TempDir(), 5*time.Second
			ctx, interrupt := context.WithCancel(t.Context())
			time.AfterFunc(at, interrupt)
			began := time.Now()
			res, _ := runner.Run(ctx, o)
			// The unread part of the log may announce the exit, so the store is not blamed.
			if took := time.Since(began) - at; took > 3*time.Second || res.Verdict != harness.Unknown ||
				!strings.Contains(joinReasons(res), "interrupted") {
				t.Errorf("ended %v after an interrupt at %v: %s, %s; want at most 3s, unknown, interrupted",
					took, at, res.Verdict, joinReasons(res))
			}
		})
	}
}
