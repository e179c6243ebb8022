package transaction

import (
	"encoding/json"
	"slices"
	"strconv"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
)

const (
	activeKeys        = 8  // keys in use at one time
	writesPerKey      = 32 // a key is retired after that many, which keeps reads of lists short
	microOpsPerTxnMax = 4  // micro-operations in a transaction
)

// A txnGenerator draws random transactions. The values of each key count from 1, so every write is
// unique.
type txnGenerator struct {
	registers bool
	active    [activeKeys]activeKey
	keys      int // the number of keys used so far
}

type activeKey struct {
	name           string
	writes, failed int
}

func (g txnGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	steps := make([]txn.MicroOp, 1+c.Rand.IntN(microOpsPerTxnMax))
	for i := range steps {
		k := &g.active[min(c.Rand.IntN(activeKeys), c.Rand.IntN(activeKeys))] // favours low indices
		if k.name == "" || k.writes-k.failed >= writesPerKey {
			g.keys++
			*k = activeKey{name: "k" + strconv.Itoa(g.keys)}
		}
		if steps[i] = (txn.MicroOp{F: txn.Read, Key: k.name}); c.Rand.IntN(2) == 0 {
			continue
		}
		k.writes++
		if steps[i].F, steps[i].Value = txn.Append, mustMarshal(k.writes); g.registers {
			steps[i].F = txn.Write
		}
	}

	op := newTxnOp(steps)
	op.Process = c.Free[c.Rand.IntN(len(c.Free))]
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

// Update counts failed writes. Otherwise an outage would use up keys, which must all be read at the
// end.
func (g txnGenerator) Update(_ harness.GenContext, op harness.Op) harness.Generator {
	var steps []txn.MicroOp
	if op.Kind != harness.Fail || json.Unmarshal(op.Args, &steps) != nil {
		return g
	}
	for _, s := range steps {
		for i, k := range g.active {
			if s.F != txn.Read && s.Key == k.name {
				g.active[i].failed++
			}
		}
	}
	return g
}

func newTxnOp(steps []txn.MicroOp) harness.Op {
	op := harness.Op{F: txn.Txn, Args: mustMarshal(steps), ReadOnly: true}
	for _, s := range steps {
		op.ReadOnly = op.ReadOnly && s.F == txn.Read
		if !slices.Contains(op.Keys, s.Key) {
			op.Keys = append(op.Keys, s.Key)
		}
	}
	return op
}
