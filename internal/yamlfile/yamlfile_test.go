package yamlfile

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"
)

type sample struct {
	Text    string              `yaml:"text"`
	Number  int                 `yaml:"number"`
	Flag    *bool               `yaml:"flag"`
	List    []string            `yaml:"list"`
	Map     map[string]string   `yaml:"map"`
	Lists   map[string][]string `yaml:"lists"`
	Nested  []sample            `yaml:"nested"`
	Command fields              `yaml:"command"`
}

type fields []string

func (f *fields) UnmarshalText(text []byte) error {
	*f = strings.Fields(string(text))
	return nil
}

func load(text string) (s sample, err error) {
	root, err := Parse([]byte(text))
	if err != nil {
		return s, err
	}
	return s, root.Decode(&s)
}

func TestValuesAreRead(t *testing.T) {
	for text, want := range map[string]sample{
		"":                                {},
		"# nothing\n---\n":                {},
		"---\n---\ntext: a\n...\n---\n":   {Text: "a"},
		"# a\n%YAML 1.2\n---\ntext: a":    {Text: "a"},
		"text: a\tb":                      {Text: "a\tb"},
		"text: !!str 1.10":                {Text: "1.10"},
		"text: 2001-02-03":                {Text: "2001-02-03"},
		"text: null\nlist: ~\nnumber:":    {},
		"text: |\n  a-,\n  [b-]\n":        {Text: "a-,\n[b-]\n"},
		"number: 010":                     {Number: 10},
		"number: 0x1f":                    {Number: 31},
		"number: 8_080":                   {Number: 8080},
		"number: '3.0'":                   {Number: 3},
		"flag: Yes":                       {Flag: new(true)},
		"x-a: &a b\ntext: *a":             {Text: "b"},
		"flag: True":                      {Flag: new(true)},
		"command: true":                   {Command: fields{"true"}},
		"command: [a b, 007]":             {Command: fields{"a b", "007"}},
		"list: [-, :70, a?b, null, ~, -]": {List: []string{"-", ":70", "a?b", "null", "~", "-"}},
		"list: [\na,\nb\n]":               {List: []string{"a", "b"}},
		"map: {1.10: a, 1.1: b, no: }":    {Map: map[string]string{"1.10": "a", "1.1": "b", "no": ""}},
		"{\n\t\"text\": \"\\ud83d\\ude00\\\\ud83d\\\\ude00\"\n}": {Text: `😀\ud83d\ude00`},
		"nested: [&a {text: a, number: 1}, {text: b, <<: [*a, {number: 2}]}]": {
			Nested: []sample{{Text: "a", Number: 1}, {Text: "b", Number: 1}},
		},
	} {
		if got, err := load(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, %v; want %+v", text, got, err, want)
		}
	}
}

