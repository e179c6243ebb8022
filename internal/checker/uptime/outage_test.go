package uptime

import (
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/timeline"
	"cartwheel/internal/checker/batch"
)

func TestFailuresFarIntoAFaultAreALeadEvenIfTheLastRequestSucceeds(t *testing.T) {
	c := availabilityCheck{reliable: map[string]bool{"write": true}}
	paused := steadyPeriod{to: 10 * time.Second, faults: make([]timeline.Window, 1)}
	for recovered, want := range map[time.Duration]int{3 * time.Second: 0, 9 * time.Second: 1} {
		var puts []harness.Op
		for at := time.Duration(0); at < paused.to; at += time.Second {
			put := harness.Op{F: harness.Put, Node: "n1", Time: at, Kind: harness.OK}
			if at < recovered {
				put.Kind, put.Error = harness.Info, "timeout"
			}
			puts = append(puts, harness.Op{F: harness.Put, Node: "n1", Time: at, Kind: harness.Invoke}, put)
		}
		if got := c.lateFailureLeads(paused, batch.Of(puts).Requests()); len(got) != want {
			t.Errorf("recovered after %v: got %v; want %d failures", recovered, got, want)
		}
	}
}
