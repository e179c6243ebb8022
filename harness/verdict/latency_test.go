package verdict

import (
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

func TestLatencyCoversOnlyAcknowledgedOperations(t *testing.T) {
	var h []harness.Op
	took := func(process int, kind harness.Kind, d time.Duration) {
		h = append(h, harness.Op{Process: process, Kind: harness.Invoke, Time: time.Hour},
			harness.Op{Process: process, Kind: kind, Time: time.Hour + d})
	}
	for i := range 1000 {
		took(0, harness.OK, time.Duration(1000-i))
	}

	took(1, harness.Fail, time.Hour)
	took(harness.FinalProcess, harness.OK, time.Hour)
	want := harness.Latency{P50: 500, P99: 990, P999: 999}
	if got := latencyPercentiles(batch.Of(h), 1000); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := latencyPercentiles(batch.Of(h[:1]), 0); got != (harness.Latency{}) {
		t.Errorf("got %+v of nothing, want zero latencies", got)
	}
}
