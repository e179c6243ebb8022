package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness/verdict/imported/importedtest"
)

func TestCheckModelPrintsVerdictsAndErrors(t *testing.T) {
	dir := t.TempDir()
	put := func(name, text string) string {
		t.Helper()
		name = filepath.Join(dir, name)
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	const write = `{"index":0,"time":1,"process":0,"kind":"invoke","f":"put","key":"x","value":"1"}
{"index":1,"time":2,"process":0,"kind":"ok","f":"put","key":"x","value":"1"}
{"index":2,"time":3,"process":1,"kind":"invoke","f":"get","key":"x"}
`
	const read = write +
		`{"index":3,"time":4,"process":1,"kind":"ok","f":"get","key":"x","siblings":[{"value":"1"}]}` + "\n"
	good := put("good", read)
	stale := put("stale", write+`{"index":3,"time":4,"process":1,"kind":"ok","f":"get","key":"x"}`+
		"\n")
	cas := put("cas",
		"{:process 0, :type :invoke, :f :cas, :value [1 2]}\n{:process 0, :type :ok, :f :cas, :value [1 2]}\n")
	count := put("count",
		"{:process 0, :type :invoke, :f :add, :value 3}\n{:process 0, :type :ok, :f :add, :value 3}\n"+
			"{:process 1, :type :invoke, :f :read, :value nil}\n{:process 1, :type :ok, :f :read, :value 2}\n")
	twice := put("twice", write+write)
	huge := put("huge", write)
	// The rest of the file is one sparse line of a gigabyte.
	if err := os.Truncate(huge, 1<<30); err != nil {
		t.Fatal(err)
	}
	tooLarge := put("too-large", "{:process 0")
	if err := os.Truncate(tooLarge, 4<<30+1); err != nil {
		t.Fatal(err)
	}
	page := filepath.Join(dir, "new", "page")
	for _, c := range []struct {
		name string
		args []string
		code int
		want string
	}{
		{"valid", []string{"--model", "register", good}, exitValid, "VALID"},
		{"stale read", []string{"--model", "register", stale}, exitInvalid, "not-linearizable"},
		{
			"one version behind",
			[]string{"--verbose", "--model", "2-atomic-register", stale},
			exitValid,
			"1 get of 1 register, up to 0.000 s behind",
		},
		{
			"the worst of several",
			[]string{"--model", "register", good, stale},
			exitInvalid,
			"== " + stale,
		},
		{
			"EDN by its content",
			[]string{"--model", "cas-register", cas},
			exitInvalid,
			"cas 1 to 2",
		},
		{
			"a counter that lacks something",
			[]string{"--model", "counter", count},
			exitInvalid,
			"adds up to 3",
		},
		{"a byte order mark and CRLF", []string{
			"--model", "register",
			put("dos", "\uFEFF"+strings.ReplaceAll(read, "\n", "\r\n")),
		}, exitValid, "VALID"},
		{"EDN with a byte order mark and CRLF", []string{
			"--model", "cas-register",
			put("dos.edn", "\uFEFF{:process 0, :type :invoke, :f :cas, :value [1 2]}\r\n{:process 0, :type :ok, :f :cas, :value [1 2]}\r\n"),
		}, exitInvalid, "cas 1 to 2"},
		{
			"malformed",
			[]string{"--model", "register", twice},
			exitUnknown,
			"line 4: index 0 does not follow 2",
		},
		{
			"cut short",
			[]string{"--model", "register", put("cut", read+`{"index":4,"time":5,"proc`)},
			exitValid,
			"line 5 is cut short and was left out",
		},
		{
			"times that run backwards",
			[]string{"--model", "register", put("back", strings.Replace(read, `"time":2`, `"time":0`, 1))},
			exitValid,
			"VALID",
		},
		{
			"a line of a gigabyte",
			[]string{"--model", "register", huge},
			exitUsage,
			"line 4: longer than 64 MiB",
		},
		{
			"packed",
			[]string{"--model", "register", put("h.jsonl.gz", "\x1f\x8b\x08\x00\x00")},
			exitUsage, "unpack gzip",
		},
		{
			"a report",
			[]string{"--model", "register", "--report", page, stale},
			exitInvalid,
			"report: " + filepath.Join(page, "index.html"),
		},
		{
			"a report of two files",
			[]string{"--model", "register", "--report", page, stale, good},
			exitUsage,
			"--report takes one history",
		},
		{"the counterexample of that report", []string{"--model", "register", filepath.Join(page,
			"core-1.jsonl")}, exitInvalid, "not-linearizable"},
		{
			"unknown model",
			[]string{"--model", "queue", good},
			exitUsage,
			"there are register, cas-register, 2-atomic-register, set",
		},
		{
			"no such file",
			[]string{"--model", "register", filepath.Join(dir, "none")},
			exitUsage,
			"no such file",
		},
		{"too large", []string{"--model", "set", tooLarge}, exitUsage, "larger than 4 GiB"},
		{"a folder", []string{"--model", "register", dir}, exitUsage, "history.jsonl"},
		{
			"an empty file",
			[]string{"--model", "register", put("empty", "")},
			exitUsage,
			"no operations",
		},
		{
			"garbage",
			[]string{"--model", "register", put("garbage", "hello\n")},
			exitUsage,
			"line 1",
		},
		{
			"--independent with JSON lines",
			[]string{"--model", "register", "--independent", good},
			exitUsage,
			"JSON lines have a \"key\" field",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out, stderr bytes.Buffer
			code := run(t.Context(), append([]string{"check"}, c.args...), func(string) (string, bool) {
				return "", false
			}, &out, &stderr)
			if all := out.String() + stderr.String(); code != c.code || !strings.Contains(all, c.want) {
				t.Errorf("exit code %d, want %d and %q in\n%s", code, c.code, c.want, all)
			}
		})
	}

	var out, stderr bytes.Buffer
	run(t.Context(), []string{"check", "--model", "register", "--json", stale},
		func(string) (string, bool) { return "", false }, &out, &stderr)
	var printed struct {
		Verdict  string
		Findings []struct{ Anomalies []struct{ Kind string } }
	}
	if err := json.Unmarshal(out.Bytes(), &printed); err != nil || printed.Verdict != "invalid" ||
		len(printed.Findings) != 1 || len(printed.Findings[0].Anomalies) != 1 {
		t.Errorf("got %s, %v; want an invalid verdict with one anomaly", out.String(), err)
	}
}

