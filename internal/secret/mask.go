package secret

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf16"
	"unicode/utf8"
)

const stars = "***"

// Shorter texts occur by chance everywhere, so they stay in free text. The unit is bytes.
const (
	secretLengthMin     = 3 // a secret
	secretPartLengthMin = 4 // a part of a secret
	base64LengthMin     = 5 // a secret in base64
)

// formCache caches the result of [encodedForms] for each secret: every line of a log is masked.
var formCache sync.Map

// Mask replaces secrets by "***": those of the set, in every form that [encodedForms] lists, and
// any others that the syntax around them gives away. The set may be nil.
func (s Set) Mask(text string) string {
	spans := append(s.findIn(text), findInOutput(text)...)
	return replaceSpans(text, spans, func(string, string) string { return stars })
}

// OccursIn reports whether a text, which may be binary, has one of the set's secrets.
func (s Set) OccursIn(text string) bool { return len(s.findIn(text)) > 0 }

func (s Set) findIn(text string) (spans []secretSpan) {
	for _, value := range s {
		forms, ok := formCache.Load(value)
		if !ok {
			forms, _ = formCache.LoadOrStore(value, encodedForms(value))
		}
		spans = append(spans, findForms(text, forms.([]encodedForm))...)
	}
	return spans
}

// An encodedForm is a way in which a secret may appear in a text.
type encodedForm struct {
	pattern *regexp.Regexp
	literal string // is part of every match, and much faster to look for
	base64  bool   // the characters next to a match also hold bits of the secret
}

const base64Digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

func findForms(text string, forms []encodedForm) (spans []secretSpan) {
	for _, f := range forms {
		if !strings.Contains(text, f.literal) {
			continue
		}
		for _, m := range f.pattern.FindAllStringIndex(text, -1) {
			if f.base64 {
				m[0] = len(strings.TrimRight(text[:m[0]], base64Digits))
				m[1] = len(text) - len(strings.TrimLeft(text[m[1]:], base64Digits+"="))
			}
			spans = append(spans, secretSpan{from: m[0], to: m[1]})
		}
	}
	return spans
}

// encodedForms returns the forms of a secret: as it was given, as a driver decodes it, in base64,
// and the parts that a parser quotes in its error if it took a character for a delimiter.
func encodedForms(value string) (all []encodedForm) {
	var texts []string
	for _, reading := range decodedVariants(value) {
		if len(reading) < secretLengthMin {
			continue
		}
		texts = append(texts, reading)
		texts = append(texts, slices.DeleteFunc(strings.FieldsFunc(reading, func(r rune) bool {
			return strings.ContainsRune(" \t\r\n;&,@/:#?'\"", r)
		}), func(part string) bool { return len(part) < secretPartLengthMin })...)
		// The encoding depends on the offset, such as the length of the user in basic auth.
		for offset := range 3 {
			for _, e := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
				text := e.EncodeToString(append(make([]byte, offset), reading...))
				if text = text[(offset*8+5)/6 : (offset+len(reading))*8/6]; len(text) >= base64LengthMin {
					all = append(all, escapedForms(text, true)...)
				}
			}
		}
	}

	slices.Sort(texts)
	for _, text := range slices.Compact(texts) {
		all = append(all, escapedForms(text, false)...)
	}
	return all
}

