package rules

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
)

// txnRules returns the rules for clients that do "txn". Such a client may have only lists or only
// registers.
func txnRules() []rule {
	return []rule{
		{"returns the reads of a txn on lists", nil, newTransactionCheck(txn.Append, "[1,2]")},
		{"returns the reads of a txn on registers", nil, newTransactionCheck(txn.Write, "2")},
	}
}

// newTransactionCheck returns a check that reads a key, writes 1 and 2, and reads it again, all in
// one transaction.
func newTransactionCheck(write, want string) func(context.Context, *clientTester) error {
	return func(ctx context.Context, t *clientTester) error {
		key := t.newKey()
		read := txn.MicroOp{F: txn.Read, Key: key}
		sent := []txn.MicroOp{
			read,
			{F: write, Key: key, Value: []byte("1")},
			{F: write, Key: key, Value: []byte("2")},
			read,
		}

		args, err := json.Marshal(sent)
		if err != nil {
			return err
		}

		op := harness.Op{F: txn.Txn, Key: t.prefix, Keys: []string{key}, Args: args}
		answer, err := t.expectSuccess(ctx, op)
		if e, ok := errors.AsType[failedOpError](err); ok && e.definite {
			return skipError(problemText(e))
		} else if err != nil {
			return err
		}

		got, err := txn.ParseResult(sent, answer.Result)
		if err != nil {
			return violationf(`answer with "result", a copy of "args" whose reads have values`, "%v", err)
		}

		bare := strings.NewReplacer(" ", "", `"`, "").Replace
		if !slices.Contains([]string{"", "[]"}, bare(string(got[0].Value))) || bare(string(got[3].Value)) != want {
			return violationf("a read of a missing key is null, and a later read shows the "+
				"transaction's own writes: here "+want, "the result was %s", answer.Result)
		}
		return nil
	}
}
