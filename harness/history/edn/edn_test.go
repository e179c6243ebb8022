package edn

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"cartwheel/harness"
)

func line(process int, kind, f, value string) string {
	return fmt.Sprintf("{:process %d, :type :%s, :f :%s, :value %s}\n", process, kind, f, value)
}

func TestFunctionsAndValues(t *testing.T) {
	one := func(value string) []harness.Sibling { return []harness.Sibling{{Value: value}} }
	for _, c := range []struct {
		name string
		o    Options
		in   string
		want harness.Op // the completion, without its kind, index, line and time
	}{
		{
			name: "read nothing", in: line(0, "invoke", "txn", "[[:r 5 nil]]") + line(0, "ok", "txn", "[[:r 5 nil]]"),
			want: harness.Op{F: "get", Key: "5"},
		},
		{
			name: "read a number", in: line(0, "invoke", "read", "nil") + line(0, "ok", "read", "3"),
			want: harness.Op{F: "get", Siblings: one("3")},
		},
		{
			name: "read a string", in: line(0, "invoke", "r", "nil") + line(0, "ok", "r", `"a b"`),
			want: harness.Op{F: "get", Siblings: one("a b")},
		},
		{
			name: "read a list", in: line(0, "invoke", "read", "nil") + line(0, "ok", "read", "[2 1]"),
			want: harness.Op{F: "get", Siblings: one(`{"items":["2","1"]}`)},
		},
		{
			name: "read a set", in: line(0, "invoke", "read", "nil") + line(0, "ok", "read", "#{2 1}"),
			want: harness.Op{F: "get", Siblings: one(`{"items":["1","2"]}`)},
		},
		{
			name: "write", in: line(0, "invoke", "write", "3") + line(0, "ok", "write", "3"),
			want: harness.Op{F: "put", Value: "3"},
		},
		{name: "write whose completion has no value", in: line(0, "invoke", "w", "3") +
			line(0, "ok", "w", "nil"), want: harness.Op{F: "put", Value: "3"}},
		{name: "compare and set", in: line(0, "invoke", "cas", "[1 2]") +
			line(0, "ok", "cas", "[1 2]"), want: harness.Op{F: "cas", Element: "1", Value: "2"}},
		{
			name: "add", in: line(0, "invoke", "add", "7") + line(0, "ok", "add", "7"),
			want: harness.Op{F: "add", Element: "7"},
		},
		{
			name: "append in a transaction", in: line(0, "invoke", "txn", "[[:append 5 7]]") +
				line(0, "ok", "txn", "[[:append 5 7]]"),
			want: harness.Op{F: "append", Key: "5", Element: "7"},
		},
		{
			name: "read in a transaction", in: line(0, "invoke", "txn", "[[:r 5 nil]]") +
				line(0, "ok", "txn", "[[:r 5 [1 2]]]"),
			want: harness.Op{F: "get", Key: "5", Siblings: one(`{"items":["1","2"]}`)},
		},
		{
			name: "independent keys", o: Options{Independent: true}, in: line(0, "invoke", "cas", "[4 [1 2]]") +
				line(0, "ok", "cas", "[4 [1 2]]"),
			want: harness.Op{F: "cas", Key: "4", Element: "1", Value: "2"},
		},
		{
			name: "independent transactions", in: line(0, "invoke", "txn", "[4 [[:append 1 2]]]") +
				line(0, "ok", "txn", "[4 [[:append 1 2]]]"),
			want: harness.Op{F: "append", Key: "4/1", Element: "2"},
		},
		{
			name: "independent read", o: Options{Independent: true}, in: line(0, "invoke", "read", "[4 nil]") +
				line(0, "ok", "read", "[4 1]"),
			want: harness.Op{F: "get", Key: "4", Siblings: one("1")},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			ops, _, err := readAll(strings.NewReader(c.in), c.o)
			if err != nil || len(ops) != 2 {
				t.Fatalf("got %v, %v; want 2 operations", ops, err)
			}
			got := ops[1]
			c.want.Kind, c.want.Index, c.want.Line, c.want.Time = harness.OK, 1, 2, got.Time
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("operations (-want +got):\n%s", diff)
			}
		})
	}
}

