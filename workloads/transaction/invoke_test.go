package transaction

import (
	"context"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/internal/workload/txn"
)

// answering is a client with one result for every transaction.
type answering struct {
	harness.Client
	result string
}

func (c answering) Do(context.Context, harness.Op) (harness.Reading, error) {
	return harness.Reading{Result: []byte(c.result)}, nil
}

func TestAResultMustRepeatTheTransaction(t *testing.T) {
	op := operation([]txn.MicroOp{
		{F: txn.Read, Key: "x"},
		{F: txn.Append, Key: "y", Value: encode(3)},
	})
	invoke := func(result string) harness.Op {
		return prefixer("p-").invoke(t.Context(), answering{result: result}, op)
	}
	done := invoke(`[["r", "p-x", [1, 2]], ["append", "p-y", 3]]`)
	if want := `[["r","x",[1,2]],["append","y",3]]`; done.Kind != harness.OK ||
		string(done.Result) != want || string(done.Args) != string(op.Args) {
		t.Errorf("got %+v", done)
	}
	for _, wrong := range []string{
		``, `null`, `[[1,2]]`, `[["r","p-x",[1]]]`, `[["r","x",[1]],["append","y",3]]`,
		`[["append","p-y",3],["r","p-x",null]]`,
	} {
		if done := invoke(wrong); done.Kind != harness.Info || done.Result != nil ||
			!strings.Contains(done.Error, "must repeat its args") {
			t.Errorf("%s: got %+v", wrong, done)
		}
	}
}
