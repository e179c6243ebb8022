package transaction

import (
	"encoding/json"
	"math/rand/v2"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
)

func TestWritesAreUniqueAndOnlyCommittedOnesUseUpKeys(t *testing.T) {
	for _, outcome := range []harness.Kind{harness.OK, harness.Fail} {
		c := harness.GenContext{Free: []int{0}, All: []int{0}, Rand: rand.New(rand.NewPCG(1, 2))}
		g, written := harness.Generator(txnGenerator{}), make(map[[2]string]bool)
		for range 1000 {
			draw, next := g.Next(c)
			var steps []txn.MicroOp
			if err := json.Unmarshal(draw.Op.Args, &steps); err != nil {
				t.Fatal(err)
			}
			for _, s := range steps {
				write := [2]string{s.Key, string(s.Value)}
				if s.F != txn.Read && written[write] {
					t.Fatalf("%v was written twice", write)
				}
				written[write] = true
			}
			draw.Op.Kind = outcome
			g = next.Update(c, draw.Op)
		}

		if keys := g.(txnGenerator).keys; (keys == activeKeys) != (outcome == harness.Fail) {
			t.Errorf("%d keys after transactions that were all %s", keys, outcome)
		}
	}
}
