package verdict

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

func TestUnconnectedNodesComeFirstInTheReasons(t *testing.T) {
	for reader, want := range map[harness.NodeID]string{"n1": "no node of kv", "n2": "stale", "": "no read of kv"} {
		h := []harness.Op{
			{F: harness.Put, Kind: harness.Invoke, Node: "n1", Key: "k", Value: "a"},
			{F: harness.Put, Kind: harness.OK, Node: "n1", Key: "k", Value: "a"},
		}
		get := harness.Op{F: harness.Get, Kind: harness.OK, Node: "n3", Key: "k"}
		for range missedReadsMin {
			h = append(h, get)
		}
		if reader != "" {
			get.Node, get.Siblings = reader, []harness.Sibling{{Value: "a"}}
			h = append(h, get)
		}

		res := harness.Result{Verdict: harness.Invalid, Reasons: []string{"stale"}}
		res.Plan = harness.Plan{Target: "kv", Terms: harness.Terms{Model: harness.EventuallyOne}}
		res.Reasons = append(unconnectedReasons(res, batch.Of(h)), res.Reasons...)
		if !strings.HasPrefix(res.Reasons[0], want) {
			t.Errorf("read through %q: got %q, want %q first", reader, res.Reasons, want)
		}
	}
}
