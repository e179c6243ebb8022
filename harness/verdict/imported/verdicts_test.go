package imported

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestVerdictClaimsNoMoreThanTheHistoryShows(t *testing.T) {
	read := func(value string) string { return formatEDN("1 invoke read nil", "1 ok read "+value) }
	final := func(process int, value string) string {
		return formatEDN(fmt.Sprint(process, " invoke read nil, :final? true"),
			fmt.Sprint(process, " ok read ", value, ", :final? true"))
	}

	const a, untested = `"value":"a"`, "the history tests no write"
	staleByTime := jsonLines("5 0 invoke get", "6 0 ok get", "1 1 invoke put "+a, "2 1 ok put "+a)
	interleaved := jsonLines("5 0 invoke get",
		"1 1 invoke put "+a, "6 0 ok get", "2 1 ok put "+a, "7 0 invoke get", `8 0 ok get "siblings":[{`+a+`}]`)
	lagging := successfulOp("0", "add 3") + read("0")
	for _, c := range []struct {
		name, args, text string
		verdict          harness.Verdict
		want             string
	}{
		{"nil set", "set", successfulOp("0", "add 1") + read("[1]") + successfulOp("0", "add 2") + read("nil"), invalid, "2 lost"},
		{"nil list", "list-append", successfulOp("0", "append 1") + read("[1]") + read("nil"), invalid, "stale-list"},
		{"nil counter", "counter", successfulOp("0", "add 1") + read("1") + read("nil"), invalid, "count-behind"},
		{"nil before the first add", "set", read("nil") + successfulOp("0", "add 1") + read("[1]"), valid, ""},
		{
			"nil in place of a pair", "set",
			successfulOp("0", "add [7 1]") + formatEDN("1 invoke read [7 nil]", "1 ok read nil"), invalid, "key 7",
		},
		{"null in Jepsen's JSON", "set", `{"process":0,"type":"invoke","f":"add","value":1}
{"process":0,"type":"ok","f":"add","value":1}
{"process":0,"type":"invoke","f":"read"}
{"process":0,"type":"ok","f":"read","value":null}`, invalid, "1 lost"},
		{"null in JSON lines", "set", jsonLines("1 0 invoke add "+a, "2 0 ok add "+a,
			"3 0 invoke get", `4 0 ok get "siblings":[{"value":null}]`), invalid, "1 lost"},
		{"a log that ends within a read", "set", "0\t:invoke\t:add\t1\n0\t:ok\t:add\t1\n" +
			"0\t:invoke\t:read\tnil\n0\t:ok\t:read\t#{1", unknown, "line 4 is cut short"},
		{"a brace that swallows the rest", "set", successfulOp("0", "add 1") + read("[1]") +
			strings.Replace(read("[]"), "}", "", 1), refused, "line 5: a bracket or a quote"},
		{"a wrong last line is not cut short", "register", strings.TrimSpace(
			jsonLines("1 0 invoke get", `2 0 ok get "sibling":[]`)), refused, `no field "sibling"`},

		{
			"no cas succeeds", "cas-register",
			successfulOp("0", "write 1") + formatEDN("0 invoke cas [1 2]", "0 fail cas [1 2]") + read("1"),
			valid, "operations; not tested, because no call succeeded: cas",
		},
		{"set read too early", "set", read("[]") + successfulOp("0", "add 1"), unknown, untested},
		{"list read too early", "list-append", read("[]") + successfulOp("0", "append 1"), unknown, untested},
		{"counter read too early", "counter", read("0") + successfulOp("0", "add 1"), unknown, untested},
		{"initial value only", "register --initial 0", read("0") + successfulOp("0", "write 1"), unknown, untested},
		{"2-atomic read too early", "2-atomic-register", jsonLines("1 0 invoke get",
			"2 0 ok get", "3 0 invoke put "+a, "4 0 ok put "+a), unknown, untested},
		{"no read", "register", successfulOp("0", "write 1"), unknown, "no read succeeded"},
		{"no write", "set", formatEDN("0 invoke add 1", "0 info add 1") + read("[]"), unknown, "no write succ"},
		{"another key is read", "set", successfulOp("0", "add [7 1]") + formatEDN("1 invoke read [8 nil]",
			"1 ok read [8 []]"), unknown, untested},
		{"a concurrent read misses it", "set", formatEDN("0 invoke add 1",
			"1 invoke read nil", "0 ok add 1", "1 ok read []"), unknown, untested},
		{"a concurrent read shows it", "set", formatEDN("0 invoke add 1") + read("[1]"), valid, ""},
		{"a cas reads", "cas-register", successfulOp("0", "write 1") + successfulOp("0", "cas [1 2]"), valid, ""},
		{"some adds are not read", "set", successfulOp("0", "add 1") + read("[1]") + successfulOp("0", "add 2"), valid, "1 of 2"},

		{"concatenated logs", "register", staleByTime, invalid, "time steps back by 5s in line 3"},
		{"concatenated logs of a correct store", "register", jsonLines("5 0 invoke get",
			`6 0 ok get "siblings":[{`+a+`}]`, "1 1 invoke put "+a, "2 1 ok put "+a), valid, "sorted by time"},
		{"equal times are concurrent", "register", jsonLines("1 1 invoke put "+a, "2 1 ok put "+a,
			"3 1 invoke get", `4 1 ok get "siblings":[{`+a+`}]`, "2 0 invoke get", "3 0 ok get"), valid, "sorted"},
		{"the lines are trusted on request", "register --order lines", staleByTime, unknown, untested},
		{"clocks that differ", "register", interleaved, valid, "warning: time steps back by 4s"},
		{"the times are trusted on request", "register --order time", interleaved, invalid, "sorted"},
		{
			"a clock that was set", "register --order time", jsonLines("5 0 invoke get", "1 0 ok get"),
			refused, "line 2: the time of process 0 steps back",
		},

		{"broadcast", "set", successfulOp("0", "broadcast 3") + read("[3]"), valid, ""},
		{"a lost broadcast", "broadcast", successfulOp("0", "broadcast 3") + read("[]"), invalid, "lost-element"},
		{"a counter that lags", "counter", lagging + final(1, "3"), invalid, "--model eventual-counter"},
		{"and converges", "eventual-counter", lagging + final(1, "3"), valid, "1 final read"},
		{"but not everywhere", "pn-counter", lagging + final(1, "0") + final(2, "3"), invalid, "lost-count"},
		{"a sum that wraps around", "eventual-counter", successfulOp("0", "add 9223372036854775807") +
			successfulOp("0", "add 1") + read("-9223372036854775808"), unknown, "may overflow"},
		{"the greatest sum", "counter", successfulOp("0", "add 9223372036854775806") +
			successfulOp("0", "add 1") + read("9223372036854775807"), valid, ""},
		{"a stale set", "set", successfulOp("0", "add 1") + read("[]") + read("[1]"), valid, "missed 1 element"},
		{"or without a final answer", "g-counter", lagging +
			formatEDN("1 invoke read nil, :final? true"), unknown, "needs a successful read"},
	} {
		t.Run(c.name, func(t *testing.T) { expectOutcome(t, c.text, c.args, c.verdict, c.want) })
	}
}

