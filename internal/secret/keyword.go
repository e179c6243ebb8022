package secret

import (
	"regexp"
	"slices"
	"strings"
)

// This file finds secrets by the words before them, in any program's commands, configuration and
// output: the value after a word that contains "auth" or "pass", and the passwords of a Redis ACL.

var (
	loginKeyword = regexp.MustCompile(`(?i)^[a-z_.-]*(?:auth|pass)[a-z_.-]*$|^auth2$`)
	// passwordKeyword matches the keywords after which even an ordinary word is a password. A mere
	// auth or pass is usually English or a subcommand, as in "etcdctl auth enable".
	passwordKeyword = regexp.MustCompile(`^(?:AUTH|PASS|PASSWORD)$|(?i:auth2|.(?:auth|pass|passw(?:or)?d))$`)
	// ordinaryValue matches short texts, words, names in camel case, numbers, paths and syntax.
	ordinaryValue = regexp.MustCompile(`^(?:(?:[a-z]+|[A-Z]+|(?:[A-Z][a-z]+)+)(?:$|[-_/'.,:;!?)]+))+$|` +
		`^[\d.:,/-]+[a-zµ]{0,2}[.,:;)]*$|^[-/(\[{<` + "`" + `]|^\./|^.{0,5}$|^\W*$|^[\w.-]+=[^=]`)
	letterOrDigit = regexp.MustCompile(`[\pL\d]`)
	fieldPattern  = regexp.MustCompile(`[^\s'"]+`)
)

func isLoginKeyword(word string) bool {
	return mayHaveKeyword(strings.ToLower(word)) && loginKeyword.MatchString(word) &&
		!harmlessNamePattern.MatchString(strings.TrimLeft(word, "-"))
}

// findAfterKeyword returns where a secret begins that fills the rest of a word, or -1. before has
// the arguments that precede the word. In prose, a keyword is mostly followed by an ordinary word,
// which is therefore no secret.
func findAfterKeyword(before []string, word string, mayBeProse bool) (from int) {
	back := func(n int) string {
		if n > len(before) {
			return ""
		}
		return strings.ToLower(before[len(before)-n])
	}

	switch name, value, _ := strings.Cut(word, "="); {
	case back(2) == "sentinel" && back(1) == "auth-pass": // the name of a primary comes first
	case back(3) == "sentinel" && back(2) == "auth-pass":
		return 0
	case len(word) > 1 && strings.Contains("><#", word[:1]) && isACLRule(before) && !strings.Contains("/&>", word[1:2]):
		return 1
	case isLoginKeyword(name) && !ordinaryValue.MatchString(value):
		return len(name) + 1
	case !isLoginKeyword(back(1)) && !strings.HasPrefix(back(2), "auth"):
	case anotherFlag.MatchString(word) || !letterOrDigit.MatchString(word):
	case isLoginKeyword(back(1)):
		isPassword := passwordKeyword.MatchString(before[len(before)-1]) && (!mayBeProse || back(2) == "set")
		if isPassword || !ordinaryValue.MatchString(word) {
			return 0
		}
	case back(2) == "auth2", back(2) == "auth" && !ordinaryValue.MatchString(word): // a user comes first
		return 0
	}
	return -1
}

// isACLRule reports whether words begin a rule of a Redis ACL, as a command or as a directive.
func isACLRule(words []string) bool {
	has := func(keyword string) bool {
		return slices.ContainsFunc(words, func(word string) bool {
			return strings.EqualFold(strings.TrimLeft(word, "-"), keyword)
		})
	}
	return has("setuser") || has("user") && (has("on") || has("off"))
}

// findAfterKeywordsInLine is [findAfterKeyword] for each word of a line of output.
func findAfterKeywordsInLine(line string) (all []secretSpan) {
	var before []string
	for _, at := range fieldPattern.FindAllStringIndex(line, -1) {
		word := line[at[0]:at[1]]
		if from := findAfterKeyword(before, word, true); from >= 0 {
			all = append(all, secretSpan{from: at[0] + from, to: at[1]})
		}
		before = append(before, word)
	}
	return all
}

// mayHaveKeyword is a fast test of a text in lower case. Most lines of a log then need no pattern.
func mayHaveKeyword(line string) bool {
	for _, hint := range []string{"auth", "pass"} {
		for _, rest, ok := strings.Cut(line, hint); ok; _, rest, ok = strings.Cut(rest, hint) {
			if after := strings.TrimLeft(rest, nameCharacters); after == "" || strings.Contains(" \t'\"=", after[:1]) {
				return true
			}
		}
	}
	return strings.Contains(line, "user ") && strings.ContainsAny(line, "><#")
}
