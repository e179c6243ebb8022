package transaction

import (
	"context"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
)

// fixedResultClient is a client with one result for every transaction.
type fixedResultClient struct {
	harness.Client
	result string
}

func (c fixedResultClient) Do(context.Context, harness.Op) (harness.Reading, error) {
	return harness.Reading{Result: []byte(c.result)}, nil
}

func TestResultMustRepeatTheTransaction(t *testing.T) {
	op := newTxnOp([]txn.MicroOp{
		{F: txn.Read, Key: "x"},
		{F: txn.Append, Key: "y", Value: mustMarshal(3)},
	})

	invoke := func(result string) harness.Op {
		return keyPrefix("p-").invokeTxn(t.Context(), fixedResultClient{result: result}, op)
	}
	done := invoke(`[["r", "p-x", [1, 2]], ["append", "p-y", 3]]`)
	if want := `[["r","x",[1,2]],["append","y",3]]`; done.Kind != harness.OK ||
		string(done.Result) != want || string(done.Args) != string(op.Args) {
		t.Errorf("got %+v, want ok with the same args and the result %s", done, want)
	}

	for _, wrong := range []string{
		``, `null`, `[[1,2]]`, `[["r","p-x",[1]]]`, `[["r","x",[1]],["append","y",3]]`,
		`[["append","p-y",3],["r","p-x",null]]`,
	} {
		if done := invoke(wrong); done.Kind != harness.Info || done.Result != nil ||
			!strings.Contains(done.Error, "must repeat its args") {
			t.Errorf("%s: got %+v, want info without a result, because it must repeat the args", wrong, done)
		}
	}
}
