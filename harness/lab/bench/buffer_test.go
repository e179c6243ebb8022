package bench

import (
	"os"
	"testing"
	"time"
)

// Settings for figure 5 of the paper: 99.9th percentile write latency with and without an object
// buffer. The rate is a third of the maximum throughput with durability "all".
const (
	bufferClients = 16
	bufferSize    = 1024
)

// TestBenchBuffer implements 'make bench NAME=buffer'. It measures puts at a fixed rate with three
// durabilities: all replicas sync, only the coordinator syncs (one of N, section 6.1), and none
// does (the object buffer).
func TestBenchBuffer(t *testing.T) {
	binary := os.Getenv("CARTWHEEL_BENCH_BUFFER")
	if binary == "" {
		t.Skip("'make bench NAME=buffer' runs it")
	}

	each := loadDuration(t, 10*time.Second)
	rate := 0.0 // measured once and used for all durabilities
	late := map[string]time.Duration{}
	for _, durability := range []string{"all", "one", "none"} {
		load := measureWithDurability(t, binary, durability, each, &rate)
		late[durability] = load.Quantile(99.9)
		printFigure("buffer_"+durability+"_mean", load.Latencies.Mean()/1000, "ms")
		load.print("buffer_"+durability+"_", "")
	}

	printFigure("buffer_p999_all_over_none", late["all"].Seconds()/late["none"].Seconds(), "1")
	printFigure("buffer_p999_one_over_none", late["one"].Seconds()/late["none"].Seconds(), "1")
}

// measureWithDurability measures puts in a cluster of one durability.
func measureWithDurability(t *testing.T, binary, durability string, each time.Duration, rate *float64) Load {
	ctx := t.Context()
	b, r, end := startBench(t, StartCluster, binary, bufferClients, bufferSize, each,
		"--durability", durability, "--object-buffer")
	defer end()
	if *rate == 0 {
		closed := Closed(ctx, bufferClients, each/2, r.Put)
		b.checkFailureRate(closed, nil)
		*rate = closed.Rate() / 3
		printFigure("buffer_puts_per_second", *rate, "1/s")
	}
	load := Open(ctx, bufferClients, each, *rate, r.Put)
	b.checkFailureRate(load, nil)
	return load
}
