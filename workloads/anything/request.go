package anything

import (
	"math/rand/v2"

	"cartwheel/harness"
)

const ownersPerKey = 3

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// drawRequestOptions draws the options of an operation. rare is the probability of each unusual
// option.
func drawRequestOptions(r *rand.Rand, op harness.Op, rare float64) *harness.Request {
	sometimes := func(most int) int {
		if r.Float64() < rare {
			return 1 + r.IntN(most)
		}
		return 0
	}

	n, most := 0, ownersPerKey
	if drawn := sometimes(ownersPerKey); drawn > 0 && !requiresFreshReads(op.Key) {
		// While members change, a write to one owner reports two copies, of which one is dropped.
		// Checkers would expect it to survive the loss of a disk.
		if op.IsWrite() {
			drawn = max(drawn, 2)
		}
		n, most = drawn, drawn
	}

	acks, own, nodes, strict := r.IntN(most+1), sometimes(most), sometimes(most), r.IntN(2) == 0
	switch {
	case requiresFreshReads(op.Key) && strict:
		acks = max(acks, 2)
	case requiresFreshReads(op.Key):
		own = max(own, 2)
	}

	if op.F == harness.Get {
		return &harness.Request{Read: harness.ReadOptions{
			N:            n,
			R:            acks,
			PR:           own,
			NodeConfirms: nodes,
			Strict:       strict,
			Repair:       oneOf(r, "", "async", "blocking", "none", "sampled"),
			NotFound:     []string{"", "counts", "does-not-count", "basic-quorum"}[sometimes(3)],
		}}
	}

	w := harness.WriteOptions{N: n, W: acks, PW: own, DW: sometimes(most), NodeConfirms: nodes, Strict: strict}
	if !requiresFreshReads(op.Key) || w.DW > 1 { // DW > 1 overrides a weaker durability
		w.Durability = oneOf(r, "", "all", "one")
	}
	return &harness.Request{Write: w}
}