func TestMistakesAreRefusedWithTheirLine(t *testing.T) {
	for text, want := range map[string]string{
		"text: a\n---\nnumber: 1":      "line 2: a second document",
		"text: a\n...\nnumber: 1":      "line 3: ",
		"text: a\n\n'text': b":         `line 3: "text" is already defined in line 1`,
		"map:\n  a: 1\n  a: 2":         `line 3: "a" is already defined in line 2`,
		"text: a\ntxet: b":             `line 2: unknown field "txet"`,
		`"\e[2J": a`:                   `line 1: unknown field "\x1b[2J"`,
		"\nnumber: 1.5":                `line 2: number: want a whole number, not "1.5"`,
		"number: 99999999999999999999": "want a whole number",
		"flag: maybe":                  "line 1: flag: want true or false",
		"list: a":                      "line 1: list: want a list",
		"list:\n- echo a: b":           "line 2: list: want text, not names with values",
		"map: [A=b]":                   "line 1: map: want names with values",
		"just text":                    "line 1: the file: want names with values",
		"list: [{{.Node}}]":            "put a value that has {{ }} in quotes",
		"text: {{.Node}}:80":           "put a value that has {{ }} in quotes",
		"text: !include a":             "line 1: unknown tag",
		"text: ! test -f a":            "line 1: unknown tag",
		"text: *a":                     "line 1: unknown anchor",
		"```yaml\ntext: a":             "remove the ```",
		"text:\u00a0a\nnumber: 1":      "line 1 has a no-break",
		"<<: a":                        "line 1: << merges",
		"list: &a [*a]":                "line 1: exceeded max depth of 32",
		"map:\n\ta: b":                 "indent with spaces, not tabs",
		"\ntext: 'a\n\nnumber: 1":      "begins in line 2",
		"\ntext: caf\xe9":              "line 2: incomplete UTF-8 octet sequence: save the file as UTF-8",
		"t\x00e\x00":                   "line 1: control characters are not allowed (value: 0): save the file as UTF-8",
		"\ntext: \x1b":                 "line 2: control characters are not allowed (value: 27)",
	} {
		if _, err := load(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestPathsFindLines(t *testing.T) {
	root, err := Parse([]byte("a: 1\nb:\n  - x\n  - c: y\nd:\n  e.f: z\n"))
	if err != nil {
		t.Fatal(err)
	}

	for path, want := range map[string]int{
		"a": 1, "b": 2, "b[0]": 3, "b[1].c": 4, "d.e.f": 6, "b[2]": 0, "a.b": 0, "x.y": 0, "a[0]": 0,
	} {
		got := 0
		if n := root.Find(path); n != nil {
			got = n.Line
		}
		if got != want {
			t.Errorf("%s is in line %d, want %d", path, got, want)
		}
	}
}

// The limit applies to total allocation, including memory that is freed again.
func TestLargeFilesTakeLimitedMemory(t *testing.T) {
	laughs := "a0: &a0 [x, x]\n"
	for i := range 25 {
		laughs += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d, *a%[2]d]\n", i+1, i)
	}

	r := strings.Repeat
	for name, c := range map[string]struct{ text, want string }{
		"brackets":     {"a: " + r("[", 400_000) + r("]", 400_000), "max depth of 32"},
		"braces":       {r("{a: ", 200_000), "max depth of 32"},
		"dashes":       {r("- ", 400_000), "max depth of 32"},
		"at the depth": {r("[", 32) + r("]", 32), ""},
		"aliases":      {laughs, "more than 100000 names and values"},
		"long aliases": {"- &a " + r("x", 500_000) + r("\n- *a", 10_000), "more than 4194304 bytes"},
		"empty lines":  {"a: |\n" + r("\n", SizeBytesMax-10) + " x", ""},
		"many values":  {r("- x\n", valuesMax-1), ""},
		"long name":    {"? " + r("x", 500_000), "more than 4096 bytes"},
		"too long":     {r("#", 2*SizeBytesMax), "longer than 1048576 bytes"},
	} {
		file := filepath.Join(t.TempDir(), "large.yaml")
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		data, err := ReadFile(file)
		if err != nil || len(data) > SizeBytesMax+1 {
			t.Fatalf("%s: read %d bytes, %v; want at most %d", name, len(data), err, SizeBytesMax+1)
		}

		_, err = Parse(data)
		runtime.ReadMemStats(&after)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
		if took := (after.TotalAlloc - before.TotalAlloc) >> 20; took > 128 {
			t.Errorf("%s: allocated %d MiB; want at most 128", name, took)
		}
	}
}

// A scalar is decoded to exactly its text, in any position, encoding and style of line ending.
func TestScalarsKeepTheirText(t *testing.T) {
	plain := rapid.OneOf(rapid.StringMatching(`[-+]?(0[xob]?)?[0-9_]{1,22}(\.[0-9]{0,3})?(e[-+]?[0-9])?(:[0-5][0-9])?`),
		rapid.SampledFrom(strings.Fields("true False yes NO on off .inf -.INF .NaN 2001-2-3 = ä")))
	rapid.Check(t, func(t *rapid.T) {
		value := plain.Draw(t, "plain")
		written := value
		if rapid.Bool().Draw(t, "quoted") {
			value = rapid.StringN(0, 40, -1).Draw(t, "any")
			value = strings.ReplaceAll(value, dashPlaceholder, "")
			written = strconv.Quote(value)
		}

		text := strings.ReplaceAll("text: $ # $\nlist: [$, $]\nmap:\n  $: &v $\nlists:\n  a:\n  - $\n  - *v\n",
			"$", written)
		text = strings.ReplaceAll(text,
			"\n", rapid.SampledFrom([]string{"\n", "\r\n", "\r", "  \n\n"}).Draw(t, "line end"))
		var err error
		switch rapid.IntRange(0, 3).Draw(t, "encoding") {
		case 1:
			text = "\ufeff" + text
		case 2:
			text, err = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		case 3:
			text, err = unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(text)
		}
		if err != nil {
			t.Fatal(err)
		}

		want := sample{
			Text: value, List: []string{value, value}, Map: map[string]string{value: value},
			Lists: map[string][]string{"a": {value, value}},
		}
		if got, err := load(text); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%q: got %+v, %v; want %+v", text, got, err, want)
		}
	})
}

// Parse never panics, each error names a line, and CRLF gives the same result as LF.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{
		"text: a\nlist: [1.10, -]\nmap: &m {a: b}\nnested:\n- map: {<<: *m}\n", "text: |\n  a\n---\n",
		`{"number": 1, "text": "\ud83d\ude00"}`, "? [a]\n: !b 'c",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		text = "\ufeff" + strings.ReplaceAll(text, "\r", "")
		if len(text) > SizeBytesMax/2 {
			t.Skip()
		}
		got, err := load(text)
		if err != nil && !strings.HasPrefix(err.Error(), "line ") {
			t.Errorf("no line in %q", err)
		}
		again, errAgain := load(strings.ReplaceAll(text, "\n", "\r\n"))
		if !reflect.DeepEqual(got, again) || fmt.Sprint(err) != fmt.Sprint(errAgain) {
			t.Errorf("got %+v, %v; with CRLF %+v, %v; want the same", got, err, again, errAgain)
		}
	})
}
