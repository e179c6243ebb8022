package answers

import (
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

func TestAnotherRequestIsQuotedOnlyForADoubtfulAnswer(t *testing.T) {
	const quoted = "n1 answered PUT /a with status 202"
	for _, c := range []struct {
		doubt harness.AnswerDoubt
		op    int
		want  []string
	}{
		{"", 0, []string{"Op 0: " + quoted}},
		{"", 2, nil},
		{harness.AnswerUndescribed, 2, []string{"Op 2 was answered in the same form as this other request: " + quoted}},
	} {
		whole := &harness.Answer{Form: "202", Doubt: c.doubt, Request: "PUT /a", Text: "status 202"}
		formOnly := &harness.Answer{Form: "202", Doubt: c.doubt}
		h := batch.Of([]harness.Op{
			{Index: 0, Kind: harness.Invoke, F: harness.Put, Key: "a"},
			{Index: 1, Kind: harness.OK, F: harness.Put, Key: "a", Node: "n1", Answer: whole},
			{Index: 2, Kind: harness.Invoke, F: harness.Put, Key: "b"},
			{Index: 3, Kind: harness.OK, F: harness.Put, Key: "b", Answer: formOnly},
		})

		f := harness.Finding{Anomalies: []harness.Anomaly{{Ops: []int{c.op}}}}
		if got := collectEvidence(h, f).withQuotes(f).Anomalies[0].Answers; !slices.Equal(got, c.want) {
			t.Errorf("op %d with the doubt %q: got %q, want %q", c.op, c.doubt, got, c.want)
		}
	}
}
