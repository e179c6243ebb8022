package bridge_test

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/bridge/bridgetest"
)

// TestBench measures the throughput of one and of ten client programs against an in-process store;
// "make bench NAME=client" runs it. The client without a store measures the overhead of the bridge.
func TestBench(t *testing.T) {
	duration, err := time.ParseDuration(os.Getenv("CARTWHEEL_BENCH_CLIENT"))
	if err != nil {
		t.Skip("make bench NAME=client runs it")
	}

	python := bridgetest.Python(t)
	program := func(source string) []string { return []string{bridgetest.Build(t, source)} }
	script := []string{"../../docs/examples/client.py"}
	for _, b := range []struct {
		name string
		o    bridge.Options
	}{
		{"go", bridge.Options{Command: program("../../docs/examples/client.go")}},
		{"python", bridge.Options{Command: script, Env: []string{python}}},
		{"no_store", bridge.Options{Command: program("testdata/yes.go")}},
	} {
		for _, clients := range []int{1, 10} {
			_, address := bridgetest.Serve(t)
			before := cpuTime(t)
			times := runLoad(t, b.o, bridge.Hello{Node: "n1", Address: address}, clients, duration)
			each := (cpuTime(t) - before) / time.Duration(len(times))
			slices.Sort(times)
			name := fmt.Sprintf("%s_%d", b.name, clients)
			printFigure(name, float64(len(times))/duration.Seconds(), "op/s")
			printFigure(name+"_p50", times[len(times)/2].Seconds()*1e3, "ms")
			printFigure(name+"_cpu", each.Seconds()*1e6, "us/op")
		}
	}
}

func printFigure(name string, value float64, unit string) {
	fmt.Printf("figure %s %.3g %s\n", name, value, unit)
}

// cpuTime returns the CPU time of this process, which includes the store, and of clients that have
// exited.
func cpuTime(t *testing.T) (sum time.Duration) {
	t.Helper()
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var u syscall.Rusage
		if err := syscall.Getrusage(who, &u); err != nil {
			t.Fatal(err)
		}
		sum += time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	return sum
}

// runLoad runs clients that alternate puts and gets for a duration, and returns the latencies.
func runLoad(
	t *testing.T, o bridge.Options, h bridge.Hello, clients int, duration time.Duration,
) (all []time.Duration) {
	t.Helper()
	var mu sync.Mutex
	var work sync.WaitGroup
	defer work.Wait()

	var opened []*bridge.Client
	for range clients {
		c, err := o.Open(t.Context(), h)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		opened = append(opened, c)
	}

	end := time.Now().Add(duration)
	for n, c := range opened {
		work.Go(func() {
			var times []time.Duration
			op := harness.Op{Key: "k" + strconv.Itoa(n)}
			for began := time.Now(); began.Before(end); {
				op.F, op.Value = harness.Get, ""
				if len(times)%2 == 0 {
					op.F, op.Value = harness.Put, "v"+strconv.Itoa(len(times))
				}
				if got := perform(t.Context(), c, op); got.Kind != harness.OK {
					t.Errorf("%s: got %s (%s), want ok", op.F, got.Kind, got.Error)
					return
				}
				now := time.Now()
				times = append(times, now.Sub(began))
				began = now
			}

			mu.Lock()
			defer mu.Unlock()
			all = append(all, times...)
		})
	}

	work.Wait()
	return all
}
