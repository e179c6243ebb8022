package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// jsonLines writes a history in our format: `5 0 invoke put "value":"a"` is a line at 5 s.
func jsonLines(ops ...string) string {
	var b strings.Builder
	for i, op := range ops {
		f := strings.SplitN(op, " ", 5)
		fmt.Fprintf(&b, `{"index":%d,"time":%s000000000,"process":%s,"kind":%q,"f":%q%s}`+"\n", i,
			f[0], f[1], f[2], f[3], strings.Join(append([]string{""}, f[4:]...), ","))
	}
	return b.String()
}

// checkText runs the command check on a history.
func checkText(t *testing.T, text string, args ...string) (code int, output string) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "history")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	code = run(t.Context(), append([]string{"check", name, "--model"}, args...),
		func(string) (string, bool) { return "", false }, &out, &out)
	return code, out.String()
}

func TestAVerdictClaimsNoMoreThanTheHistoryShows(t *testing.T) {
	did := func(f, value string) string { return edns("0 invoke "+f+" "+value, "0 ok "+f+" "+value) }
	read := func(value string) string { return edns("1 invoke read nil", "1 ok read "+value) }
	final := func(process int, value string) string {
		return edns(fmt.Sprint(process, " invoke read nil, :final? true"),
			fmt.Sprint(process, " ok read ", value, ", :final? true"))
	}
	const a, hollow = `"value":"a"`, "ever read back or looked for"
	staleByTime := jsonLines("5 0 invoke get", "6 0 ok get", "1 1 invoke put "+a, "2 1 ok put "+a)
	interleaved := jsonLines("5 0 invoke get", "1 1 invoke put "+a, "6 0 ok get", "2 1 ok put "+a,
		"7 0 invoke get", `8 0 ok get "siblings":[{`+a+`}]`)
	lagging := did("add", "3") + read("0")
	for _, c := range []struct {
		name, args, text string
		code             int
		want             string
	}{
		{"nil set", "set", did("add", "1") + read("[1]") + did("add", "2") + read("nil"), 1, "2 lost"},
		{"nil list", "list-append", did("append", "1") + read("[1]") + read("nil"), 1, "stale-list"},
		{"nil counter", "counter", did("add", "1") + read("1") + read("nil"), 1, "count-behind"},
		{"nil before the first add", "set", read("nil") + did("add", "1") + read("[1]"), 0, ""},
		{
			"nil in place of a pair", "set",
			did("add", "[7 1]") + edns("1 invoke read [7 nil]", "1 ok read nil"), 1, "key 7",
		},
		{"null in Jepsen's JSON", "set", `{"process":0,"type":"invoke","f":"add","value":1}
{"process":0,"type":"ok","f":"add","value":1}
{"process":0,"type":"invoke","f":"read"}
{"process":0,"type":"ok","f":"read","value":null}`, 1, "1 lost"},
		{"null in JSON lines", "set", jsonLines("1 0 invoke add "+a, "2 0 ok add "+a,
			"3 0 invoke get", `4 0 ok get "siblings":[{"value":null}]`), 1, "1 lost"},
		{"a log that ends within a read", "set", "0\t:invoke\t:add\t1\n0\t:ok\t:add\t1\n" +
			"0\t:invoke\t:read\tnil\n0\t:ok\t:read\t#{1", 2, "line 4 is cut short"},
		{"a brace that swallows the rest", "set", did("add", "1") + read("[1]") +
			strings.Replace(read("[]"), "}", "", 1), 254, "line 5: a bracket or a quote"},
		{"a wrong last line is not cut short", "register", strings.TrimSpace(jsonLines(
			"1 0 invoke get", `2 0 ok get "sibling":[]`)), 254, `no field "sibling"`},

		{"set read too early", "set", read("[]") + did("add", "1"), 2, hollow},
		{"list read too early", "list-append", read("[]") + did("append", "1"), 2, hollow},
		{"counter read too early", "counter", read("0") + did("add", "1"), 2, hollow},
		{"initial value only", "register --initial 0", read("0") + did("write", "1"), 2, hollow},
		{"2-atomic read too early", "2-atomic-register", jsonLines("1 0 invoke get", "2 0 ok get",
			"3 0 invoke put "+a, "4 0 ok put "+a), 2, hollow},
		{"no read", "register", did("write", "1"), 2, "no read succeeded"},
		{"no write", "set", edns("0 invoke add 1", "0 info add 1") + read("[]"), 2, "no write succ"},
		{"another key is read", "set", did("add", "[7 1]") +
			edns("1 invoke read [8 nil]", "1 ok read [8 []]"), 2, hollow},
		{"a concurrent read misses it", "set", edns("0 invoke add 1", "1 invoke read nil",
			"0 ok add 1", "1 ok read []"), 2, hollow},
		{"a concurrent read shows it", "set", edns("0 invoke add 1") + read("[1]"), 0, ""},
		{"a cas reads", "cas-register", did("write", "1") + did("cas", "[1 2]"), 0, ""},
		{"some adds are not read", "set", did("add", "1") + read("[1]") + did("add", "2"), 0, "1 of 2"},

		{"concatenated logs", "register", staleByTime, 1, "time steps back by 5s in line 3"},
		{"concatenated logs of a correct store", "register", jsonLines("5 0 invoke get",
			`6 0 ok get "siblings":[{`+a+`}]`, "1 1 invoke put "+a, "2 1 ok put "+a), 0, "sorted by time"},
		{"equal times are concurrent", "register", jsonLines("1 1 invoke put "+a, "2 1 ok put "+a,
			"3 1 invoke get", `4 1 ok get "siblings":[{`+a+`}]`, "2 0 invoke get", "3 0 ok get"), 0, "sorted"},
		{"the lines are trusted on request", "register --order lines", staleByTime, 2, hollow},
		{"clocks that differ", "register", interleaved, 0, "warning: time steps back by 4s"},
		{"the times are trusted on request", "register --order time", interleaved, 1, "sorted"},
		{
			"a clock that was set", "register --order time", jsonLines("5 0 invoke get", "1 0 ok get"),
			254, "line 2: the time of process 0 steps back",
		},

		{"broadcast", "set", did("broadcast", "3") + read("[3]"), 0, ""},
		{"a lost broadcast", "broadcast", did("broadcast", "3") + read("[]"), 1, "lost-element"},
		{"a counter that lags", "counter", lagging + final(1, "3"), 1, "--model eventual-counter"},
		{"and converges", "eventual-counter", lagging + final(1, "3"), 0, "1 final read"},
		{"but not everywhere", "pn-counter", lagging + final(1, "0") + final(2, "3"), 1, "lost-count"},
		{"or without a final answer", "g-counter", lagging +
			edns("1 invoke read nil, :final? true"), 2, "needs a successful read"},
	} {
		code, out := checkText(t, c.text, strings.Fields(c.args)...)
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%s: exit code %d, want %d and %q in\n%s", c.name, code, c.code, c.want, out)
		}
	}
}
