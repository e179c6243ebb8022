package secret

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// A span is the position of a secret in a text. The name is empty for a password that has none.
type span struct {
	from, to int
	name     string
}

func (s span) overlaps(o span) bool { return s.from < o.to && o.from < s.to }

// Patterns for the names of secrets. The weak ones also have harmless uses, as in "auth=digest".
const (
	strongName = `(?i:[\w.-]*(?:password|passwd|passphrase|secret)[\w.-]*|[\w.-]*(?:pwd|token|jwt|` +
		`credentials?|authorization|cookie|(?:api|access|private|account|master)[_-]?key|` +
		`(?:require|ssh|store|key)pass|masterauth))`
	weakName = `(?i:(?:[\w.-]*[_.-])?(?:key|pass|pw|auth|sig))|\w*[a-z](?:Pass|Pw)`
	anyName  = `(?:` + strongName + `|` + weakName + `)`
)

var (
	strong = regexp.MustCompile(`^` + strongName + `$`)
	named  = regexp.MustCompile(`^` + anyName + `$`)
	// harmless matches names that only locate or configure a secret, and keys of data.
	harmless = regexp.MustCompile(`(?i)^(no|skip|ask)[_-]|` +
		`(file|path|dir|env|stdin|encryption|method|mode|type|plugin|policy|length|timeout)$|` +
		`(sort|primary|partition|shard|routing|public|hash|range|row)[_.-]key$`)
	keyword = regexp.MustCompile(`(?i)^(true|false|on|off|yes|no|none|null|bearer|basic|)$`)
	// placeholder matches references, and the templates of target files.
	placeholder = regexp.MustCompile(reference.String() +
		`|\{\{[- ]*(?:\.[A-Z.]?|(?:if|else|end|with|list|peers)\b).*?\}\}`)
)

func isSecretName(name string) bool {
	return named.MatchString(name) && !harmless.MatchString(name)
}

// blank stands for the bytes of a placeholder during a search. No argument can contain it.
const blank = "\x00"

// blanked overwrites placeholders, so that their braces and quotes do not count as syntax.
func blanked(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(s string) string {
		return strings.Repeat(blank, len(s))
	})
}

// replace replaces the secrets at the spans of a text. A secret ends before a placeholder.
func replace(text string, spans []span, with func(name, value string) string) string {
	literal := blanked(text)
	var secrets []span
	for _, s := range spans {
		value, _, _ := strings.Cut(literal[s.from:s.to], blank)
		if !harmless.MatchString(s.name) && !keyword.MatchString(value) {
			secrets = append(secrets, span{s.from, s.from + len(value), s.name})
		}
	}
	return substitute(text, secrets, with)
}

// substitute replaces the spans of a text. Spans that overlap are replaced together.
func substitute(text string, spans []span, with func(name, value string) string) string {
	slices.SortStableFunc(spans, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	var b strings.Builder
	end := 0
	for i := 0; i < len(spans); {
		s := spans[i]
		for i++; i < len(spans) && spans[i].from < s.to; i++ {
			s.to = max(s.to, spans[i].to)
		}
		b.WriteString(text[end:s.from])
		b.WriteString(with(s.name, text[s.from:s.to]))
		end = s.to
	}
	return b.String() + text[end:]
}
