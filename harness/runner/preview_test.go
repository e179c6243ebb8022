package runner_test

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/runner"
	"cartwheel/harness/runner/monitor"
)

func TestPreviewsReportAnomaliesWithoutAffectingVerdict(t *testing.T) {
	// The checker reports a lost element from 10 s on, but not for the complete history.
	missing := checkerFunc(func(_ context.Context, h []harness.Op) harness.Finding {
		if last := h[len(h)-1]; last.Time < 10*time.Second || last.F == harness.EndOp {
			return harness.Finding{Verdict: harness.Valid}
		}
		return harness.Finding{
			Verdict: harness.Invalid, Anomalies: []harness.Anomaly{{Kind: "lost"}, {Kind: "lost"}},
		}
	})
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 7)
		o := &fx.options
		o.Workload, o.Nemesis, o.Dir = blindWriteWorkload(missing), nil, t.TempDir()
		o.Time, o.PreviewEvery = 20*time.Second, 8*time.Second
		var dir, stored string
		var reported []string
		o.Planned = func(_ harness.Plan, at string) { dir = at }
		o.Progress = func(p runner.Progress) {
			if p.Phase == runner.Checking {
				res, _ := runner.Stored(dir)
				stored = res.SoFar
			} else if p.SoFar != "" && !slices.Contains(reported, p.SoFar) {
				reported = append(reported, p.SoFar)
			}
		}

		res, _, err := fx.run(t)
		want := []string{"nothing found up to 8s", "suspected up to 16s: lost"}
		if !slices.Equal(reported, want) || stored != want[1] {
			t.Errorf("told %q and stored %q, want %q and the last of them", reported, stored, want)
		}
		if err != nil || res.Verdict != harness.Valid || res.SoFar != "" {
			t.Errorf("in the end: %s %q, so far %q, %v; want valid, with no interim result",
				res.Verdict, res.Reasons, res.SoFar, err)
		}
	})
}

func TestCertainViolationIsAnnouncedOnceDuringTheLoad(t *testing.T) {
	phantom := checkerFunc(func(_ context.Context, h []harness.Op) harness.Finding {
		if h[len(h)-1].Time < 6*time.Second {
			return harness.Finding{Verdict: harness.Valid}
		}
		return harness.Finding{Verdict: harness.Invalid, Anomalies: []harness.Anomaly{
			{Kind: "lost-write"}, {Kind: "phantom", Story: []string{"Nobody wrote it."}},
		}}
	})
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(storeBugs{}, 7)
		o := &fx.options
		o.Workload, o.Nemesis, o.Dir = blindWriteWorkload(phantom), nil, t.TempDir()
		o.Time, o.PreviewEvery = 30*time.Second, 5*time.Second
		var reported []string
		o.Progress = func(p runner.Progress) {
			if p.Violation != nil {
				reported = append(reported, p.Elapsed.String()+" "+p.Note)
			}
		}
		res, _, err := fx.run(t)
		want := []string{"10s found phantom: Nobody wrote it. (" + res.Dir + ")"}
		if err != nil || !slices.Equal(reported, want) {
			t.Errorf("told %q, want %q; %v", reported, want, err)
		}
	})
}

// An exitingCluster reports that n1 has exited three seconds after the start, with a line in its
// log.
type exitingCluster struct {
	*fake.Cluster
	lastLine string
}

func (c exitingCluster) Monitor() monitor.Sources {
	at := time.Now().Add(3 * time.Second)
	return monitor.Sources{
		Events: func(ctx context.Context, report func(monitor.Event)) error {
			time.Sleep(time.Until(at))
			report(monitor.Event{Node: "n1", Type: crash.Exit, Time: at, Status: "status 2"})
			<-ctx.Done()
			return nil
		},
		Stamped: func(_ context.Context, n harness.NodeID, w io.Writer) (err error) {
			if n == "n1" {
				_, err = fmt.Fprintln(w, at.Format(time.RFC3339Nano), c.lastLine)
			}
			return err
		},
	}
}

func TestCrashIsAnnouncedDuringTheLoadUnlessItIsExcused(t *testing.T) {
	for line, want := range map[string]string{
		"panic: broken index": "5s crash", "bye": "5s unexplained-exit", "fencing myself": "",
	} {
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{}, 7)
			o := &fx.options
			o.Cluster, o.Nemesis, o.Dir = exitingCluster{fx.cluster, line}, nil, t.TempDir()
			o.Time, o.PreviewEvery = 20*time.Second, 5*time.Second
			o.Monitor = &monitor.Options{Rules: crash.Rules{Exits: []string{"fencing"}}}
			got := ""
			o.Progress = func(p runner.Progress) {
				if p.Violation != nil {
					got += p.Elapsed.String() + " " + p.Violation.Kind
				}
			}
			res, _, err := fx.run(t)
			if err != nil || got != want || (res.Verdict == harness.Invalid) != (want != "") {
				t.Errorf("after %q: announced %q; %s %q, %v; want the announcement %q",
					line, got, res.Verdict, res.Reasons, err, want)
			}
		})
	}
}

func TestAnnouncedViolationStandsIfTheLastCheckDoesNotFinish(t *testing.T) {
	slowAtTheEnd := checkerFunc(func(ctx context.Context, h []harness.Op) harness.Finding {
		if h[len(h)-1].Time > 6*time.Second {
			<-ctx.Done()
			return harness.Finding{Verdict: harness.Unknown}
		}
		return harness.Finding{Verdict: harness.Invalid, Anomalies: []harness.Anomaly{
			{Kind: "lost-write"}, {Kind: "phantom", Story: []string{"Nobody wrote it."}},
		}}
	})
	synctest.Test(t, func(t *testing.T) {
		o := newFixture(storeBugs{}, 7).options
		o.Workload, o.Nemesis, o.Dir = blindWriteWorkload(slowAtTheEnd), nil, t.TempDir()
		o.Time, o.PreviewEvery = time.Hour, 5*time.Second

		ctx, stop := context.WithCancel(t.Context())
		var beforeStop harness.Result
		time.AfterFunc(8*time.Second, func() {
			beforeStop, _ = runner.Stored(filepath.Join(o.Dir, "latest"))
			stop()
		})

		final, _ := runner.Run(ctx, o)
		for _, res := range []harness.Result{beforeStop, final} {
			if res.Verdict != harness.Invalid || len(res.Findings[len(res.Findings)-1].Anomalies) != 1 {
				t.Errorf("got %s with %+v, want invalid with only the phantom", res.Verdict, res.Findings)
			}
		}
	})
}
