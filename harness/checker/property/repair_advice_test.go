package property

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/history/batch"
)

func TestRepairNeverIsAdvisedOnlyIfNothingWasRepaired(t *testing.T) {
	const missedPuts = `
		fault f1 inject kill one nodes=n2
		0 put x a ok node=n1
		0 put y b ok node=n1
		fault f1 heal at=10s
		final n2 x
	`
	stale := harness.Finding{Anomalies: []harness.Anomaly{{Key: "x"}}, Counts: map[string]int{"stale-replica": 1}}

	for finalRead, want := range map[string]string{
		"final n2 y":        "repair: never",
		"final n1 y sees=b": "repair: never",
		"final n2 y sees=b": "The store does repair: the lagging nodes show 1 other write",
	} {
		got := repairAdvice(stale, batch.Of(checkertest.History(t, missedPuts+finalRead)))
		if !strings.Contains(got, want) {
			t.Errorf("after %q: got %q, want %q", finalRead, got, want)
		}
	}
}
