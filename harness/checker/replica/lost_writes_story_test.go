package replica_test

import (
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/replica"
)

func TestLossNamesThePutThatGotTheSameToken(t *testing.T) {
	for second, same := range map[string]bool{"1": true, "2": false} {
		h := checkertest.History(t, "0 put x a ok\n1 put x b ok\nfinal n1 x sees=b")
		h[1].Token, h[3].Token, h[1].Siblings, h[3].Siblings = []byte("1"), []byte(second), nil, nil
		f := replica.LostWrites().Check(t.Context(), h)
		if f.Verdict != harness.Invalid {
			t.Fatalf("got %+v, want invalid", f)
		}
		story := strings.Join(f.Anomalies[0].Story, " ")
		if strings.Contains(story, "same token: this one and put b") != same {
			t.Errorf("got %q, want a note on the same token: %t", story, same)
		}
	}
}

func TestResurrectedValueIsNotSaidToBeMissing(t *testing.T) {
	h := checkertest.History(t, "0 put x a ok sees=a token=1\n0 delete x ctx=1 ok\n0 get x ok\nfinal n1 x sees=a")
	f := replica.LostWrites().Check(t.Context(), h)
	const want = "removed put a (op 0), which is there again at the end"
	if len(f.Anomalies) != 1 || !strings.Contains(f.Anomalies[0].Story[0], want) {
		t.Errorf("got %+v, want one anomaly with %q", f, want)
	}
}

func TestLossNamesTheFirstRoundOfFinalReadsThatMissedIt(t *testing.T) {
	for rounds, want := range map[string]int{
		"final n1 x\nfinal n1 x\nfinal n1 x":        2,
		"final n1 x sees=a\nfinal n1 x\nfinal n1 x": 4,
		"final n1 x\nfinal n1 x sees=a\nfinal n1 x": 6,
		// n1 only lagged behind, and n2 is the replica that lacks the put in the end.
		"final n1 x\nfinal n2 x\nfinal n1 x sees=a\nfinal n2 x": 4,
	} {
		h := checkertest.History(t, "0 put x a ok sees=a\n"+rounds)
		f := replica.LostWrites().Check(t.Context(), h)
		if len(f.Anomalies) != 1 {
			t.Fatalf("%q: got %+v, want one anomaly", rounds, f.Anomalies)
		}

		ops := f.Anomalies[0].Ops
		first := slices.IndexFunc(ops, func(i int) bool {
			return h[i].F == harness.ReplicaRead && h[i].Kind == harness.Invoke
		})
		if first < 0 || ops[first] != want {
			t.Errorf("%q: got the operations %v, want %d as the first read that missed the put", rounds, ops, want)
		}
	}
}
