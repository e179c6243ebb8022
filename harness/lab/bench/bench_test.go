package bench

//cartwheel:test slow

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"
)

// busy are the daemon flags for many concurrent clients that overwrite the same keys.
// docs/store/PERFORMANCE.md gives the benefit and the cost of each.
var busy = []string{"--group-commit=2ms", "--memtable-bytes=2097152", "--bucket=:repair=sampled"}

// TestBench is what 'make bench NAME=store' runs. CARTWHEEL_BENCH_STORE is the daemon's binary,
// CARTWHEEL_BENCH_TIME how long each load lasts.
func TestBench(t *testing.T) {
	binary := os.Getenv("CARTWHEEL_BENCH_STORE")
	if binary == "" {
		t.Skip("'make bench NAME=store' runs it")
	}

	each := loadDuration(t, 5*time.Second)
	c, err := StartCluster(context.WithoutCancel(t.Context()), binary, t.TempDir(), 3, busy...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // runs after the clients have closed
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})

	empty, err := startEmpty(context.WithoutCancel(t.Context()), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := empty.Close(); err != nil {
			t.Error(err)
		}
	})

	printFigure("processors_per_daemon", float64(len(c.cpusOf(0))), "1")
	b := bench{t: t, cluster: c, empty: empty, each: each}

	// Warm up: freshly started daemons are 10% slower while their heaps grow.
	b.checkFailureRate(Closed(t.Context(), 16, 2*each, b.dial(Dial, 16, 100).Put), nil)
	for _, clients := range []int{16, 64} {
		for _, size := range []int{100, 1024} {
			b.run(clients, size)
		}
	}

	apart := b.dial(DialSeparately, 16, 100)
	b.measureClosedLoop("put", "_apart", 16, apart.Put)
	b.measureClosedLoop("get", "_apart", 16, apart.Get)
	b.measureClosedLoop("get", "_all_owners", 16, b.dial(Dial, 16, 100).GetFromAll) // as in the paper
}

// loadDuration returns the duration of each load: CARTWHEEL_BENCH_TIME, or the given default.
func loadDuration(t *testing.T, each time.Duration) time.Duration {
	t.Helper()
	if v := os.Getenv("CARTWHEEL_BENCH_TIME"); v != "" {
		var err error
		if each, err = time.ParseDuration(v); err != nil {
			t.Fatal(err)
		}
	}
	return each
}

type bench struct {
	t       *testing.T
	cluster *Cluster
	empty   *Cluster // baseline of nodes that store nothing; nil if unused
	each    time.Duration
}

// A starter is StartCluster or StartUntuned.
type starter func(context.Context, string, string, int, ...string) (*Cluster, error)

// startBench starts three daemons with the given flags and writes all keys. end stops them.
func startBench(
	t *testing.T, start starter, binary string, clients, size int, each time.Duration, flags ...string,
) (b bench, r *Requests, end func()) {
	t.Helper()
	c, err := start(context.WithoutCancel(t.Context()), binary, t.TempDir(), 3, flags...)
	if err != nil {
		t.Fatal(err)
	}
	if r, err = Dial(c, clients, size); err != nil {
		t.Fatal(errors.Join(err, c.Close()))
	}

	end = func() {
		if err := errors.Join(r.Close(), c.Close()); err != nil {
			t.Error(err)
		}
	}
	if err := r.Fill(t.Context()); err != nil {
		end()
		t.Fatal(err)
	}
	return bench{t: t, cluster: c, each: each}, r, end
}

