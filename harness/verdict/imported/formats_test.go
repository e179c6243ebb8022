package imported

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"cartwheel/harness"
	"cartwheel/internal/testmark"
)

// Each history has a convention of another tool, and is saved in every supported encoding.
func TestFormatsAndEncodingsDoNotChangeTheVerdict(t *testing.T) {
	testmark.Slow(t)
	one := formatEDN("0 invoke write 1", "0 ok write 1")
	read1 := formatEDN("1 invoke read nil", "1 ok read 1")
	stale := one + formatEDN("0 invoke write 2", "0 ok write 2") + read1
	const tie = `{"index":0,"time":5,"process":0,"kind":"invoke","f":"write","value":"a"}
{"index":1,"time":5,"process":0,"kind":"ok","f":"write","value":"a"}
{"index":2,"time":5,"process":0,"kind":"invoke","f":"write","value":"b"}
{"index":3,"time":9,"process":0,"kind":"ok","f":"write","value":"b"}
{"index":4,"time":9,"process":0,"kind":"invoke","f":"read"}
{"index":5,"time":9,"process":0,"kind":"ok","f":"read","siblings":[{"value":"a"}]}
`

	const printed = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n"
	jepsenJSON := `[{"process":0,"type":"invoke","f":"write","value":1},{"process":0,"type":"ok","f":"write","value":1},
{"process":"nemesis","type":"info","f":"start","value":null},
{"process":1,"type":"invoke","f":"read","value":null},{"process":1,"type":"ok","f":"read","value":2}]`
	for _, c := range []struct {
		name, model, text string
		args              string
		verdict           harness.Verdict
		want              string
	}{
		{
			name: "a cas that fails without a reason", model: "cas-register", verdict: valid,
			text: one + formatEDN("1 invoke cas [1 2]", "1 fail cas [1 2]") + read1,
		},
		{
			name: "a cas that says why", model: "cas-register", verdict: invalid,
			text: one + "{:process 1 :type :invoke :f :cas :value [1 2]}\n" +
				"{:process 1 :type :fail :f :cas :value [1 2] :error :other-value}",
		},
		{
			name: "a read that does not say what it saw", verdict: valid, want: "says nothing",
			text: one + formatEDN("1 invoke read nil", "1 ok read nil") + read1,
		},
		{name: "equal times", text: tie, verdict: invalid, want: "not-linearizable"},
		{
			name: "several lines an operation", verdict: invalid,
			text: "[" + strings.ReplaceAll(stale, ", ", ",\n  ") + "]",
		},
		{
			name: "several operations a line", verdict: invalid,
			text: "(" + strings.ReplaceAll(stale, "\n", " ") + ")",
		},
		{
			name: "Jepsen's history.txt", verdict: invalid,
			text: "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n:nemesis\t:info\t:start\tnil\n" +
				"1\t:invoke\t:read\tnil\n1\t:ok\t:read\t2\n",
		},
		{name: "Jepsen's fields in JSON", text: jepsenJSON, verdict: invalid, want: "2"},
		{
			name: "an array of JSON", verdict: invalid,
			text: "[\n" + strings.ReplaceAll(strings.TrimSpace(tie), "\n", ",\n") + "\n]",
		},
		{name: "JSON on several lines", text: strings.ReplaceAll(tie, `,"`, ",\n  \""), verdict: invalid},
		{
			name: "independent keys without the flag", verdict: valid, want: "checked independently",
			text: formatEDN("0 invoke write [7 1]", "0 ok write [7 1]", "0 invoke write [8 2]",
				"0 ok write [8 2]", "1 invoke read [7 nil]", "1 ok read [7 1]"),
		},
		{
			name: "vectors are values", verdict: valid,
			text: formatEDN("0 invoke write [1 2]", "0 ok write [1 2]", "1 invoke read nil", "1 ok read [1 2]"),
		},
		{
			name: "sets have no order", verdict: valid,
			text: formatEDN("0 invoke write #{1 2}", "0 ok write #{1 2}", "1 invoke read nil", "1 ok read #{2 1}"),
		},
		{
			name: "a register that began with 0", verdict: invalid, want: "say --initial 0",
			text: formatEDN("1 invoke read nil", "1 ok read 0"),
		},
		{
			name: "the same with --initial", verdict: valid, args: "--initial 0",
			text: formatEDN("1 invoke read nil", "1 ok read 0") + one + read1,
		},
		{
			name: "the initial value is read after a write", verdict: invalid, args: "--initial 0",
			text: one + formatEDN("1 invoke read nil", "1 ok read 0"),
		},
		{
			name: "the file's own indices", verdict: invalid, want: "operations 349 402",
			text: "{:index 349 :process 1 :type :invoke :f :read}{:index 402 :process 1 :type :ok :f :read :value 7}",
		},
		{
			name: "a function that the model lacks", model: "set", verdict: refused,
			want: `line 3: the model set has no "delete"`,
			text: `{"index":0,"time":1,"process":0,"kind":"invoke","f":"add","element":"1"}
{"index":1,"time":2,"process":0,"kind":"ok","f":"add","element":"1"}
{"index":2,"time":3,"process":0,"kind":"invoke","f":"remove"}`,
		},
		{
			name: "what Clojure prints beside the fields", verdict: invalid,
			text: strings.Replace(stale, "}", ", :exception #object[java.lang.Error 0x1f \"}\"]}", 1),
		},
		{
			name: "an empty string is a value", verdict: invalid, want: `say --initial '""'`,
			text: formatEDN("1 invoke read nil", `1 ok read ""`),
		},
		{
			name: "a write that got its value at the end", verdict: valid,
			text: formatEDN("0 invoke write nil", "0 ok write 5", "1 invoke read nil", "1 ok read 5"),
		},
		{
			name: "an outcome in place of a value", verdict: valid,
			text: formatEDN("0 invoke write 1", "0 info write :timed-out", "1 invoke read nil", "1 ok read 1"),
		},
		{
			name: "a process that goes on after a timeout", verdict: invalid, want: "new number",
			text: formatEDN("0 invoke write 1", "0 info write 1", "0 invoke write 2", "0 ok write 2",
				"0 invoke read nil", "0 ok read 1", "0 invoke read nil", "0 ok read 2"),
		},
		{name: "an :info of no operation", verdict: valid, text: one + formatEDN("3 info crash nil") + read1},
		{
			name: "processes with names", verdict: invalid, want: "numbers from 2 on",
			text: one + formatEDN(":a invoke write 2", ":a ok write 2") + read1,
		},
		{
			name: "processes that are not clients", verdict: valid, want: "without an operation",
			text: one + formatEDN("nil info start #{:n1}", ":admin info kill {[]}") + read1,
		},
		{
			name: "tagged pairs", verdict: valid, want: "checked independently",
			text: formatEDN("0 invoke write #pair [7 1]", "0 ok write #pair [7 1]", "1 invoke read #pair [8 nil]",
				"1 ok read #pair [8 nil]", "1 invoke read #pair [7 nil]", "1 ok read #pair [7 1]"),
		},
		{
			name: "pairs are keys only if all values are", verdict: invalid, model: "set",
			want: "lost-element", // as in Jepsen's set-full
			text: formatEDN("0 invoke add [0 1]", "0 ok add [0 1]", "0 invoke read [0 nil]", "0 ok read [0 1 2]"),
		},
		{
			name: "Jepsen's log", verdict: invalid, want: "checked as register",
			text: "2023-01-01 12:00:00,123{GMT}\tINFO\t[main] jepsen.core: Test version 1\n" +
				"2023-01-01 12:00:00,124{GMT}\tINFO\t[worker 0] jepsen.util: 0\t:invoke\t:write\t1\n" +
				"2023-01-01 12:00:00,125{GMT}\tINFO\t[worker 0] jepsen.util: 0\t:ok\t:write\t1\n" +
				"2023-01-01 12:00:00,126{GMT}\tINFO\t[worker 1] jepsen.util: 1\t:invoke\t:read\tnil\n" +
				"2023-01-01 12:00:00,127{GMT}\tINFO\t[worker 1] jepsen.util: 1\t:ok\t:read\t2\n",
		},
		{
			name: "a log with spaces for tabs", verdict: invalid, model: "cas-register",
			text: "INFO  jepsen.util - 0   :invoke :write  1\nINFO  jepsen.util - 0   :ok     :write  1\n" +
				"INFO  jepsen.util - 1   :invoke :cas    [1 2]\n" +
				"INFO  jepsen.util - 1   :info   :cas    :timed-out\n" +
				"INFO  jepsen.util - 2   :invoke :read   nil\nINFO  jepsen.util - 2   :ok     :read   3\n",
		},
		{
			name: "Elle's transactions in JSON", verdict: invalid, model: "list-append",
			text: `{"type":"invoke","process":0,"value":[["append","x",2]]}
{"type":"ok","process":0,"value":[["append","x",2]]}
{"type":"invoke","process":0,"value":[["r","x",null]]}
{"type":"ok","process":0,"value":[["r","x",[]]]}`,
		},
		{
			name: "a counter that is only read", verdict: unknown, model: "counter",
			text: formatEDN("0 invoke read nil", "0 ok read 0"),
		},
		{
			name: "text that is appended", verdict: valid,
			text: formatEDN("0 invoke get nil", `0 ok get ""`, `0 invoke put "a"`, `0 ok put "a"`,
				`0 invoke append "b"`, `1 invoke append "c"`, `0 ok append "b"`, "2 invoke get nil", `2 ok get "acb"`),
		},
		{
			name: "text that is appended twice", verdict: invalid, want: "append b",
			text: formatEDN(`0 invoke append "b"`, `0 ok append "b"`, "2 invoke get nil", `2 ok get "bb"`),
		},
		{
			name: "lists taken for registers", verdict: unknown, want: "model list-append",
			text: formatEDN("0 invoke append 1", "0 ok append 1", "2 invoke read nil", "2 ok read [1]"),
		},
		{
			name: "a nemesis without a process in JSON", verdict: valid,
			text: `{"process":null,"type":"info","f":"start"}
{"process":1,"type":"invoke","f":"write","value":1}
{"process":1,"type":"ok","f":"write","value":1}
{"process":1,"type":"invoke","f":"read"}
{"process":1,"type":"ok","f":"read","value":1}`,
		},
		{
			name: "a set that shows a number", verdict: unknown, model: "set",
			want: "op 3 shows 1, which is not a list",
			text: formatEDN("0 invoke add 1", "0 ok add 1", "0 invoke read nil", "0 ok read 1"),
		},
		{
			name: "a string that looks like a number", verdict: invalid, want: `read the string "1", and 1 was`,
			text: one + formatEDN("1 invoke read nil", `1 ok read "1"`), // as in Knossos
		},
		{
			name: "the same in JSON", verdict: valid,
			text: `{"process":0,"type":"invoke","f":"write","value":1.0}
{"process":0.0,"type":"ok","f":"write","value":1}
{"process":1,"type":"invoke","f":"read","value":null}
{"process":1,"type":"ok","f":"read","value":"1"}`,
		},
		{
			name: "one number written in two ways", verdict: valid,
			text: formatEDN("0 invoke write 16", "0 ok write 16N", "1 invoke read nil", "1 ok read 0x10"),
		},
		{
			name: "a set is no list", verdict: invalid,
			text: formatEDN("0 invoke write #{1 2}", "0 ok write #{1 2}", "1 invoke read nil", "1 ok read [1 2]"),
		},
		{
			name: "a set of strings, and numbers that were added", verdict: invalid, model: "set",
			want: "Add 1 (op 0) was acknowledged",
			text: formatEDN("0 invoke add 1", "0 ok add 1", "1 invoke read nil", `1 ok read #{"1"}`),
		},
		{
			name: "a field that is there twice", verdict: refused, want: ":process is set twice",
			text: "{:process 0, :type :invoke, :f :read, :process 1}",
		},
		{
			name: "Jepsen's JSON that was cut short", verdict: unknown, want: "line 3 is cut short",
			text: `{"process":0,"type":"invoke","f":"write","value":1}
{"process":0,"type":"ok","f":"write","value":1}
{"process":0,"type":"inv`,
		},
		{
			name: "an array that was cut short", verdict: unknown, want: "line 3 is cut short",
			text: `[{"index":0,"time":5,"process":0,"kind":"invoke","f":"write","value":"a"},
{"index":1,"time":5,"process":0,"kind":"ok","f":"write","value":"a"},
{"index":2,"time":5,`,
		},
		{
			name: "what Jepsen prints to a terminal", verdict: invalid,
			text: "INFO [2020-01-01 00:00:00,001] jepsen worker 0 - jepsen.util 0\t:invoke\t:write\t1\n" +
				"INFO [2020-01-01 00:00:00,002] jepsen worker 0 - jepsen.util 0\t:ok\t:write\t1\n" +
				"INFO [2020-01-01 00:00:00,003] jepsen worker 1 - jepsen.util 1\t:invoke\t:read\tnil\n" +
				"INFO [2020-01-01 00:00:00,004] jepsen worker 1 - jepsen.util 1\t:ok\t:read\t3\n",
		},
		{
			name: "a table", verdict: refused, want: "a table has to be converted first",
			text: "process,type,f,value\n0,invoke,write,1\n",
		},
		{
			name: "a set that nobody reads", verdict: unknown, model: "set", want: "it needs reads",
			text: formatEDN("0 invoke add 1", "0 ok add 1"),
		},
		{name: "a zip archive", text: "PK\x03\x04\x14\x00\n" + printed, verdict: refused, want: "not text"},
		{name: "zstd", text: "\x28\xb5\x2f\xfd\n" + printed, verdict: refused, want: "not text"},
		{
			name: "a comment before a lone carriage return", verdict: invalid,
			text: one + "; a comment\r" + formatEDN("2 invoke read nil", "2 ok read 7"),
		},
		{
			name: "a log with mixed line ends", verdict: invalid,
			text: printed + "1\t:invoke\t:read\tnil\r1\t:ok\t:read\t3\r\n",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.model == "" {
				c.model = "register"
			}
			for _, saved := range saveInEncodings(t, c.text) {
				got, out := checkFile(t, saved, c.model+" "+c.args)
				if got != c.verdict || !strings.Contains(out, c.want) {
					t.Errorf("%s: got %s, want %s and %q in\n%s", filepath.Base(saved), got, c.verdict, c.want, out)
				}
			}
		})
	}
}

