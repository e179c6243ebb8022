package imported

import (
	"testing"

	"cartwheel/harness"
)

func TestCompletionThatDiffersFromItsInvocationIsUnknown(t *testing.T) {
	const (
		steps    = "txn [[:r 1 nil] [:append 2 8]]"
		transfer = "transfer {:from 0, :to 1, :amount 4}"
	)
	for _, c := range [][3]string{ // the model, the invocation, the completion
		{"txn-list-append", steps, "ok txn [[:r 1 [7]]]"},
		{"txn-list-append", steps, "ok txn [[:r 1 nil] [:append 2 8] [:r 2 [8]]]"},
		{"txn-list-append", steps, "ok txn [[:append 2 8] [:r 1 nil]]"},
		{"txn-list-append", steps, "ok txn [[:r 1 nil] [:r 2 [8]]]"},
		{"txn-list-append", steps, "ok txn [[:r 3 nil] [:append 2 8]]"},
		{"txn-list-append", steps, "ok txn [[:r 1 nil] [:append 2 9]]"},
		{"txn-list-append", steps, "ok txn [[:r 1 nil] [:append 2 nil]]"},
		{"txn-list-append", steps, "ok txn []"},
		{"txn-list-append", steps, "ok txn nil"},
		{"txn-list-append", steps, "ok read [[:r 1 nil] [:append 2 8]]"},
		{"txn-list-append", steps, "info txn [[:r 1 nil] [:append 2 9]]"},
		{"txn-list-append", steps, "fail txn [[:r 1 nil] [:append 3 8]]"},
		{"txn-rw-register", "txn [[:w 1 5]]", "ok txn [[:w 1 6]]"},
		{"txn-rw-register", "txn [7 [[:w 1 5]]]", "ok txn [8 [[:w 1 5]]]"},
		{"long-fork", "read [[:r 1 nil] [:r 2 nil]]", "ok read [[:r 1 1]]"},
		{"list-append", "txn [[:append 1 5]]", "ok txn [[:append 1 6]]"},
		{"list-append", "txn [[:append 1 5]]", "ok txn [[:append 2 5]]"},
		{"list-append", "txn [[:append 1 5]]", "ok txn []"},
		{"bank", transfer, "ok transfer {:from 0, :to 1, :amount 5}"},
		{"bank", transfer, "ok transfer {:from 1, :to 0, :amount 4}"},
		{"bank", transfer, "info transfer {:from 0, :to 2, :amount 4}"},
		{"bank", transfer, "ok read {0 50}"},
		{"bank", "read nil", "ok " + transfer},
		{"register", "write 1", "ok write 2"},
		{"register", "write 1", "info write 2"},
		{"register", "write 1", "ok read nil"},
		{"register", "write 1", "fail read nil"},
		{"register", "write 1", "ok cas [1 2]"},
		{"register", "write 1", "ok enqueue 1"},
		{"register", "write 1, :key 7", "ok write nil, :key 8"},
		{"register", "read [7 nil]", "ok read [8 1]"},
		{"cas-register", "cas [1 2]", "ok cas [1 3]"},
		{"cas-register", "cas [1 2]", "fail cas [3 2]"},
		{"set", "add 1", "ok add 2"},
		{"counter", "add 1", "ok add 2"},
	} {
		expectOutcome(t, formatEDN("0 invoke "+c[1], "0 "+c[2]), c[0], unknown,
			"line 2: completion does not repeat its invocation of line 1")
	}

	const args, amount = `txn "args":[["r","x",null],["append","y",8]]`, `"args":{"amount":4}`
	for _, c := range [][3]string{
		{"txn-list-append", args, args + `,"result":[["r","x",[7]]]`},
		{"txn-list-append", args, args + `,"result":[["r","x",null],["append","y",9]]`},
		{"txn-list-append", args, args + `,"result":[["r","z",null],["append","y",8]]`},
		{"bank", `transfer "keys":["a","b"],` + amount, `transfer "keys":["a","c"],` + amount},
		{"register", `put "value":"a"`, `put "value":"b"`},
	} {
		expectOutcome(t, jsonLines("1 0 invoke "+c[1], "2 0 ok "+c[2]), c[0], unknown,
			"line 2: completion does not repeat its invocation of line 1")
	}
}

