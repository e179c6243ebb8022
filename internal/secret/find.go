package secret

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// A secretSpan is the position of a secret in a text. The name is empty for a password that has
// none.
type secretSpan struct {
	from, to int
	name     string
}

func (s secretSpan) overlaps(o secretSpan) bool { return s.from < o.to && o.from < s.to }

// Patterns for the names of secrets. The weak ones also have harmless uses, as in "auth=digest".
const (
	certainSecretName = `(?i:[\w.-]*(?:password|passwd|passphrase|secret)[\w.-]*|[\w.-]*(?:pwd|token|bearer|jwt|` +
		`credentials?|authorization|cookie|(?:api|access|private|account|master)[_-]?key|` +
		`[a-z](?:pass|auth)))`
	ambiguousSecretName = `(?i:(?:[\w.-]*[_.-])?(?:key|pass|pw|auth|sig))|\w*[a-z]Pw`
	anySecretName       = `(?:` + certainSecretName + `|` + ambiguousSecretName + `)`
)

var (
	strongNamePattern = regexp.MustCompile(`^` + certainSecretName + `$`)
	secretNamePattern = regexp.MustCompile(`^` + anySecretName + `$`)
	// harmlessNamePattern matches names that only locate or configure a secret, and keys of data.
	harmlessNamePattern = regexp.MustCompile(`(?i)^(no|skip|ask)([_-]|auth$|pass$)|bypass$|` +
		`(file|path|dir|env|stdin|encryption|method|mode|type|plugin|policy|length|timeout)$|` +
		`(sort|primary|partition|shard|routing|public|hash|range|row)[_.-]key$`)
	keywordPattern = regexp.MustCompile(`(?i)^(true|false|on|off|yes|no|none|null|bearer|basic|)$`)
	// keyFilePattern matches the path of a key file. The file's content is secret, but its path is not.
	keyFilePattern = regexp.MustCompile(`^[\w.~-]*(/[\w.-]+)+\.(key|pem)$`)
	// placeholderPattern matches references, and the templates of target files.
	placeholderPattern = regexp.MustCompile(
		referencePattern.String() + `|\{\{[- ]*(?:\.[A-Z.]?|(?:if|else|end|with|list|peers)\b).*?\}\}`)
)

func isSecretName(name string) bool {
	return secretNamePattern.MatchString(name) && !harmlessNamePattern.MatchString(name)
}

// placeholderFiller stands for the bytes of a placeholder during a search. No argument can contain
// it.
const placeholderFiller = "\x00"

// blankPlaceholders overwrites placeholders, so that their braces and quotes do not count as
// syntax.
func blankPlaceholders(text string) string {
	return placeholderPattern.ReplaceAllStringFunc(text, func(s string) string {
		return strings.Repeat(placeholderFiller, len(s))
	})
}

// replaceSecrets replaces the secrets at the spans of a text. A secret ends before a placeholder.
func replaceSecrets(text string, spans []secretSpan, replacement func(name, value string) string) string {
	return replaceSpans(text, withoutHarmless(blankPlaceholders(text), spans), replacement)
}

// withoutHarmless ends each span before a placeholder, and drops those that hold no secret.
func withoutHarmless(literal string, spans []secretSpan) (secrets []secretSpan) {
	for _, s := range spans {
		value, _, _ := strings.Cut(literal[s.from:s.to], placeholderFiller)
		isHarmlessValue := keywordPattern.MatchString(value) || keyFilePattern.MatchString(value)
		if !harmlessNamePattern.MatchString(s.name) && !isHarmlessValue {
			secrets = append(secrets, secretSpan{s.from, s.from + len(value), s.name})
		}
	}
	return secrets
}

// replaceSpans replaces the spans of a text. Spans that overlap are replaced together.
func replaceSpans(text string, spans []secretSpan, replacement func(name, value string) string) string {
	slices.SortStableFunc(spans, func(a, b secretSpan) int { return cmp.Compare(a.from, b.from) })
	var b strings.Builder
	end := 0
	for i := 0; i < len(spans); {
		s := spans[i]
		for i++; i < len(spans) && spans[i].from < s.to; i++ {
			s.to = max(s.to, spans[i].to)
		}
		b.WriteString(text[end:s.from])
		b.WriteString(replacement(s.name, text[s.from:s.to]))
		end = s.to
	}
	return b.String() + text[end:]
}
