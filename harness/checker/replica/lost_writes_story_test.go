package replica_test

import (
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
		story := f.Anomalies[0].Story
		if strings.Contains(story[1], "same token: this one and put b") != same ||
			!strings.Contains(strings.Join(story, " "), "No response to a client contained the lost put") {
			t.Errorf("got %q, want a put that no response contained, and a note on the same token: %t", story, same)
		}
	}
}

func TestResurrectedValueIsNotSaidToBeMissing(t *testing.T) {
	h := checkertest.History(t, "0 put x a ok sees=a token=1\n0 delete x ctx=1 ok\n0 get x ok\nfinal n1 x sees=a")
	f := replica.LostWrites().Check(t.Context(), h)
	const want = "The first later response without the delete was that to replica-read"
	if len(f.Anomalies) != 1 || !strings.HasPrefix(f.Anomalies[0].Story[1], want) {
		t.Errorf("got %+v, want one anomaly with %q", f, want)
	}
}

func TestLossNamesTheFirstRoundOfFinalReadsThatMissedIt(t *testing.T) {
	for rounds, want := range map[string]string{
		"final n1 x\nfinal n1 x\nfinal n1 x":        "without the lost put was that to replica-read (op 2 at n1)",
		"final n1 x sees=a\nfinal n1 x\nfinal n1 x": "without the lost put was that to replica-read (op 4 at n1)",
		"final n1 x\nfinal n1 x sees=a\nfinal n1 x": "with the lost put was that to replica-read (op 4 at n1)",
		// n1 only lagged behind, and n2 is the replica that lacks the put in the end.
		"final n1 x\nfinal n2 x\nfinal n1 x sees=a\nfinal n2 x": "without the lost put was that to replica-read (op 4 at n2)",
	} {
		f := replica.LostWrites().Check(t.Context(), checkertest.History(t, "0 put x a ok sees=a\n"+rounds))
		if len(f.Anomalies) != 1 || !strings.Contains(f.Anomalies[0].Story[1], want) {
			t.Errorf("%q: got %+v, want one anomaly with %q", rounds, f.Anomalies, want)
		}
	}
}
