package imported

import (
	"strings"
	"testing"

	"cartwheel/harness"
)

const writeSkew = `{:type :invoke :process 0 :f :txn :value [[:r :x nil] [:append "<y>" 1]]}
{:type :invoke :process 1 :f :txn :value [[:r "<y>" nil] [:append :x 1]]}
{:type :ok :process 0 :f :txn :value [[:r :x nil] [:append "<y>" 1]]}
{:type :info :process :nemesis :f :start}
{:type :ok :process 1 :f :txn :value [[:r "<y>" []] [:append :x 1]]}
`

func TestCheckReadsTransactions(t *testing.T) {
	const (
		staleJSON = `[{"type":"invoke","process":0,"value":[["w",1,"a"],["w",2,"b"]]},
			{"type":"ok","process":0,"value":[["w",1,"a"],["w",2,"b"]]},
			{"type":"invoke","process":1,"value":[["r",1,null]]},
			{"type":"ok","process":1,"value":[["r",1,null]]}]`
		ownFormat = `
			{"index":0,"time":0,"process":0,"kind":"invoke","f":"txn","args":[["r","x",null]]}
			{"index":1,"time":1,"process":0,"kind":"ok","f":"txn","args":[["r","x",null]],` +
			`"result":[["r","x",[1]]]}`
		completions = `[{:process 0 :type :ok :value [[:append :a 1] [:r :b [2]]]}
			{:process 0 :type :info :value [[:append :c 3]]}
			{:process 0 :type :ok :value [[:append :b 2] [:r :a [1]] [:r :c [3]]]}]`
		preloaded = `{:type :ok :value [[:r 1 0] [:w 1 5]]} {:type :ok :value [[:r 1 5] [:r 2 0]]}`
		fork      = `{:type :invoke :f :read :value [[:r 7 nil] [:r 8 nil]]}
			{:type :ok :f :read :value [[:r 7 1] [:r 8 nil]]}
			{:type :invoke :f :read :value [[:r 7 nil] [:r 8 nil]]}
			{:type :ok :f :read :value [[:r 7 nil] [:r 8 1]]}`
		bank = `{:type :invoke :process 0 :f :read}
			{:type :ok :process 0 :f :read :value {:a 3 :b 0}}
			{:type :invoke :process 0 :f :transfer :value {:from :a :to :b :amount 4}}
			{:type :ok :process 0 :f :transfer :value {:from :a :to :b :amount 4}}
			{:type :invoke :process 0 :f :read}
			{:type :ok :process 0 :f :read :value {:b 4 :a -1}}`
	)
	for _, c := range []struct {
		history, args string
		verdict       harness.Verdict
		says          string
	}{
		{writeSkew, "list-append", invalid, "T0 -rw-> T1 -rw-> T0"},
		{writeSkew, "list-append --promises snapshot-isolation", valid, "1 G2-item"},
		{writeSkew, "rw-register", unknown, `"r" and "w", not "append"`},
		{writeSkew, "register", refused, "txn-list-append"},
		{writeSkew, "txn-list-append --promises eventual", refused, "read-committed"},
		{writeSkew, "set --promises serializable", refused, "is for transactions"},
		{writeSkew, "bank", refused, "line 1: function :txn"},
		{staleJSON, "rw-register", invalid, "satisfies is serializability"},
		{staleJSON, "txn-rw-register --promises serializable", valid, "G-single-realtime"},
		{ownFormat, "list-append", invalid, "no transaction wrote 1"},
		{completions, "list-append", invalid, "T0 -wr-> T2 -wr-> T0"},
		{preloaded, "rw-register", invalid, "say --initial VALUE"},
		{preloaded, "rw-register --initial 0", valid, "is strict serializability"},
		{fork, "long-fork", invalid, "G-nonadjacent"},
		{bank, "bank", invalid, "negative-balance"},
		{bank, "bank --allow-negative-balances", valid, "2 reads"},
		{bank, "bank --allow-negative-balances --total 0", invalid, "3 instead of 0"},
		{strings.Replace(bank, "-1", "nil", 1), "bank", invalid, "has no balance"},
	} {
		expectOutcome(t, c.history, c.args, c.verdict, c.says)
	}
}

