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
		expect(t, c.history, c.args, c.verdict, c.says)
	}
}