var (
	shellQuoting   = strings.NewReplacer(`'\''`, `'`, `'"'"'`, `'`, `\\`, `\`, `\`, ``)
	undoubleQuotes = strings.NewReplacer(`''`, `'`, `""`, `"`, `}}`, `}`)
)

// decodedVariants returns a secret, and what it may mean in the syntax in which it was given.
func decodedVariants(value string) []string {
	path, _ := url.PathUnescape(value) // these are empty if it is not in that syntax
	query, _ := url.QueryUnescape(value)
	var fromJSON, basicAuth string
	_ = json.Unmarshal([]byte(`"`+value+`"`), &fromJSON)
	if raw, err := base64.StdEncoding.DecodeString(value); err == nil && utf8.Valid(raw) {
		_, basicAuth, _ = strings.Cut(string(raw), ":")
	}
	return slices.Compact(slices.Sorted(slices.Values([]string{
		value, path, query, fromJSON, basicAuth, html.UnescapeString(value),
		shellQuoting.Replace(value), undoubleQuotes.Replace(value),
	})))
}

// quotingChars has the characters that are added, doubled or removed when a text is quoted or
// unquoted.
const quotingChars = `\'"}`

var alphanumeric = regexp.MustCompile(`[A-Za-z0-9]+`)

// patternMax is the length in characters up to which one pattern matches a text.
const patternMax = 1024

// escapedForms returns forms that match a text in which any character other than a letter or digit
// of ASCII may be escaped. Encoders differ in which characters they escape.
func escapedForms(text string, base64 bool) []encodedForm {
	if runes := []rune(text); len(runes) > patternMax {
		half := len(runes) / 2
		head, tail := string(runes[:half]), string(runes[half:])
		return append(escapedForms(head, base64), escapedForms(tail, base64)...)
	}

	f := encodedForm{base64: base64}
	for _, run := range alphanumeric.FindAllString(text, -1) {
		if len(run) > len(f.literal) {
			f.literal = run
		}
	}

	var anyQuoting []string
	others := len(text)
	for _, r := range quotingChars {
		anyQuoting = append(anyQuoting, runeEscapePattern(r))
		others -= strings.Count(text, string(r))
	}

	var b strings.Builder
	inQuoting := false
	for _, r := range text {
		wasInQuoting := inQuoting
		switch inQuoting = strings.ContainsRune(quotingChars, r) && others >= secretLengthMin; {
		case alphanumeric.MatchString(string(r)):
			b.WriteRune(r)
		case !inQuoting:
			b.WriteString(runeEscapePattern(r))
		case !wasInQuoting:
			b.WriteString(`(?:` + strings.Join(anyQuoting, "|") + `)*`)
		}
	}

	f.pattern = regexp.MustCompile(b.String())
	f.pattern.Longest()
	return []encodedForm{f}
}

// runeEscapePattern returns a pattern for a character and its escapes in Go, JSON, Python, shells,
// URLs, HTML and XML. A text may be escaped more than once, which repeats \, %25 or &amp;.
func runeEscapePattern(r rune) string {
	ways := []string{
		fmt.Sprintf(`\\*\x{%x}`, r),
		fmt.Sprintf(`\\+(?i:[ux]0*%x|u\{%[1]x\})`, r),
		fmt.Sprintf(`(?:&|\\+u0026)(?:amp;)*(?:#0*%d|(?i:#x0*%[1]x)|[A-Za-z]{2,8});`, r),
	}

	var bytes strings.Builder
	for _, c := range []byte(string(r)) {
		fmt.Fprintf(&bytes, `(?i:(?:%%(?:25)*|\\+x)%02x|\\+%03[1]o)`, c)
	}

	ways = append(ways, bytes.String())
	switch {
	case r > 0xffff:
		high, low := utf16.EncodeRune(r)
		ways = append(ways, fmt.Sprintf(`(?i:\\+u%x\\+u%x)`, high, low))
	case r == ' ':
		ways = append(ways, `\+|%2[Bb]|&#43;`)
	case r < ' ':
		ways = append(ways, `\\+[abefnrtv]`)
	}
	return `(?:` + strings.Join(ways, "|") + `)`
}

// Error returns err with its message masked. Either argument may be nil.
func Error(err error, mask func(string) string) error {
	if err == nil || mask == nil {
		return err
	}
	if text := mask(err.Error()); text != err.Error() {
		return &maskedError{text, err}
	}
	return err
}

type maskedError struct {
	text string
	err  error
}

func (m *maskedError) Error() string { return m.text }
func (m *maskedError) Unwrap() error { return m.err }