// Each model has a history that violates it, and satisfies the weaker model beside it.
func TestEveryIsolationModelHasAPassingAndAFailingHistory(t *testing.T) {
	// The second transaction runs after the first, on the given process.
	twice := func(process, first, second string) string {
		return successfulOp("0", "txn "+first) + successfulOp(process, "txn "+second)
	}
	reversed := func(process string) string {
		return twice(process, "[[:append 1 1]]", "[[:append 1 2]]") + successfulOp("2", "txn [[:r 1 [2 1]]]")
	}
	early := func(process string) string { return twice(process, "[[:r 1 [1]]]", "[[:append 1 1]]") }
	stale := func(process string) string { return twice(process, "[[:append 1 1]]", "[[:r 1 nil]]") }

	// The edges are T0 -> T1 -rw-> T2 -rw-> T0, and T2 is concurrent with the others.
	skewed := func(process string) string {
		const long = "txn [[:r 1 nil] [:append 2 1]]"
		return formatEDN("2 invoke "+long) + twice(process, "[[:append 1 1]]", "[[:r 2 nil]]") +
			formatEDN("2 ok "+long)
	}

	for _, c := range []struct{ history, violates, kind, satisfies string }{
		{
			twice("1", "[[:append 1 1] [:append 2 1]]", "[[:append 1 2] [:append 2 2]]") +
				successfulOp("2", "txn [[:r 1 [1 2]] [:r 2 [2 1]]]"),
			"read-uncommitted", "G0", "",
		},
		{
			twice("1", "[[:append 1 1] [:append 1 2]]", "[[:r 1 [1]]]"),
			"read-committed", "G1b", "strong-read-uncommitted",
		},
		{reversed("0"), "strong-session-read-uncommitted", "G0-process", "read-uncommitted"},
		{reversed("1"), "strong-read-uncommitted", "G0-realtime", "strong-session-read-uncommitted"},
		{early("0"), "strong-session-read-committed", "G1c-process", "strong-read-uncommitted"},
		{early("1"), "strong-read-committed", "G1c-realtime", "strong-session-read-committed"},
		{stale("0"), "strong-session-snapshot-isolation", "G-single-process", "strong-read-committed"},
		{stale("1"), "strong-snapshot-isolation", "G-single-realtime", "strong-session-snapshot-isolation"},
		{skewed("0"), "strong-session-serializable", "G2-item-process", "strong-snapshot-isolation"},
		{skewed("1"), "strict-serializable", "G2-item-realtime", "strong-session-serializable"},
		{writeSkew, "repeatable-read", "G2-item", "snapshot-isolation"},
		{successfulOp("0", "txn [[:append 1 1] [:r 1 nil]]"), "snapshot-isolation", "internal", "repeatable-read"},
		{successfulOp("0", "txn [[:r 1 [1]] [:append 1 1]]"), "read-committed", "future", "read-uncommitted"},
		{
			formatEDN("0 ok txn [[:append 1 1]]", "1 ok txn [[:r 1 [1]]]", "0 ok txn [[:r 1 nil]]"),
			"strong-session-serializable", "T0 -process-> ", "serializable",
		},
	} {
		expectOutcome(t, c.history, "txn-list-append --promises "+c.violates, invalid, c.kind)
		if c.satisfies != "" {
			expectOutcome(t, c.history, "txn-list-append --promises "+c.satisfies, valid, "")
		}
	}
}

func TestEllesModelNames(t *testing.T) {
	history := successfulOp("0", "txn [[:w 1 5]]") + successfulOp("1", "txn [[:w 1 2] [:r 1 5]]") // internal
	for name, want := range map[string]harness.Verdict{
		":read-uncommitted": valid, "PL-1": valid, "read-committed": valid, ":PL-2": valid,
		"PL-2.99": valid, "strong-session-PL-1": valid, "strong-PL-2": valid,
		"PL-SI": invalid, "PL-3": invalid, "conflict-serializable": invalid, "PL-SS": invalid,
		":strong-serializable": invalid, "linearizable": invalid,
		"cursor-stability": refused, "read-atomic": refused, "session": refused, ":": refused,
	} {
		says := map[harness.Verdict]string{refused: "cannot check transactions against this model"}
		expectOutcome(t, history, "txn-rw-register --promises "+name, want, says[want])
	}
}