// saveInEncodings writes a text in several encodings, and returns the paths of the files.
func saveInEncodings(t *testing.T, text string) (names []string) {
	t.Helper()
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write([]byte(text)) // writing to a buffer cannot fail
	_ = z.Close()
	wide := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(text)) {
		wide = append(wide, byte(u), byte(u>>8))
	}

	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "latest"), 0o700); err != nil {
		t.Fatal(err)
	}

	files := map[string]string{"plain": text, "packed.gz": packed.String()}
	if !strings.HasPrefix(text, "PK") {
		files["windows"] = "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n")
		files["utf-16"] = string(wide)
		files["mac"] = strings.ReplaceAll(text, "\n", "\r")
		files["latest/history.edn"] = text
	}

	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if name == "latest/history.edn" {
			name = "latest"
		}
		names = append(names, filepath.Join(dir, name))
	}
	return names
}

func TestOnlyRegistersHaveAnInitialValue(t *testing.T) {
	text := formatEDN("0 invoke add 1", "0 ok add 1", "0 invoke read nil", "0 ok read #{2}")
	if got, out := checkText(t, text, "set"); got != invalid || strings.Contains(out, "--initial") {
		t.Errorf("got %s, want invalid without a hint at --initial:\n%s", got, out)
	}
	expectOutcome(t, text, "set --initial 2", refused, "--initial is for registers")
}