func TestCompletionMayOmitWhatItsInvocationSays(t *testing.T) {
	const steps, transfer = "txn [[:append 1 7] [:append 2 8]]", "transfer {:from 0, :to 1, :amount 4}"
	for _, c := range [][4]string{ // the model, the invocation, the completion, a later read
		{"txn-list-append", steps, "ok txn nil", "txn [[:r 1 [7]]]"},
		{"txn-list-append", steps, "ok txn [[:append 1 7N] [:append 2 8]]", "txn [[:r 1 [7]]]"},
		{"txn-list-append", steps, "info txn :timed-out", "txn [[:r 1 [7]]]"},
		{"txn-list-append", steps, "info txn [[:append 1 7]]", "txn [[:r 2 [8]]]"},
		{"bank --total 9", transfer, "ok transfer nil", "read {0 5, 1 4}"},
		{"bank --total 9", transfer, "ok transfer {:amount 4, :to 1, :ts 3}", "read {0 5, 1 4}"},
		{"register", "write 1", "ok write nil", "read 1"},
		{"register", "write 1", `info write "timeout"`, "read 1"},
	} {
		expectOutcome(t, formatEDN("0 invoke "+c[1], "0 "+c[2], "1 invoke "+c[3], "1 ok "+c[3]), c[0], valid, "")
	}
}

// successfulOp returns an operation that succeeds, and whose completion has the value of its
// invocation.
func successfulOp(process, op string) string {
	return formatEDN(process+" invoke "+op, process+" ok "+op)
}

func TestBankFollowsJepsensRuleAndNeedsATransfer(t *testing.T) {
	const transfer, untested = "transfer {:from 0, :to 1, :amount 4}", "tests no transfer"
	read := func(balances string) string { return successfulOp("0", "read "+balances) }
	moved, start := successfulOp("1", transfer), read("{0 50}")
	ended := func(outcome string) string { return formatEDN("1 invoke "+transfer, "1 "+outcome+" "+transfer) }
	for _, c := range []struct {
		history string
		verdict harness.Verdict
		says    string
	}{
		{start + moved + read("{0 46, 1 4}"), valid, ""},
		{read("{0 4, 1 46}") + moved + read("{1 50}"), valid, ""},
		{start + ended("info") + read("{0 46, 1 4}"), valid, ""},
		{start + moved + read("{0 46, 2 4}"), invalid, "names account 2"},
		{start + moved + read("{0 46}"), invalid, "46 instead of 50"},
		{start + moved + read("{0 50, 1 4}"), invalid, "54 instead of 50"},
		{start + moved + read("{0 50, 1 nil}"), invalid, "has no balance"},
		{start + read("{0 49}"), invalid, "49 instead of 50"},
		{start + start, unknown, untested},
		{start + ended("fail") + start, unknown, untested},
		{start + ended("info") + start, unknown, untested},
		{start + start + moved, unknown, untested},
		{start + successfulOp("1", "transfer {:from 0, :to 1, :amount 0}") + start, unknown, untested},
		{moved + read("{0 46, 1 4}"), unknown, "pass --total"},
		{moved, unknown, "no read of the balances succeeded"},
	} {
		expectOutcome(t, c.history, "bank", c.verdict, c.says)
	}
}

func TestNoModelPassesWithoutEvidence(t *testing.T) {
	for _, c := range [][2]string{
		{"txn-list-append", successfulOp("0", "txn [[:r 1 nil]]") + successfulOp("1", "txn [[:append 1 7]]")},
		{"txn-list-append", successfulOp("0", "txn [[:append 1 7] [:r 1 [7]]]")},
		{"txn-rw-register", successfulOp("0", "txn [[:w 1 7] [:r 1 7]]") + successfulOp("1", "txn [[:r 2 nil]]")},
		{"txn-rw-register --promises read-uncommitted", successfulOp("0", "txn [[:w 1 7]]")},
		{"long-fork", successfulOp("0", "read [[:r 1 1] [:r 2 nil]]")},
		{"counter", successfulOp("0", "add 0") + successfulOp("1", "read 0")},
		{"register --initial 0", successfulOp("0", "write 0") + successfulOp("1", "read 0")},
		{"cas-register --initial 0", successfulOp("0", "cas [0 0]") + successfulOp("1", "read 0")},
		{"register", jsonLines("1 0 invoke delete", "2 0 ok delete", "3 0 invoke get", "4 0 ok get")},
	} {
		expectOutcome(t, c[1], c[0], unknown, "")
	}
}
