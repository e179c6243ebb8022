package runner_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/runner"
	"cartwheel/harness/runner/monitor"
)

// A vanishingCluster also loses the container of n1. The times count from the start.
type vanishingCluster struct {
	crashingCluster
	signaled, gone time.Duration
}

func (c vanishingCluster) Monitor() monitor.Sources {
	s, start := c.crashingCluster.Monitor(), time.Now()
	s.Removals = func(context.Context) []monitor.Removal {
		if time.Since(start) < c.gone {
			return nil
		}
		return []monitor.Removal{{Container: "db-1", Node: "n1", Time: start.Add(c.signaled)}}
	}
	return s
}

func TestRemovedContainerEndsTheRunAndExcusesOnlyWhatFollows(t *testing.T) {
	const second = time.Second // n1 exits after three
	for name, c := range map[string]struct {
		signaled, gone time.Duration
		want           harness.Verdict
		wantAnnounced  bool
	}{
		"removed by force":       {2 * second, 3 * second, harness.Unknown, false},
		"stopped, later removed": {2 * second, 12 * second, harness.Unknown, true},
		"removed after a crash":  {12 * second, 12 * second, harness.Invalid, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			fx := newFixture(storeBugs{}, 7)
			o := &fx.options
			crashing := crashingCluster{fx.cluster, "panic: broken index", true, make(chan time.Time, 9)}
			o.Cluster, o.Monitor = vanishingCluster{crashing, c.signaled, c.gone}, &monitor.Options{}
			o.Nemesis, o.Dir, o.Time, o.Recovery = nil, t.TempDir(), time.Minute, runner.Observed
			announced, start := false, time.Now()
			o.Progress = func(p runner.Progress) { announced = announced || p.Violation != nil }

			res, _, err := fx.run(t)
			if err != nil || res.Verdict != c.want || announced != c.wantAnnounced {
				t.Errorf("%s: got %s %q, %v, announced: %v; want %s, announced: %v",
					name, res.Verdict, res.Reasons, err, announced, c.want, c.wantAnnounced)
			}
			first := doubt.Of(res)[0]
			if first.Kind != doubt.ContainerRemoved || !strings.Contains(first.Text, "db-1") {
				t.Errorf("%s: got the first doubt %+v, want the removal of db-1", name, first)
			}
			if took := time.Since(start); took >= o.Time {
				t.Errorf("%s: the run took %v, want it to end early", name, took)
			}
		})
	}
}