func TestErrorsNameTheirLine(t *testing.T) {
	good := line(0, "invoke", "read", "nil")
	for _, c := range []struct{ name, in, want string }{
		{"no EDN", good + "hello {\n" + good, "line 2"},
		{"type", "{:process 0, :type :done, :f :read}\n" + good, "line 1: type :done"},
		{"function", line(0, "invoke", "increment", "1") + good, "function :increment"},
		{"cas", line(0, "invoke", "cas", "3") + good, ":cas wants [old new]"},
		{"negative process", "{:process -7, :type :invoke, :f :read}\n" + good, "process -7"},
		{"two micro-operations", line(0, "invoke", "txn", "[[:r 1 nil] [:r 2 nil]]") + good, "one micro-operation"},
		{"no process", "{:type :invoke, :f :read}\n" + good, "process is missing"},
	} {
		_, _, err := readAll(strings.NewReader(c.in), Options{})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}

	if _, _, err := readAll(strings.NewReader(good), Options{Independent: true}); err == nil ||
		!strings.Contains(err.Error(), "[key value]") {
		t.Errorf("a value without a key: %v", err)
	}
}

func TestCommentsAndNemesisLinesAreSkipped(t *testing.T) {
	in := "[" + line(0, "invoke", "read", "nil") +
		"; a comment\n\n{:process :nemesis, :type :info, :f :start, :value nil}\n" +
		"#jepsen.history.Op{:process 0, :type :ok, :f :read, :value 1, :time 77, :error nil, :more {:x 1}}]\n{:process 0, :ty"
	ops, notes, err := readAll(strings.NewReader(in), Options{})
	if err != nil || len(ops) != 2 || ops[1].Time != 77 || ops[1].Error != "" {
		t.Fatalf("got %+v, %v; want 2 operations, the second at time 77 and without an error", ops, err)
	}
	if all := strings.Join(notes, "\n"); !strings.Contains(all, "cut short") ||
		!strings.Contains(all, "1 lines of the nemesis") {
		t.Errorf("notes: %q, want one on the truncated line and one on the nemesis", notes)
	}
}

func TestEDNIsRecognisedByItsContent(t *testing.T) {
	for text, want := range map[string]bool{
		"{:process 0": true, "  [{:type :ok": true, "#jepsen.history.Op{:x": true,
		"; comment": true, "{ :f": true,
		`{"index":0`: false, `[{"index"`: false, "": false, "hello": false,
	} {
		if got := Is([]byte(text)); got != want {
			t.Errorf("%q: EDN is %t, want %t", text, got, want)
		}
	}
}

func TestReadInvertsWrite(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		word := rapid.StringMatching(`[a-z"\\ ]{1,6}|[1-9][0-9]{0,3}`)
		functions := rapid.SampledFrom([][]string{
			{harness.Get, harness.Put, harness.CAS, harness.Add}, {harness.Append, harness.Get},
		}).Draw(t, "functions")
		var ops []harness.Op
		for p := range rapid.IntRange(1, 5).Draw(t, "operations") {
			inv := harness.Op{
				Index: len(ops), Process: p, Kind: harness.Invoke,
				Time: time.Duration(len(ops)), Key: "k",
			}

			switch inv.F = rapid.SampledFrom(functions).Draw(t, "f"); inv.F {
			case harness.Put:
				inv.Value = word.Draw(t, "value")
			case harness.CAS:
				inv.Element, inv.Value = word.Draw(t, "old"), word.Draw(t, "new")
			case harness.Add, harness.Append:
				inv.Element = word.Draw(t, "element")
			}

			done := inv
			done.Index, done.Time = inv.Index+1, inv.Time+1
			done.Kind = rapid.SampledFrom([]harness.Kind{harness.OK, harness.Fail, harness.Info}).Draw(t, "kind")
			if inv.F == harness.Get && done.Kind == harness.OK {
				shown := `{"items":["1","a b"]}`
				if rapid.Bool().Draw(t, "one") {
					shown = word.Draw(t, "seen")
				}
				done.Siblings = []harness.Sibling{{Value: shown}}
			}
			ops = append(ops, inv, done)
		}

		if rapid.Bool().Draw(t, "keys") {
			extra := harness.Op{
				Index: len(ops), Process: 9, Kind: harness.Invoke, F: harness.Get,
				Key: "other", Time: time.Duration(len(ops)),
			}
			ops = append(ops, extra)
		}

		keys := slices.ContainsFunc(ops, func(op harness.Op) bool { return op.Key == "other" })
		var b bytes.Buffer
		if err := Write(&b, ops); err != nil {
			t.Fatal(err)
		}

		lists := slices.ContainsFunc(ops, func(op harness.Op) bool { return op.F == harness.Append })
		got, notes, err := readAll(&b, Options{Independent: keys && !lists})
		if err != nil || len(notes) > 0 {
			t.Fatalf("got notes %v and error %v, want neither, for\n%s", notes, err, b.String())
		}

		for i := range ops {
			ops[i].Line = i + 1
			if !keys && !lists {
				ops[i].Key = ""
			}
		}
		if diff := cmp.Diff(ops, got); diff != "" {
			t.Fatalf("operations read back (-want +got):\n%s", diff)
		}
	})
}

