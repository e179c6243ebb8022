package plaintext

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Line escapes s, including its line breaks and tabs.
func Line(s string) string { return escapeLine(s, "") }

// Truncate shortens s to n runes, the last of them an ellipsis.
func Truncate(s string, n int) string {
	if n < 1 {
		return ""
	}
	if utf8.RuneCountInString(s) <= n {
		return s
	}
	return string([]rune(s)[:n-1]) + "…"
}

// Wrap breaks a line at its spaces into lines of at most width runes. Those after the first begin
// with indent. A longer word, such as a path, stays whole.
func Wrap(line string, width int, indent string) (lines []string) {
	text := strings.TrimLeft(line, " ")
	current := line[:len(line)-len(text)]
	for i, word := range strings.Split(text, " ") {
		switch {
		case i == 0:
			current += word
		case utf8.RuneCountInString(current+" "+word) > width && word == "": // no line begins with a space
		case utf8.RuneCountInString(current+" "+word) > width:
			lines, current = append(lines, current), indent+word
		default:
			current += " " + word
		}
	}
	return append(lines, current)
}

// EscapeMultiline escapes s, but keeps its line breaks and tabs.
func EscapeMultiline(s string) string {
	var b strings.Builder
	for line := range strings.Lines(strings.ReplaceAll(s, "\r\n", "\n")) {
		b.WriteString(escapeLine(line, "\n\t"))
	}
	return b.String()
}

// EscapeAndIndent is [EscapeMultiline] for a message that may have several lines. Those after the
// first begin with prefix, so that none can pass for a message of its own.
func EscapeAndIndent(s, prefix string) string {
	return strings.ReplaceAll(EscapeMultiline(s), "\n", "\n"+prefix)
}

// QuoteIfNeeded returns s unchanged if it needs no escaping and has no space at its ends. Otherwise
// it returns s as a Go string literal.
func QuoteIfNeeded(s string) string {
	if s != "" && s == strings.TrimSpace(s) && s == Line(s) {
		return s
	}
	return Line(strconv.Quote(s))
}

// ShellWord quotes a word for a shell, if it needs quotes.
func ShellWord(s string) string {
	plain := func(r rune) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("-_./:,=+@", r)
	}
	if s != "" && strings.IndexFunc(s, func(r rune) bool { return !plain(r) }) < 0 {
		return s
	}
	if s != Line(s) { // bash and zsh decode the escapes of Line within $'...'
		return "$'" + Line(strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(s)) + "'"
	}
	return ShellQuote(s)
}

// ShellQuote puts each word in single quotes, and joins the words with spaces. A POSIX shell reads
// them back unchanged. Control characters are not escaped, so use [ShellWord] for text to be shown.
func ShellQuote(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	return strings.Join(quoted, " ")
}

// EscapeMarkdown escapes s for use within a line of GitHub Flavored Markdown.
func EscapeMarkdown(s string) string {
	s = markdownEscaper.Replace(Line(s))
	// Markdown reads a heading, list or quotation only at the start of a line, or after digits.
	rest := strings.TrimLeft(s, " 0123456789")
	if strings.IndexAny(rest, "#+-.)>") == 0 {
		s = s[:len(s)-len(rest)] + `\` + rest
	}
	return strings.TrimLeft(s, " ")
}

var markdownEscaper = strings.NewReplacer(`\`, `\\`, "`", "\\`", "*", `\*`, "_", `\_`, "<", "&lt;", "&", "&amp;", "[",
	`\[`, "|", `\|`, "~", `\~`, "$", `\$`, "://", `\://`, "www.", `www\.`) // the last two begin a link without brackets

// NewEscapingWriter returns a writer that applies [EscapeMultiline] to each write. Callers must not
// split a character between two writes.
func NewEscapingWriter(w io.Writer) io.Writer { return escapingWriter{w} }

type escapingWriter struct{ to io.Writer }

func (w escapingWriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.to, EscapeMultiline(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// ciCommandEscaper escapes the markers that GitHub Actions (Runner.Common/ActionCommand.cs of
// actions/runner), Azure Pipelines and TeamCity recognize anywhere in a line.
var ciCommandEscaper = strings.NewReplacer("##[", `#\u0023[`, "##vso[", `#\u0023vso[`,
	"##teamcity[", `#\u0023teamcity[`)

// escapeLine escapes one line, except for the characters in keep.
func escapeLine(s, keep string) string {
	var b strings.Builder

	// GitHub also recognizes ::name::data at the start of a line, after optional white space.
	if rest, ok := strings.CutPrefix(strings.TrimSpace(s), "::"); ok && strings.Contains(rest, "::") {
		s = strings.Replace(s, ":", `\u003a`, 1)
	}

	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `\x%02x`, s[0])
		case !isControl(r) || strings.ContainsRune(keep, r):
			b.WriteString(s[:size])
		case r == '\n':
			b.WriteString(`\n`)
		case r == '\r':
			b.WriteString(`\r`)
		case r == '\t':
			b.WriteString(`\t`)
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
		s = s[size:]
	}
	return ciCommandEscaper.Replace(b.String())
}

// isControl reports whether a character controls the display instead of being visible.
func isControl(r rune) bool {
	switch {
	case r < utf8.RuneSelf:
		return r < ' ' || r == 0x7f
	case r == '\u200c', r == '\u200d', r > 0xffff: // words and emoji need joiners and tags
		return false
	}
	return r >= 0xfffe || unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp)
}

// PrefixLines returns each text that is not empty, between a prefix and a line break.
func PrefixLines(prefix string, texts ...string) string {
	var b strings.Builder
	for _, text := range texts {
		if text != "" {
			b.WriteString(prefix + text + "\n")
		}
	}
	return b.String()
}
