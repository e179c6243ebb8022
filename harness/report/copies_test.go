package report

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

func TestPictureOfCopiesKeepsTheEvidenceAndTheEnd(t *testing.T) {
	var h []harness.Op
	for i := range 200 { // 50 samples of two nodes
		h = append(h, harness.Op{
			Index: i, Time: time.Duration(i/4) * time.Second, Process: harness.FinalProcess,
			F: harness.GetLocal, Key: "k", Node: []harness.NodeID{"n1", "n2"}[i/2%2],
			Kind:     []harness.Kind{harness.Invoke, harness.OK}[i%2],
			Siblings: []harness.Sibling{{Value: fmt.Sprint("<v", i/4)}},
		})
	}

	a := newAnalysis(harness.Result{}, batch.Of(h))
	got := string(a.drawCopies(harness.Anomaly{Key: "k", Ops: []int{82}}))
	for _, want := range []string{"&lt;v19", "&lt;v49", `evidence"><title>#82: n2`, "8 of 50 samples"} {
		if !strings.Contains(got, want) || strings.Contains(got, "<v") {
			t.Fatalf("the picture lacks %q, or does not escape values:\n%s", want, got)
		}
	}
	if a.drawCopies(harness.Anomaly{Key: "other"}) != "" {
		t.Error("a key without samples has a picture")
	}
}
