package bench

import (
	"context"
	"os"
	"testing"
	"time"

	"cartwheel/store/client"
)

// Settings of the admission control benchmark. Clients put at a fifth of the cluster's maximum
// rate while a restarted node receives its backlog of hints and runs anti-entropy.
const (
	admissionClients = 16
	admissionSize    = 1024
	admissionTarget  = "5ms"
)

// TestBenchAdmission implements 'make bench NAME=admission'. It measures put latency on an idle
// cluster and during hinted handoff, with and without admission control (section 6.5 of the Dynamo
// paper).
func TestBenchAdmission(t *testing.T) {
	binary := os.Getenv("CARTWHEEL_BENCH_ADMISSION")
	if binary == "" {
		t.Skip("'make bench NAME=admission' runs it")
	}

	each := loadDuration(t, 10*time.Second)
	rate := 0.0 // measured once and used for both settings
	for _, setting := range []string{"off", admissionTarget} {
		name := map[bool]string{true: "off", false: "on"}[setting == "off"]
		quiet, busy := measureWithAdmission(t, binary, setting, name, each, &rate)
		for _, q := range percentiles {
			calm, loaded := quiet.Quantile(q.percent), busy.Quantile(q.percent)
			printFigure("admission_"+name+"_quiet_"+q.name, calm.Seconds()*1000, "ms")
			printFigure("admission_"+name+"_busy_"+q.name, loaded.Seconds()*1000, "ms")
			printFigure("admission_"+name+"_ratio_"+q.name, loaded.Seconds()/calm.Seconds(), "1")
		}
		printFigure("admission_"+name+"_quiet_second_p999", quiet.median.Seconds()*1000, "ms")
		printFigure("admission_"+name+"_busy_second_p999", busy.median.Seconds()*1000, "ms")
		printFigure("admission_"+name+"_ratio_second_p999", busy.median.Seconds()/quiet.median.Seconds(), "1")
	}
}

// A measuredLoad is a load together with the median of its per-second 99.9th percentiles.
type measuredLoad struct {
	Load
	median time.Duration
}

// measurePuts measures puts at a fixed rate.
func (b bench) measurePuts(ctx context.Context, rate float64, put Op) (m measuredLoad) {
	m.Load, m.median = OpenEachSecond(ctx, admissionClients, b.each, rate, put)
	b.checkFailureRate(m.Load, nil)
	return m
}

// measureWithAdmission measures puts in a cluster with one setting of admission control.
func measureWithAdmission(
	t *testing.T, binary, setting, name string, each time.Duration, rate *float64,
) (quiet, busy measuredLoad) {
	ctx := t.Context()
	b, r, end := startBench(t, StartCluster, binary, admissionClients, admissionSize, each, "--admission", setting)
	defer end()
	if *rate == 0 {
		closed := Closed(ctx, admissionClients, each/2, r.Put)
		b.checkFailureRate(closed, nil)
		*rate = closed.Rate() / 5
		printFigure("admission_puts_per_second", *rate, "1/s")
	}
	quiet = b.measurePuts(ctx, *rate, r.Put)

	if err := b.cluster.Stop(2); err != nil {
		t.Fatal(err)
	}
	b.checkFailureRate(Closed(ctx, admissionClients, 2*each, r.Add), nil)
	if err := b.cluster.Start(ctx, 2); err != nil {
		t.Fatal(err)
	}
	// Warm up, so that the measurement excludes the node's startup and the controller's first
	// reaction.
	b.checkFailureRate(Open(ctx, admissionClients, 3*time.Second, *rate, r.Put), nil)
	before := countHints(t, b.cluster)
	busy = b.measurePuts(ctx, *rate, r.Put)
	after := countHints(t, b.cluster)
	printFigure("admission_"+name+"_hints_before", float64(before), "hints")
	printFigure("admission_"+name+"_hints_after", float64(after), "hints")
	return quiet, busy
}

// countHints counts the hints that the first two nodes hold for the third.
func countHints(t *testing.T, c *Cluster) (sum uint64) {
	t.Helper()
	for _, address := range c.Addresses[:2] {
		a, err := client.DialAdmin(address, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		st, err := a.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		sum += st.Hints
		if err := a.Close(); err != nil {
			t.Error(err)
		}
	}
	return sum
}