func TestHistoryIsExportedForJepsen(t *testing.T) {
	name := filepath.Join(t.TempDir(), "h.jsonl")
	text := `{"index":0,"time":1,"process":0,"kind":"invoke","f":"put","key":"x","value":"1"}` +
		"\n" +
		`{"index":1,"time":2,"process":0,"kind":"info","f":"put","key":"x","value":"1","error":"timeout"}` + "\n"
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	var out, stderr bytes.Buffer
	code := run(t.Context(), []string{"export", "--edn", name}, func(string) (string, bool) {
		return "", false
	}, &out, &stderr)
	want := "{:process 0, :type :invoke, :f :write, :value 1, :time 1, :index 0}\n{:process 0, :type :info, :f :write, :value 1, :time 2, :index 1, :error \"timeout\"}\n"
	if code != exitValid || out.String() != want {
		t.Errorf("exit code %d, want %d and %q\n%s%s", code, exitValid, want, out.String(), stderr.String())
	}

	for key, want := range map[string]int{"x": exitValid, "y": exitUsage} {
		if code := run(t.Context(), []string{"export", "--edn", "--key", key, name},
			func(string) (string, bool) { return "", false }, &out, &stderr); code != want {
			t.Errorf("key %s: exit code %d, want %d", key, code, want)
		}
	}

	if code := run(t.Context(), []string{"export", name}, func(string) (string, bool) {
		return "", false
	}, &out, &stderr); code != exitUsage {
		t.Errorf("without a format: exit code %d", code)
	}
}

func TestCycleIsDrawnWithItsKeysAsText(t *testing.T) {
	const writeSkew = `{:type :ok :value [[:r :x nil] [:append "<y>" 1]]}
{:type :ok :value [[:r "<y>" []] [:append :x 1]]}`
	dir := t.TempDir()
	file := filepath.Join(dir, "history.edn")
	if err := os.WriteFile(file, []byte(writeSkew), 0o644); err != nil {
		t.Fatal(err)
	}

	cartwheel(nil, "check", "--model", "list-append", "--report", dir, file)
	page, err := os.ReadFile(filepath.Join(dir, "index.html"))
	if err != nil {
		t.Fatal(err)
	}
	if text := string(page); strings.Count(text, `<g class="dependency rw">`) != 2 ||
		!strings.Contains(text, ">append &lt;y&gt; 1</text>") || strings.Contains(text, "<y>") {
		t.Error("the page lacks the two edges, or has a key as markup")
	}
}

func TestOtherFilesAreCheckedIfOneCannotBeRead(t *testing.T) {
	dir := t.TempDir()
	good := filepath.Join(dir, "good")
	if err := os.WriteFile(good,
		[]byte(ednHistory("0 invoke write 1", "0 ok write 1", "0 invoke read nil", "0 ok read 1")), 0o600); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	code := run(t.Context(), []string{"check", "--model", "register", filepath.Join(dir, "none"), good},
		func(string) (string, bool) { return "", false }, &out, &out)
	if all := out.String(); code != exitUsage || !strings.Contains(all, "VALID") ||
		!strings.Contains(all, "no such file") {
		t.Errorf("exit code %d, want %d, a verdict and the missing file\n%s", code, exitUsage, all)
	}
}

func TestCheckAsksForModelOfJepsenHistory(t *testing.T) {
	for _, c := range []struct{ file, text, arg, want string }{
		{"history.edn", ednHistory("0 invoke write 1"), "history.edn", "needs --model"},
		{"history.edn", ednHistory("0 invoke write 1"), ".", "needs --model"},
		{"history.json", `{"type":"invoke","f":"read","process":0}`, "history.json", "needs --model"},
		{"history.jsonl", `{"index":0}`, ".", `field "time" is missing`},
		{"history.jsonl", "damaged", ".", "invalid character"},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, c.file), []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}

		code, out, stderr := cartwheel(nil, "check", filepath.Join(dir, c.arg))
		if code != exitUsage || !strings.Contains(stderr, c.want) {
			t.Errorf("%+v: got exit code %d, want %d and that text\n%s%s", c, code, exitUsage, out, stderr)
		}
	}
}

var ednHistory, jsonLines = importedtest.EDN, importedtest.JSONLines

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
