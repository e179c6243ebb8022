package secret

import (
	"regexp"
	"slices"
	"strings"
)

// This file finds secrets in what programs print: errors, logs and the traces of scripts. Such text
// has the syntaxes of settings and commands, but also prose and the keys of data.

const nameCharacters = "abcdefghijklmnopqrstuvwxyz0123456789_.-"

var (
	// nameHints has a part of each name of a secret.
	nameHints = []string{
		"pass", "pw", "secret", "token", "jwt", "credential", "auth", "cookie", "sig",
		"_key", "-key", "apikey", "accesskey", "privatekey", "accountkey", "masterkey",
	}
	// phraseHints has what precedes a secret without "=" or ":".
	phraseHints = []string{"bearer ", "identified ", "secret key", "api key", "private key"}
	flagStart   = regexp.MustCompile(`[ '"]--?[A-Za-z]`)
	// listSyntax turns a list of arguments, as in Python or JSON, into words at the same offsets.
	listSyntax = strings.NewReplacer(`[`, ` `, `]`, ` `, `,`, ` `, `'`, ` `, `"`, ` `, `\`, ` `)

	// spelledName matches a name of two words, as in the output of "garage key create".
	spelledName = regexp.MustCompile(`(?i)\b(?:secret|api|private) key: +(\S+)`)

	authScheme  = regexp.MustCompile(`(?i)\b(bearer|basic|token|apikey) +$`)
	proseBefore = regexp.MustCompile(`(?i)(\S +[\w.-]+:|\bauth:|\bbearer) +$`)
	proseValue  = regexp.MustCompile(`^[A-Za-z][a-z]*[,:]? [a-z]`)
	// dataKeyName matches what a store calls the keys of its data, but no variable and no header.
	dataKeyName = regexp.MustCompile(`^(?:[a-z][\w.-]*)?key$|^Key$|^KEY$`)
	// countName matches names under which a number is no secret: a quorum, a round, a signal.
	countName = regexp.MustCompile(`^(?:pw|pass|sig)$`)
	number    = regexp.MustCompile(`^-?\d+(?:$|[^\w.-])`)
	// plainWord matches a value that also occurs as an ordinary word or number.
	plainWord = regexp.MustCompile(`^(?:[a-z]{1,12}|.{0,5})$`)
)

// findInOutput returns the secrets that their syntax gives away, and their other occurrences in the
// text. No span has a line break.
func findInOutput(text string) (all []secretSpan) {
	values, at := map[string]bool{}, 0
	for line := range strings.Lines(text) {
		for _, s := range findInLine(strings.TrimRight(line, "\r\n")) {
			all = append(all, secretSpan{from: at + s.from, to: at + s.to})
			values[line[s.from:s.to]] = true
		}
		at += len(line)
	}

	for value := range values {
		for at := 0; !plainWord.MatchString(value); {
			i := strings.Index(text[at:], value)
			if i < 0 {
				break
			}
			at += i + len(value)
			all = append(all, secretSpan{from: at - len(value), to: at})
		}
	}
	return all
}

// findInLine returns the secrets in one line of output.
func findInLine(line string) []secretSpan {
	hasFlag := strings.Contains(line, "-") && flagStart.MatchString(line)
	isTraced := strings.HasPrefix(line, "+") // as "sh -x" prints it
	isCommand, lower := hasFlag || isTraced, strings.ToLower(line)
	hasKeyword := mayHaveKeyword(lower)
	if !isCommand && !hasKeyword && !mayHaveLogin(line) && !mayNameSecret(lower) {
		return nil
	}

	// What has been masked ends a secret, as a placeholder does. So masking again changes nothing.
	literal := strings.ReplaceAll(blankPlaceholders(line), stars, strings.Repeat(placeholderFiller, len(stars)))
	spans := findInText(literal)
	if m := spelledName.FindStringSubmatchIndex(literal); m != nil {
		spans = append(spans, secretSpan{from: m[2], to: m[3]})
	}
	if isCommand {
		spans = append(spans, findInScript(literal, 0, !isTraced)...)
	}
	if hasKeyword {
		spans = append(spans, slices.DeleteFunc(findAfterKeywordsInLine(literal), func(s secretSpan) bool {
			return slices.ContainsFunc(spans, s.overlaps)
		})...)
	}
	if strings.Contains(line, `'-`) || strings.Contains(line, `"-`) {
		spans = append(spans, findInScript(listSyntax.Replace(literal), 0, true)...)
	}

	var all []secretSpan
	for _, s := range withoutHarmless(literal, spans) {
		before, value := line[:s.from], line[s.from:s.to]
		switch {
		case proseValue.MatchString(line[s.from:]) && proseBefore.MatchString(before): // "bad token: it has expired"
		case strings.HasPrefix(value, "..."), keywordPattern.MatchString(strings.TrimRight(value, ").")):
		case strings.HasPrefix(line[s.to:], "@") && strings.Contains(value, " "): // "12:00:01 joined db@n1:80"
		case countName.MatchString(s.name) && number.MatchString(value):
		case dataKeyName.MatchString(s.name) && !strongNamePattern.MatchString(s.name):
		default:
			if end := strings.IndexAny(value, ` "'`); end > 0 && authScheme.MatchString(before) {
				s.to = s.from + end
			}
			all = append(all, s)
		}
	}
	return all
}

// mayNameSecret reports whether a line in lower case may assign a value to the name of a secret.
// Most lines of a log do not, and patterns are a hundred times slower than this.
func mayNameSecret(line string) bool {
	for _, hint := range nameHints {
		for _, rest, ok := strings.Cut(line, hint); ok; _, rest, ok = strings.Cut(rest, hint) {
			after := strings.TrimLeft(strings.TrimLeft(rest, nameCharacters), "\\\"' \t")
			if after != "" && strings.Contains("=:>", after[:1]) {
				return true
			}
		}
	}
	return slices.ContainsFunc(phraseHints, func(hint string) bool { return strings.Contains(line, hint) })
}

// mayHaveLogin reports whether a word of a line has a colon before an @.
func mayHaveLogin(line string) bool {
	for before, rest, ok := strings.Cut(line, "@"); ok; before, rest, ok = strings.Cut(rest, "@") {
		if strings.Contains(before[strings.LastIndexAny(before, ` "`)+1:], ":") {
			return true
		}
	}
	return false
}