// Knossos ignores a read of nil, so it would miss a stale read that finds a register empty.
func TestMissingValuesAreWrittenAsJepsenExpects(t *testing.T) {
	get := harness.Op{Process: 1, Kind: harness.OK, F: harness.Get, Key: "k", Time: 7}
	seven := get
	seven.Siblings = []harness.Sibling{{Value: "7"}}
	for _, c := range []struct {
		name string
		ops  []harness.Op
		want string
	}{
		{
			"register", []harness.Op{get}, `{:process 2, :type :invoke, :f :write, :value :absent, :time 7, :index 0}
{:process 2, :type :ok, :f :write, :value :absent, :time 7, :index 1}
{:process 1, :type :ok, :f :read, :value :absent, :time 7, :index 2}
`,
		},
		{
			"two registers",
			[]harness.Op{get, {Kind: harness.Invoke, F: harness.Get, Key: "l"}},
			`{:process 1, :type :ok, :f :read, :value ["k" nil], :time 7, :index 0, :absent true}
{:process 0, :type :invoke, :f :read, :value ["l" nil], :time 0, :index 1}
`,
		},
		{
			"register that has a value",
			[]harness.Op{seven},
			"{:process 1, :type :ok, :f :read, :value 7, :time 7, :index 0}\n",
		},
		{
			"cas",
			[]harness.Op{{Kind: harness.Invoke, F: harness.CAS, Value: "1"}},
			`{:process 1, :type :invoke, :f :write, :value :absent, :time 0, :index 0}
{:process 1, :type :ok, :f :write, :value :absent, :time 0, :index 1}
{:process 0, :type :invoke, :f :cas, :value [:absent 1], :time 0, :index 2}
`,
		},
		{
			"set",
			[]harness.Op{{Kind: harness.Invoke, F: harness.Add, Element: "1", Key: "k"}, get},
			`{:process 0, :type :invoke, :f :add, :value 1, :time 0, :index 0}
{:process 1, :type :ok, :f :read, :value [], :time 7, :index 1}
`,
		},
		{
			"counter",
			[]harness.Op{get, seven, {Kind: harness.Invoke, F: harness.Add, Element: "1", Key: "k"}},
			`{:process 1, :type :ok, :f :read, :value 0, :time 7, :index 0}
{:process 1, :type :ok, :f :read, :value 7, :time 7, :index 1}
{:process 0, :type :invoke, :f :add, :value 1, :time 0, :index 2}
`,
		},
	} {
		var b bytes.Buffer
		if err := Write(&b, c.ops); err != nil || b.String() != c.want {
			t.Errorf("%s: %v, got\n%swant\n%s", c.name, err, b.String(), c.want)
		}
	}
}

// Elle reads lists in transactions: elle.list-append.
func TestListsAreWrittenAsElleReadsThem(t *testing.T) {
	var b bytes.Buffer
	append1 := harness.Op{Kind: harness.Invoke, F: harness.Append, Key: "5", Element: "1"}
	get := harness.Op{Process: 1, Kind: harness.OK, F: harness.Get, Key: "6"}
	get.Siblings = []harness.Sibling{{Value: `{"items":["1","2"]}`}}
	if err := Write(&b, []harness.Op{append1, get}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{":f :txn, :value [[:append 5 1]]", ":f :txn, :value [[:r 6 [1 2]]]"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %q in\n%s", want, b.String())
		}
	}
}

func TestWriteRefusesDeletesAndSiblings(t *testing.T) {
	for _, op := range []harness.Op{
		{F: harness.Delete, Kind: harness.Invoke},
		{F: harness.Get, Kind: harness.OK, Siblings: []harness.Sibling{{Value: "a"}, {Value: "b"}}},
	} {
		if err := Write(&bytes.Buffer{}, []harness.Op{op}); err == nil {
			t.Errorf("%+v was written, want an error", op)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(line(0, "invoke", "cas", "[1 2]")))
	f.Add([]byte("[#jepsen.history.Op{:process 0}]"))
	f.Fuzz(func(_ *testing.T, b []byte) {
		_, _, _ = readAll(bytes.NewReader(b), Options{})
		_, _, _ = readAll(bytes.NewReader(b), Options{Independent: true})
	})
}
