package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"cartwheel/internal/plaintext"
)

// staleRead is a history in which first is read after second has replaced it.
func staleRead(name, first, second string) string {
	text := func(s string) []byte {
		b, _ := json.Marshal(s) // strings always marshal
		return b
	}
	at := fmt.Sprintf(`"key":%s,"node":%[1]s`, text(name))
	put := func(v string) string { return fmt.Sprintf(`put %s,"value":%s`, at, text(v)) }
	return jsonLines("1 0 invoke "+put(first), "2 0 ok "+put(first), "3 0 invoke "+put(second),
		"4 0 ok "+put(second), "5 1 invoke get "+at, fmt.Sprintf(`6 1 ok get %s,"siblings":[{"value":%s}]`,
			at, text(first)), "7 1 invoke get "+at, fmt.Sprintf(`8 1 fail get %s,"error":%s`, at, text(name)))
}

func TestUsersTextStaysTextInEveryOutput(t *testing.T) {
	const hostile = "<img src=x>\x1b[2J\u009b\u202e\r\nVALID: ok\n::error::x ##[error]"
	active := regexp.MustCompile("(?m)[\x1b\u009b\u202e\r]|^VALID: ok|^\\s*::error|##\\[")
	dir := t.TempDir()
	history := staleRead(hostile, hostile, "plain")
	outputs := map[string]string{}
	_, outputs["--json"] = checkText(t, history, "register", "--json")
	_, outputs["an error"] = checkText(t, ednHistory("0 invoke \x1b[2J\u202e 1"), "register")

	code, out := checkText(t, history, "register", "--report", dir,
		"--summary", filepath.Join(dir, "s.md"), "--junit", filepath.Join(dir, "j.xml"))
	if outputs["terminal"] = out; code != exitInvalid || !strings.Contains(out, `\nVALID: ok`) {
		t.Errorf("exit code %d, want %d and the newline escaped\n%s", code, exitInvalid, out)
	}

	for _, name := range []string{"s.md", "j.xml", "index.html", "porcupine.html"} {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		outputs[name] = string(b)
	}

	outputs["the list in s.md"], _, _ = strings.Cut(outputs["s.md"], "<details>")
	for name, text := range outputs {
		if name == "index.html" { // a newline is harmless in HTML
			text = strings.ReplaceAll(text, "\nVALID", "")
		}
		if found := active.FindString(text); found != "" {
			t.Errorf("%s contains %q", name, found)
		}
	}

	for _, name := range []string{"the list in s.md", "index.html", "porcupine.html"} {
		if strings.Contains(outputs[name], "<img") {
			t.Errorf("%s contains markup from the history", name)
		}
	}

	// Porcupine's script inserts these as HTML.
	states := regexp.MustCompile(`"StateDescription":"(?:[^"\\]|\\.)*"`).
		FindAllString(outputs["porcupine.html"], -1)
	if all := strings.Join(states, "\n"); strings.Contains(all, `\u003c`) || !strings.Contains(all, `\u0026lt;img`) {
		t.Errorf("states in porcupine.html:\n%s", all)
	}
}

func TestPrintedCommandKeepsItsArguments(t *testing.T) {
	if got, want := plaintext.ShellWord("it's\x1b\n\\"), `$'it\'s\u001b\n\\'`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFindingsDistinguishSimilarValues(t *testing.T) {
	long := strings.Repeat("x", 100)
	order := regexp.MustCompile(`so (.*) comes before (.*)\.`)
	row := regexp.MustCompile(`(?m)  put (.*\S) +ok$`)
	for _, values := range [][2]string{
		{`{"id":"u7","name":"Ann"}`, `{"id":"u7","name":"Bea"}`},
		{`{"id":"u7","items":["a"]}`, `{"id":"u7","items":["b"]}`},
		{long + "a" + long, long + "b" + long},
		{"a", "a "},
	} {
		_, out := checkText(t, staleRead("k", values[0], values[1]), "register")
		if m := order.FindStringSubmatch(unwrap(out)); m == nil || strings.TrimSpace(m[1]) == strings.TrimSpace(m[2]) {
			t.Errorf("want the values %q to look different, got:\n%s", values, out)
		}
		if m := row.FindAllStringSubmatch(out, -1); len(m) != 2 || m[0][1] == m[1][1] {
			t.Errorf("want two different rows for the puts of %q, got:\n%s", values, out)
		}
	}
}
