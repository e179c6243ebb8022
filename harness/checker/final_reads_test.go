package checker

import (
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
)

func TestModelsDetectLossInFinalReads(t *testing.T) {
	for name, kept := range map[string]string{
		"register": "1", "counter": "1", "set": `{"items":["1"]}`, "list-append": `{"items":["1"]}`,
	} {
		for want, last := range map[harness.Verdict]string{harness.Valid: " sees=1", harness.Invalid: ""} {
			// The first final read comes before the node has caught up.
			h := checkertest.History(t, "0 put x 1 ok\n0 get x ok sees=1\nfinal n1 x\nfinal n1 x"+last)
			for i, op := range h {
				if op.F == harness.Put && name != "register" {
					h[i].F, h[i].Value, h[i].Element = functionsByModel[name][1], "", "1"
				}
				if len(op.Siblings) > 0 {
					h[i].Siblings = []harness.Sibling{{Value: kept}}
				}
			}
			if f := checkersOf(name)[0].Check(t.Context(), h); f.Verdict != want {
				t.Errorf("%s: got %s, want %s: %s", name, f.Verdict, want, f.Summary)
			}
		}
	}
}
