package replay

//cartwheel:test slow

import (
	"bytes"
	"os"
	"runtime"
	"strconv"
	"testing"
	"time"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/harness/suite"
)

// countFromEnv returns a repetition count from the named environment variable, or few if it is not
// set.
func countFromEnv(t *testing.T, name string, few int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return few
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("%s=%s: want a positive number", name, text)
	}
	return n
}

// configForSeed returns the settings for a seed. Seeds alternate between two workloads, under all
// faults. Only one seed in four has membership changes, because those runs take several times as
// long.
func configForSeed(cluster string, seed int) suite.Config {
	faults := engine.AllNemeses
	if seed%4 < 3 {
		faults = "partition,pause,kill,packet,clock,disk"
	}
	return suite.Config{
		Cluster: cluster, Workload: []string{"cart", "register"}[seed%2], Nemesis: faults,
		Seed: uint64(seed), Time: 10 * time.Second, Rate: 20,
	}
}

// A seed gives the same history and packet checksum for any GOMAXPROCS. CARTWHEEL_REPLAY_SEEDS
// sets the number of seeds.
func TestSeedGivesTheSameHistoryOnAnyNumberOfProcessors(t *testing.T) {
	for _, cluster := range []string{sim.Backend, sim.BackendGRPC} {
		t.Run(cluster, func(t *testing.T) { checkDeterministicHistory(t, cluster) })
	}
}

func checkDeterministicHistory(t *testing.T, cluster string) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))

	type trace struct {
		history []byte
		packets wire.Tally
	}

	for seed := range countFromEnv(t, "CARTWHEEL_REPLAY_SEEDS", 2) {
		var first trace
		for i, procs := range []int{1, 2, 8} {
			runtime.GOMAXPROCS(procs)
			var history bytes.Buffer
			var got trace
			if _, err := runConfig(t.Context(), configForSeed(cluster, seed), launch.Env{
				Journal: &history,
				Packets: func(p wire.Tally) {
					got.packets = p
				},
			}); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}

			got.history = history.Bytes()
			if i == 0 {
				first = got
				if n := bytes.Count(got.history, []byte("\n")); n < 100 || got.packets.Packets < 500 {
					t.Errorf("seed %d: only %d lines and %d packets", seed, n, got.packets.Packets)
				}
				continue
			}

			if d := Difference(first.history, got.history); d != "" {
				t.Errorf("seed %d differs with GOMAXPROCS 1 and %d at %s", seed, procs, d)
			}
			if first.packets != got.packets {
				t.Errorf("seed %d with GOMAXPROCS 1: packets %+v, with %d: %+v",
					seed, first.packets, procs, got.packets)
			}
		}
	}
}

// A finished run leaks no goroutines or memory. CARTWHEEL_BUBBLES sets the number of runs.
func TestRunsLeaveNoGoroutinesAndNoMemory(t *testing.T) {
	run := func(seed int) {
		t.Helper()
		k := configForSeed([]string{sim.Backend, sim.BackendGRPC}[seed%2], seed)
		k.Time = 3 * time.Second
		if _, err := runConfig(t.Context(), k, launch.Env{}); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}

	const warm = 6 // warm-up runs, to fill the process's pools and caches
	for seed := range warm {
		run(seed)
	}

	goroutines, heap := goroutinesAndHeap(0)
	runs := countFromEnv(t, "CARTWHEEL_BUBBLES", 10)
	for seed := range runs {
		run(warm + seed)
	}

	goroutinesNow, heapNow := goroutinesAndHeap(goroutines)
	t.Logf("after %d runs: %d goroutines, %d KiB of heap; before: %d, %d KiB",
		runs, goroutinesNow, heapNow>>10, goroutines, heap>>10)
	if goroutinesNow > goroutines {
		t.Errorf("%d goroutines after %d runs, %d before", goroutinesNow, runs, goroutines)
	}

	const slack = 4 << 20 // leaking one storage engine per run would exceed this
	if heapNow > heap+slack {
		t.Errorf("%d KiB of heap in use after %d runs, %d KiB before", heapNow>>10, runs, heap>>10)
	}
}

// goroutinesAndHeap returns the number of goroutines and the heap size. It waits briefly for
// goroutines to exit.
func goroutinesAndHeap(want int) (goroutines int, heapBytes uint64) {
	for range 100 {
		if goroutines = runtime.NumGoroutine(); goroutines <= want {
			break
		}
		time.Sleep(time.Millisecond)
	}
	runtime.GC()
	runtime.GC() // frees what finalizers and pools released
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return runtime.NumGoroutine(), m.HeapInuse
}
