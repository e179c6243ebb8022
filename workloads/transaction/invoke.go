package transaction

import (
	"context"
	"encoding/json"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
)

// A keyPrefix is the prefix that the keys of a run have in the store. Targets add it to Op.Keys,
// but not to the keys within Op.Args.
type keyPrefix string

// invokeTxn performs a transaction. If the result does not repeat its steps, the outcome is
// unknown.
func (p keyPrefix) invokeTxn(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
	var steps []txn.MicroOp
	if err := json.Unmarshal(op.Args, &steps); err != nil {
		return harness.Complete(op, harness.NotDone(err))
	}

	sent := slices.Clone(steps)
	for i := range sent {
		sent[i].Key = string(p) + sent[i].Key
	}

	request := op
	request.Args = mustMarshal(sent)
	done := harness.Perform(ctx, c, request, harness.ReadOptions{}, harness.WriteOptions{})
	result := done.Result
	if done.Args, done.Result = op.Args, nil; done.Kind != harness.OK {
		return done
	}

	got, err := txn.ParseResult(sent, result)
	if err != nil {
		return harness.Complete(done, err)
	}

	for i := range steps {
		if steps[i].F == txn.Read {
			steps[i].Value = got[i].Value
		}
	}

	done.Result = mustMarshal(steps)
	return done
}
