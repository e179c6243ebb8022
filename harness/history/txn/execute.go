package txn

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"cartwheel/harness"
)

// KeyAccessor are the keys of a store as one open transaction sees them. Their values are text.
type KeyAccessor interface {
	// Get returns "" for a missing key.
	Get(ctx context.Context, key string) (string, error)
	Put(ctx context.Context, key, value string) error
	// Append adds text to the end of a value, and creates the key if it is missing.
	Append(ctx context.Context, key, text string) error
}

// Execute runs one of the [Functions] in an open transaction and returns its result. The caller
// commits.
func Execute(ctx context.Context, c KeyAccessor, op harness.Op) (json.RawMessage, error) {
	switch op.F {
	case Txn:
		return executeMicroOps(ctx, c, op.Args)
	case Transfer:
		return nil, executeTransfer(ctx, c, op)
	case Balances:
		all, err := readBalances(ctx, c, op.Keys)
		if err != nil {
			return nil, err
		}
		return json.Marshal(all)
	}
	return nil, fmt.Errorf("the client has no function %q", op.F)
}

// executeMicroOps stores a register as its JSON value, and a list as its elements, each after a
// comma.
func executeMicroOps(ctx context.Context, c KeyAccessor, args json.RawMessage) (json.RawMessage, error) {
	var ops []MicroOp
	err := json.Unmarshal(args, &ops)
	for i := 0; i < len(ops) && err == nil; i++ {
		switch m := &ops[i]; m.F {
		case Read:
			var value string
			value, err = c.Get(ctx, m.Key)
			if elements, isList := strings.CutPrefix(value, ","); isList {
				value = "[" + elements + "]"
			}
			m.Value = json.RawMessage(cmp.Or(value, "null"))
		case Write:
			err = c.Put(ctx, m.Key, string(m.Value))
		case Append:
			err = c.Append(ctx, m.Key, ","+string(m.Value))
		default:
			err = fmt.Errorf("the client has no micro-operation %q", m.F)
		}
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(ops)
}

// executeTransfer computes the new balances in the client, so that only isolation keeps them
// correct.
func executeTransfer(ctx context.Context, c KeyAccessor, op harness.Op) error {
	var args TransferArgs
	if err := json.Unmarshal(op.Args, &args); err != nil || len(op.Keys) != 2 {
		return fmt.Errorf("a transfer needs two keys and an amount, not %q and %s", op.Keys, op.Args)
	}
	held, err := readBalances(ctx, c, op.Keys)
	if err == nil {
		err = c.Put(ctx, op.Keys[0], strconv.FormatInt(held[0]-args.Amount, 10))
	}
	if err == nil {
		err = c.Put(ctx, op.Keys[1], strconv.FormatInt(held[1]+args.Amount, 10))
	}
	return err
}

func readBalances(ctx context.Context, c KeyAccessor, keys []string) ([]int64, error) {
	all := make([]int64, len(keys))
	for i, key := range keys {
		value, err := c.Get(ctx, key)
		if err == nil {
			all[i], err = strconv.ParseInt(cmp.Or(value, "0"), 10, 64)
		}
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
