package verdict

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

func TestOnlyAWorkloadWithoutAcceptedWritesIsCalledRefused(t *testing.T) {
	var h []harness.Op
	for range 5 {
		for _, done := range []harness.Op{
			{Kind: harness.Fail, F: harness.Put, Key: "fields--a-of-r1", Error: "HTTP 413"},
			{Kind: harness.OK, F: harness.Delete, Key: "fields--c-of-r1"},
			{Kind: harness.Fail, F: harness.Put, Key: "unique--k1", Error: "no quorum"},
			{Kind: harness.OK, F: harness.Put, Key: "unique--k2"},
		} {
			invoke := done
			invoke.Kind, invoke.Index, done.Index = harness.Invoke, len(h), len(h)+1
			h = append(h, invoke, done)
		}
	}

	res := harness.Result{Verdict: harness.Unknown, Stats: CountCompletions(batch.Of(h))}
	res.Plan.Terms.Traffic.ValueBytes = 4096
	const want = `the store refused or failed 5 of 5 writes of the workload fields, most often with ` +
		`"HTTP 413"; if values of 4096 bytes are too large`
	if got := refusedWriteReasons(res, batch.Of(h)); len(got) != 1 || !strings.HasPrefix(got[0], want) {
		t.Errorf("got %q, want one reason that begins with %q", got, want)
	}
}