func TestEveryModelWithoutSiblingsChecksTheFinalReadOfEachNode(t *testing.T) {
	const put, add, items = `put "value":"%d"`, `add "element":"%d"`, `{"items":["1","2"]}`
	for model, c := range map[string]struct{ write, value string }{
		"register": {put, "2"}, "cas-register": {put, "2"}, "2-atomic-register": {put, "2"},
		"counter": {add, "3"}, "eventual-counter": {add, "3"}, "set": {add, items},
		"list-append": {`append "element":"%d"`, items},
	} {
		shows := fmt.Sprintf(`"siblings":[{"value":%q}]`, c.value)
		var load []string
		for _, write := range []string{fmt.Sprintf(c.write, 1), fmt.Sprintf(c.write, 2)} {
			load = append(load, "1 0 invoke "+write, "1 0 ok "+write)
		}
		load = append(load, "2 0 invoke get", "2 0 ok get "+shows)

		read := func(node, outcome, result string) []string {
			op := fmt.Sprintf(` replica-read "node":%q`, node)
			return []string{"3 -2 invoke" + op, "3 -2 " + outcome + op + result}
		}
		empty, other := read("n1", "ok", ""), read("n2", "ok", ","+shows)
		expect := func(want harness.Verdict, says string, reads ...[]string) {
			t.Helper()
			expectOutcome(t, jsonLines(slices.Concat(load, slices.Concat(reads...))...), model, want, says)
		}

		expect(invalid, "", empty, other)
		expect(invalid, "", other, empty)
		expect(valid, "", empty, other, read("n1", "ok", ","+shows))
		expect(valid, "the last read of 1 replica did not succeed", empty, other, read("n1", "fail", ""))
	}
}
