package secret

import (
	"regexp"
	"slices"
	"strings"
)

// This file finds secrets in URLs, connection strings, headers and configuration files.

// findInText returns the secrets in a text that no shell reads.
func findInText(text string) []secretSpan {
	all := slices.Concat(findInURLs(text), findInPairs(text), findBeforeHosts(text))
	for _, p := range delimitedPatterns {
		for _, m := range p.FindAllStringSubmatchIndex(text, -1) {
			if value := text[m[4]:m[5]]; !nestedScheme.MatchString(value) {
				all = append(all, secretSpan{m[4], m[5], text[m[2]:m[3]]})
			}
		}
	}
	return all
}

// delimitedPatterns has the syntaxes that one pattern describes. Its groups are a name and a value.
var delimitedPatterns = []*regexp.Regexp{
	// a token in place of the user of a URL
	regexp.MustCompile(`\b(?:https?|nats)://()([^\s:/@]+)@[^\s@]*(?:[\s,]|$)`),
	regexp.MustCompile(`(?i)\bbearer +()([^\s'"]+)`),
	regexp.MustCompile(`jdbc:oracle:\w+:[^\s/@]+/()(.+)@`),
	// SQL and CQL
	regexp.MustCompile(`(?i)\b(?:identified (?:with \w+ )?by|password) +()'((?:''|\\.|[^'])+)'`),
	// a directive such as requirepass, as in redis.conf
	regexp.MustCompile(`(?m)^[ \t]*([a-z][a-z-]*(?:auth|pass))[ \t]+(["'].+|\S+)[ \t]*(?:\s#.*)?\r?$`),
	regexp.MustCompile(`<(` + anySecretName + `)>([^<]+)</`),
	// JSON within a JSON string
	regexp.MustCompile(`\\"(` + anySecretName + `)\\": *\\"(.*?)\\" *[,}]`),
	// a block scalar of YAML
	regexp.MustCompile(`(` + anySecretName + `): +[|>][-+]?\n +(.+(?:\n +.+)*)`),
}

var (
	// nestedScheme matches what follows the first colon of a URL, or of one for JDBC.
	nestedScheme = regexp.MustCompile(`^(?:[\w+:]*:)?//|^oracle:`)
	urlUser      = regexp.MustCompile(`://[^\s:/\[]*:`)
	urlPort      = regexp.MustCompile(`^\d{1,5}[/,?;\s"']`)
)

var (
	// loginBeforeHost matches go-sql-driver/mysql, whose password ends at the last @, and
	// USER:PASSWORD@HOST:PORT.
	loginBeforeHost = regexp.MustCompile(`(?:^|[\s="'])([\w.@-]+):(\S.*)@(?:\w*\(|[\w.-]*/|[\w.-]+:\d+(?:$|\W))`)
	// firstPeer matches the beginning of a list such as ID@HOST:PORT,ID@HOST:PORT.
	firstPeer = regexp.MustCompile(`^[\w.-]+@[\w.-]+:\d{1,5}(?:[,;]\s*|\s+|["'],\s*["'])[\w.-]+@[\w.-]+:\d{1,5}\b`)
	// onlyPeer matches one such entry that a quote or a space ends.
	onlyPeer = regexp.MustCompile(`^[\w.-]+@[\w.-]+:\d{1,5}["'\s]`)
)

// findBeforeHosts returns the passwords that precede a host outside of a URL.
func findBeforeHosts(text string) (all []secretSpan) {
	for at := 0; ; {
		m := loginBeforeHost.FindStringSubmatchIndex(text[at:])
		if m == nil {
			return all
		}

		user, from, to := at+m[2], at+m[4], at+m[5]
		if firstPeer.MatchString(text[user:]) || onlyPeer.MatchString(text[user:]) {
			at = from // a login may follow in the same line
			continue
		}
		if !nestedScheme.MatchString(text[from:to]) {
			all = append(all, secretSpan{from: from, to: to})
		}
		at += m[1]
	}
}

// findInURLs returns the passwords of URLs. People forget to escape them, so each extends to the
// last @ before the next URL.
func findInURLs(text string) (all []secretSpan) {
	for _, m := range urlUser.FindAllStringIndex(text, -1) {
		rest, _, _ := strings.Cut(text[m[1]:], "://")
		rest, _, _ = strings.Cut(rest, "\n")
		if at := strings.LastIndex(rest, "@"); at > 0 && !urlPort.MatchString(rest) {
			all = append(all, secretSpan{from: m[1], to: m[1] + at})
		}
	}
	return all
}

// pairPattern matches the name of a secret, and what is between it and its value.
var pairPattern = regexp.MustCompile(`(?:^|[^\w.-])(` + anySecretName + `)` +
	`(=|[ \t]*=[ \t]+|[ \t]+=|["']\s*:\s*|:[ \t]*(?i:(?:bearer|basic|token|apikey) +)?)`)

