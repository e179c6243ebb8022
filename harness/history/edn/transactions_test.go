package edn

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
)

func TestTransactionsSurviveWritingAndReading(t *testing.T) {
	keys, values := []string{"x", "a b", `q"`, "ä]"}, []string{"null", "-7", `"v"`, "[]", `[1,"a b"]`}
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		steps := make([]txn.MicroOp, r.IntN(5))
		for i := range steps {
			steps[i] = txn.MicroOp{
				F:     []string{txn.Read, txn.Write, txn.Append}[r.IntN(3)],
				Key:   keys[r.IntN(len(keys))],
				Value: []byte(values[r.IntN(len(values))]),
			}
		}

		args, err := json.Marshal(steps)
		if err != nil {
			t.Fatal(err)
		}

		var text bytes.Buffer
		if err := Write(&text, []harness.Op{
			{Kind: harness.Invoke, F: txn.Txn, Args: args},
			{Index: 1, Kind: harness.OK, F: txn.Txn, Args: args, Result: args},
		}); err != nil {
			t.Fatal(err)
		}

		written := text.String()
		h, _, err := readAll(&text, Options{Shape: Transactions})
		if err != nil || len(h) != 2 || !bytes.Equal(h[0].Args, args) ||
			!bytes.Equal(h[1].Result, args) || strings.Contains(written, `["r" `) {
			t.Fatalf("seed %d: %s became %s and then %+v, %v; want it unchanged", seed, args, written, h, err)
		}
	}
}

func TestOnlySeveralStepsMakeAHistoryTransactional(t *testing.T) {
	for value, want := range map[string]string{
		"[[:append 1 2]]": "append [1]", "[7 [[:append 1 2]]]": "append [7/1]",
		"[[:append 1 2] [:r 3 nil]]":     "txn [1 3]",
		"[7 [[:append 1 2] [:r 3 nil]]]": "txn [7/1 7/3]",
	} {
		text := "{:type :invoke :process 0 :f :txn :value " + value + "}"
		h, _, err := readAll(strings.NewReader(text), Options{Shape: AnyShape})
		if err != nil || fmt.Sprint(h[0].F, " ", h[0].AllKeys()) != want {
			t.Errorf("%s: got %+v, %v; want %s", value, h, err, want)
		}
	}
}

func FuzzTransactions(f *testing.F) {
	f.Add(":txn", `[[:r :x [1 2N]] [:w "y" {:a 1}]]`)
	f.Add(":read", "{0 5, :b nil}")
	f.Add(":transfer", "{:from 0 :to 1 :amount 2}")
	f.Fuzz(func(t *testing.T, function, value string) {
		text := fmt.Sprintf("{:type :invoke :process 0 :f %[1]s :value %[2]s}\n"+
			"{:type :ok :process 0 :f %[1]s :value %[2]s}", function, value)
		for _, shape := range []Shape{Transactions, AnyShape, Bank} {
			h, _, _ := readAll(strings.NewReader(text), Options{Shape: shape})
			for _, op := range h {
				if op.Args != nil && !json.Valid(op.Args) || op.Result != nil && !json.Valid(op.Result) {
					t.Errorf("got %s and %s, want valid JSON", op.Args, op.Result)
				}
			}
		}
	})
}