// run measures one combination of client count and value size. Loads that are compared with each
// other run back to back.
func (b bench) run(clients, size int) {
	ctx := b.t.Context()
	r := b.dial(Dial, clients, size)
	calls, err := EmptyCalls(ctx, b.cluster, clients, b.each/2)
	b.checkFailureRate(calls, err)
	quorums, err := measureHealthChecks(ctx, b.empty, clients, b.each/2, quorumOf)
	b.checkFailureRate(quorums, err)
	commits, err := SyncedCommits(ctx, b.t.TempDir(), clients, size, b.each/2)
	b.checkFailureRate(commits, err)

	suffix := figureSuffix(size, clients)
	put := b.measure("put", suffix, clients, r.Put)
	get := b.measure("get", suffix, clients, r.Get)
	printFigure("empty_calls_per_second"+suffix, calls.Rate(), "1/s")
	printFigure("empty_quorums_per_second"+suffix, quorums.Rate(), "1/s")
	printFigure("synced_commits_per_second"+suffix, commits.Rate(), "1/s")
	// The cost of an operation relative to its lower bound. A put needs at least one call and one
	// commit, and a get at least one call.
	printFigure("put_over_floor"+suffix, (1/put)/(1/calls.Rate()+1/commits.Rate()), "1")
	printFigure("get_over_floor"+suffix, calls.Rate()/get, "1")
	printFigure("put_over_commit"+suffix, commits.Rate()/put, "1")
	printFigure("put_over_call"+suffix, calls.Rate()/put, "1")
	// The cost relative to a quorum of empty, ordinary gRPC calls. Below 1 the store is faster
	// than those calls.
	printFigure("put_over_quorum"+suffix, quorums.Rate()/put, "1")
	printFigure("get_over_quorum"+suffix, quorums.Rate()/get, "1")
}

// dial returns clients that have written all their keys. They are closed when the test ends.
func (b bench) dial(by func(c *Cluster, clients, valueSizeBytes int) (*Requests, error), clients, size int) *Requests {
	r, err := by(b.cluster, clients, size)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() {
		if err := r.Close(); err != nil {
			b.t.Error(err)
		}
	})
	if err := r.Fill(b.t.Context()); err != nil {
		b.t.Fatal(err)
	}
	return r
}

// figureSuffix returns the suffix of figure names for a size and client count. It is empty for the
// standard case.
func figureSuffix(size, clients int) string {
	if size == 100 && clients == 16 {
		return ""
	}
	return fmt.Sprintf("_%db_%d", size, clients)
}

// measure measures the maximum throughput, and the latencies at half of it. It returns operations
// a second.
func (b bench) measure(name, suffix string, clients int, op Op) float64 {
	rate := b.measureClosedLoop(name, suffix, clients, op)
	open := Open(b.t.Context(), clients, b.each, rate/2, op)
	b.checkFailureRate(open, nil)
	open.print(name+"_", suffix)
	return rate
}

// measureClosedLoop measures the maximum throughput and the CPU time per operation. It returns
// operations a second.
func (b bench) measureClosedLoop(name, suffix string, clients int, op Op) float64 {
	before, err := b.cluster.CPU()
	if err != nil {
		b.t.Fatal(err)
	}
	l := Closed(b.t.Context(), clients, b.each, op)
	after, err := b.cluster.CPU()
	b.checkFailureRate(l, err)
	printFigure(name+"_ops_per_second"+suffix, l.Rate(), "1/s")
	printFigure(name+"_cpu_per_op"+suffix, float64((after-before).Microseconds())/float64(l.Done), "us")
	return l.Rate()
}

// checkFailureRate fails the test if more than 0.1% of the requests failed, because refused
// requests would distort the figures.
func (b bench) checkFailureRate(l Load, err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
	if l.Done == 0 || l.Failed*1000 > l.Done {
		b.t.Fatalf("%d requests failed, %d succeeded: %v; want at most 1 failure in 1000", l.Failed, l.Done, l.Err)
	}
}

// percentiles are the latency percentiles to print.
var percentiles = []struct {
	name    string
	percent float64
}{{"p50", 50}, {"p99", 99}, {"p999", 99.9}}

// print prints the latency percentiles of a load, each named prefix + percentile + suffix.
func (l Load) print(prefix, suffix string) {
	for _, q := range percentiles {
		printFigure(prefix+q.name+suffix, l.Quantile(q.percent).Seconds()*1000, "ms")
	}
}

func printFigure(name string, value float64, unit string) {
	fmt.Printf("figure %s %.4g %s\n", name, value, unit)
}
