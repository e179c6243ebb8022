package plaintext

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"pgregory.net/rapid"
)

func TestEscapes(t *testing.T) {
	indent := func(s string) string { return EscapeAndIndent(s, "| ") }
	for _, c := range []struct {
		f        func(string) string
		in, want string
	}{
		{Line, "Grüße, 世界 👩\u200d💻 a\\b", "Grüße, 世界 👩\u200d💻 a\\b"},
		{Line, "a\x1b[2J\nb\r\t\x7f", `a\u001b[2J\nb\r\t\u007f`},
		{Line, "\u009b\u202e\u2066\u2028\u200b\xff", `\u009b\u202e\u2066\u2028\u200b\xff`},
		{Line, "  ::error::x", `  \u003a:error::x`},
		{Line, "::1 and std", "::1 and std"},
		{Line, "a ##[error]b ##vso[c]", `a #\u0023[error]b #\u0023vso[c]`},
		{EscapeMultiline, "a\tb\r\n::stop-commands::x\rc\n", "a\tb\n\\u003a:stop-commands::x\\rc\n"},
		{indent, "a\nVALID: b", "a\n| VALID: b"},
		{QuoteIfNeeded, "a b", "a b"},
		{QuoteIfNeeded, "", `""`},
		{QuoteIfNeeded, "a ", `"a "`},
		{QuoteIfNeeded, "a\x1b\n", `"a\x1b\n"`},
		{EscapeMarkdown, "# ![a](https://b) <i>~c~\n", `\# !\[a](https\://b) &lt;i>\~c\~\\n`},
		{EscapeMarkdown, "    1. a", `1\. a`},
	} {
		if got := c.f(c.in); got != c.want {
			t.Errorf("%q: got %s, want %s", c.in, got, c.want)
		}
	}
}

// check verifies that an escaped text has no control characters, and that escaped JSON decodes to
// the same string.
func check(t interface{ Fatalf(string, ...any) }, s string) {
	line := Line(s)
	if !utf8.ValidString(line) || strings.Contains(line, "##[") || Line(line) != line ||
		strings.ContainsFunc(line, func(r rune) bool {
			return unicode.In(r, unicode.Cc, unicode.Bidi_Control)
		}) {
		t.Fatalf("%q became %q, want valid UTF-8 without control characters or CI commands", s, line)
	}

	s = strings.ToValidUTF8(s, "")
	var out strings.Builder
	var back string
	if err := json.NewEncoder(NewEscapingWriter(&out)).Encode(s); err != nil ||
		json.Unmarshal([]byte(out.String()), &back) != nil || back != s {
		t.Fatalf("JSON of %q became %s: %v; want it to decode unchanged", s, out.String(), err)
	}
}

func TestEscapingRemovesControlCharactersAndPreservesJSON(t *testing.T) {
	part := rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{
		"#", "##[", ":", "::", " ", "\n", "\x1b", "\u202e", "\u0085", "\xc2", `\`,
	}))
	rapid.Check(t, func(t *rapid.T) {
		check(t, strings.Join(rapid.SliceOf(part).Draw(t, "parts"), ""))
	})
}

func FuzzLine(f *testing.F) {
	f.Add("::a::\x1b\n###[\u202e\xff")
	f.Fuzz(func(t *testing.T, s string) { check(t, s) })
}