// What ends a value without quotes. A separator counts only if another pair follows it.
var (
	lineEnd      = regexp.MustCompile(`\n|$`)
	textEnd      = regexp.MustCompile(`$`)
	wordEnd      = regexp.MustCompile(`[\s,}]|$`)
	flowEnd      = regexp.MustCompile(`,\s*["']?[\w.-]+["']?\s*:|,?\n|\s*\}(?:[\s,}\]]|$)|$`)
	semicolonEnd = regexp.MustCompile(`;\s*(?:[A-Za-z][\w .:-]*=|$)|\n|$`) // ADO.NET, ODBC, JDBC
	spaceEnd     = regexp.MustCompile(`[ \t]+[A-Za-z_]\w*[ \t]*=|\n|$`)    // libpq
	queryEnd     = regexp.MustCompile(`&[\w.-]+=|\n|$`)
	commaEnd     = regexp.MustCompile(`,\s*[\w.-]+=|\)(?:[(,/?]|$)|\n|$`)
)

// Quoted values. ADO.NET and ODBC double the closing character, and the others use a backslash.
var (
	quotedByDoubling = regexp.MustCompile(`^(?:'(?:''|[^'])*'|"(?:""|[^"])*"|\{(?:\}\}|[^}])*\})`)
	quotedByEscaping = regexp.MustCompile(`(?s)^(?:'(?:''|\\.|[^'\\])*'|"(?:\\.|[^"\\])*")`)
)

// findInPairs returns the values of NAME=VALUE and NAME: VALUE that have the name of a secret.
func findInPairs(text string) (all []secretSpan) {
	end := 0
	for _, m := range pairPattern.FindAllStringSubmatchIndex(text, -1) {
		name, operator, rest := text[m[2]:m[3]], text[m[4]:m[5]], text[m[1]:]
		if m[2] < end || harmlessNamePattern.MatchString(name) {
			continue
		}
		if ends := valueEndPatterns(text[:m[2]], name, operator, rest); ends != nil {
			from, to := valueBounds(rest, ends)
			all = append(all, secretSpan{m[1] + from, m[1] + to, strings.TrimLeft(name, "-")})
			if !strings.Contains(rest[:to], placeholderFiller) {
				end = m[1] + to
			}
		}
	}
	return all
}

// valueEndPatterns infers the syntax of a pair from its surroundings, and returns what may end its
// value. It returns nil if the pair has no secret.
func valueEndPatterns(before, name, operator, rest string) []*regexp.Regexp {
	one := func(end *regexp.Regexp) []*regexp.Regexp { return []*regexp.Regexp{end} }
	trimmed, previous := strings.TrimRight(before, " \t"), byte('\n')
	if trimmed != "" {
		previous = trimmed[len(trimmed)-1]
	}

	header := strings.Contains(name, "-") || strings.EqualFold(name, "authorization")
	switch {
	case !strings.Contains(operator, "="):
		switch {
		case operator == ":" && !header, strings.HasPrefix(rest, "|\n"): // HOST:PORT; a block
			return nil
		case operator[0] != ':' && strings.IndexAny(rest, "{[") == 0: // a JSON object or array
			return nil
		case operator[0] != ':', previous == '{', previous == ',':
			return one(flowEnd)
		case previous == '\n', previous == '-', header:
			return one(lineEnd)
		}
		return one(wordEnd)
	case operator != "=" && !strongNamePattern.MatchString(name): // an assignment in a program
		return nil
	case previous == ';':
		return one(semicolonEnd)
	case previous == '?', previous == '&':
		return one(queryEnd)
	case previous == ',', previous == '(':
		return one(commaEnd)
	case before == "" && (name[0] == '-' || name == strings.ToUpper(name)): // a flag or variable
		return one(textEnd)
	case before != "" && previous == '\n':
		return one(lineEnd)
	case name != strings.ToLower(name) && before == trimmed: // libpq has only lower case
		return one(semicolonEnd)
	case before != trimmed:
		return one(spaceEnd)
	}
	return []*regexp.Regexp{semicolonEnd, spaceEnd}
}

// valueBounds returns the position of the value with which a text begins, without its quotes.
func valueBounds(text string, ends []*regexp.Regexp) (from, to int) {
	quoted := len(quotedByEscaping.FindString(text))
	if n := len(quotedByDoubling.FindString(text)); quoted == 0 || ends[0] == semicolonEnd && n > quoted {
		quoted = n
	}

	// Of several possible ends the last one is taken. The end of the text is only the fallback.
	to = -1
	for _, end := range ends {
		at := quoted + end.FindStringIndex(text[quoted:])[0]
		for end == spaceEnd && at < len(text) && strings.HasSuffix(text[:at], `\`) { // escaped
			at += 1 + end.FindStringIndex(text[at+1:])[0]
		}
		if quoted > 0 && at == quoted {
			return 1, quoted - 1
		}
		if at < len(text) {
			to = max(to, at)
		}
	}

	if to < 0 {
		return 0, len(text)
	}
	return 0, to
}
