package secret

import (
	"regexp"
	"slices"
	"strings"
)

// between separates the words of a command while patterns are matched. No argument can contain it.
const between = "\x00"

// Parts of the patterns.
const (
	// a name that stands for a secret
	name = `(?P<name>[\w.-]*(?:password|passwd|passphrase|secret)[\w.-]*|` +
		`[\w.-]*(?:pwd|token|credentials?|authorization|cookie|(?:api|access|private)key)|` +
		`(?:[\w.-]*[_.-])?(?:key|pass|pw|auth))`
	// a value inside of a longer word, such as a script or a query string
	inner = `(?:'(?P<value>[^'\x00]+)'|"(?P<value>[^"\x00]+)"|(?P<value>[^\s\x00&;'"]+))`
	// the argument of a flag: the next word, or the next one inside of a word
	argument = `(?:\x00(?P<value>[^\x00]+)| +` + inner + `)`
	start    = `(?:^|[\s\x00])`
)

// patterns match the places of secrets. Earlier ones take precedence.
var patterns = func() (all []*regexp.Regexp) {
	for _, p := range []string{
		`(?:^|\x00)--?` + name + `=(?P<value>[^\x00]+)`,
		`(?:^|\x00)` + name + `=(?P<value>[^\x00\s;]+)(?:\x00|$)`,
		start + `--?` + name + argument,
		`\b(?:redis-cli\b[^;|&]*?[\s\x00]-a|cqlsh\b[^;|&]*?[\s\x00]-p)` + argument,
		start + `(?:-u|--user)[\s\x00=]['"]?[a-z][^\s\x00:]*:(?P<value>[^\s\x00'"/][^\s\x00'"]*)`,
		`\b(?:bearer|authorization: *basic) +(?P<value>[^\s\x00'"]+)`,
		// in URLs and data source names
		`://[^\s\x00:/@]*:(?P<value>[^\s\x00,]+)@`,
		`\bhttps?://(?P<value>[^\s\x00:/@]+)@`,
		`(?:^|[\s\x00=])[\w.-]+:(?P<value>[^\s\x00/][^\s\x00]*)@(?:tcp\(|[\w.-]+:\d+(?:$|\W))`,
		`(?:^|[^\w.-])` + name + `(?:=|": *|: +(?:(?:bearer|basic|token) +)?)` + inner,
	} {
		all = append(all, regexp.MustCompile("(?i)"+p))
	}
	return all
}()

var (
	secretName = regexp.MustCompile(`(?i)^` + name + `$`)
	// names of what only says where a secret is
	location = regexp.MustCompile(`(?i)(file|path|dir|env|stdin)$`)
	// switches, flags, and references to variables or settings
	public = regexp.MustCompile(
		`^((?i:true|false|on|off|yes|no|none)|--.*|\$[A-Z_]+|\$\{\w+\}|\{\{.*|)$`)
)

// hidden reports whether a value under a name that stands for a secret has to be replaced.
func hidden(name, value string) bool {
	return !location.MatchString(name) && !public.MatchString(value) &&
		!reference.MatchString(value)
}

// replace replaces each secret in a text. The name is empty for a password that has none.
func replace(text string, with func(name, value string) string) string {
	for _, p := range patterns {
		for _, match := range slices.Backward(p.FindAllStringSubmatchIndex(text, -1)) {
			var called string
			var from, to int
			for i, group := range p.SubexpNames() {
				switch {
				case match[2*i] < 0:
				case group == "name":
					called = strings.TrimLeft(text[match[2*i]:match[2*i+1]], "-")
				case group == "value":
					from, to = match[2*i], match[2*i+1]
				}
			}
			if hidden(called, text[from:to]) {
				text = text[:from] + with(called, text[from:to]) + text[to:]
			}
		}
	}
	return text
}
