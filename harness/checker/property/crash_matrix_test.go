package property_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/dev/noisetest"
	"cartwheel/harness/engine"
	"cartwheel/harness/generator"
	"cartwheel/harness/runner"
	"cartwheel/harness/runner/monitor"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/testmark"
	"cartwheel/workloads/kv"
)

// crashColumns are the columns of the matrix for defects that clients do not see. Their cells are
// the same in every row: the kind of anomaly, "warning", or nothing.
var crashColumns = []struct {
	name, log string
	event     crash.Type
	want      string
}{
	{"quiet", "compacted\n", "", ""},
	{"panics", "panic: x\n\ngoroutine 1 [running]:\nmain.f()\n\t/a.go:1\n", "", crash.Crash},
	{"races", "WARNING: DATA RACE\n", "", crash.SanitizerReport},
	{"exits", "", crash.Exit, crash.UnexplainedExit},
	{"runs-out-of-memory", "", crash.OOM, crash.OOMKill},
	{"survives", "java.lang.NullPointerException\n\tat a.B.c(B.java:1)\n", "", "warning"},
}

// crashLogCluster is a cluster whose n2 has the given log, and reports the given event at the end
// of the run.
type crashLogCluster struct {
	harness.Cluster
	log   string
	event crash.Type
}

func (c crashLogCluster) Monitor() monitor.Sources {
	return monitor.Sources{
		Stamped: func(_ context.Context, n harness.NodeID, w io.Writer) (err error) {
			for line := range strings.Lines(c.log) {
				if n == "n2" {
					_, err = fmt.Fprint(w, time.Now().Format(time.RFC3339Nano), " ", line)
				}
			}
			return err
		},
		Events: func(ctx context.Context, report func(monitor.Event)) error {
			if <-ctx.Done(); c.event != "" {
				report(monitor.Event{Node: "n2", Type: c.event, Time: time.Now()})
			}
			return nil
		},
	}
}

// Without -all-cases, it runs one cell of each row.
func TestCrashColumnsOfTheMatrix(t *testing.T) {
	testmark.Slow(t)
	// The consistency model makes no difference, so one row of each workload is enough.
	for n, row := range slices.CompactFunc(matrixRows(), func(a, b []string) bool { return a[0] == b[0] }) {
		for i, c := range crashColumns {
			if !isSampled(n, i, len(crashColumns)) {
				continue
			}
			t.Run(row[0]+"/"+c.name, func(t *testing.T) {
				t.Parallel()
				store, terms := storeFor(row[0], harness.ConsistencyModel(row[1]))
				w, err := kv.New(store.workload, terms)
				if err != nil {
					t.Fatal(err)
				}

				endless := w.Generator
				w.Generator = func(s harness.Setup) harness.Generator {
					return generator.Limit(300, endless(s))
				}
				described := thirdparty.Store{Name: "fake", Protocol: store.directProtocol(terms)}
				nodes := fixed.New(map[harness.NodeID]string{"n1": "a:1", "n2": "a:2", "n3": "a:3"})
				res, err := noisetest.Run(t, runner.Options{
					Seed: 7, Workload: w, Concurrency: 3, Rate: 5000, Time: time.Hour,
					OpTimeout: time.Minute, ConvergeLimit: time.Millisecond, ReadyLimit: time.Minute,
					Target:  described.Connect(engine.Session{Workload: w.Name, Terms: w.Terms}),
					Cluster: crashLogCluster{nodes, c.log, c.event}, Monitor: &monitor.Options{},
				})

				got, want := strings.Join(kindsOf(res), " "), harness.Invalid
				for _, f := range res.Findings {
					got += strings.Repeat("warning", len(f.Warnings))
				}

				if c.want == "" || c.want == "warning" {
					want = harness.Valid
				}
				if err != nil || got != c.want || res.Verdict != want {
					t.Errorf("got %s with %q, want %s with %q: %v %v", res.Verdict, got, want, c.want, res.Reasons, err)
				}
			})
		}
	}
}
