package crash

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

// A kindRule recognizes a kind of crash. Its kind may refer to the groups of its pattern.
type kindRule struct {
	pattern *regexp.Regexp
	kind    string
}

// assertionRules match failed assertions. The condition is source code, so it is the same in each
// run.
var assertionRules = []kindRule{
	{re(`==> \S+:\d+ '(.+)' is not true`), "failed assertion '$1'"},
	{re("Assertion [`'](.+)' failed"), "failed assertion '$1'"},
	{re(`Assertion failed: (.+) \(.+: .+: \d+\)`), "failed assertion '$1'"},
	{re(`(?:\nassertion failed|Failing assertion): (.+)`), "failed assertion '$1'"},
	{re(`TRAP: \w+ ?\w*\("(.+?)"`), "failed assertion '$1'"},
	{re(`Check failed: (\S+(?: [<>=!]=? \S+)?)`), "failed assertion '$1'"},
}

// kindRules has the kinds of crash for each format. The first rule that matches counts. A kind
// leaves out the rest of the message, which often has keys, addresses or the text of other errors.
var kindRules = map[*traceFormat][]kindRule{
	&goTrace: {
		{re(`^.*nil pointer dereference`), "nil dereference"},
		{re(`^.*runtime error: ([a-z :]+)`), "$1"},
		{re(`^panic: (assignment to entry in nil map|interface conversion|\w+ \w+ closed channel)`), "$1"},
		{re(`^fatal error: concurrent map`), "concurrent map access"},
		{re(`^fatal error: ([\w :]+)`), "$1"},
		{re(`^.*panic`), "panic"},
	},
	&javaTrace:   {{re(`(?m)^(?:Exception in thread ".*?" )?(?:\w+\.)*([A-Z][\w$]*)(?::|$)`), "$1"}},
	&pythonTrace: {{re(`\n(?: +\| )?(?:[\w<>]+\.)*(\w+)(?m::|$)`), "$1"}},
	&rustTrace: {
		{re("called `(\\w+::unwrap)\\(\\)`"), "failed $1"},
		{re(`index out of bounds|attempt to \w+ (with overflow|by zero)`), "$0"},
		{re("assertion `left"), "failed assertion"},
		{re(`panicked at`), "panic"},
	},
	&erlangTrace: {
		{re(`\*\* \(([\w.]+Error)\)`), "$1"},
		{re(`no match of right hand`), "badmatch"},
		{re(`no (function|case) clause`), "${1}_clause"},
		{re(`bad argument`), "badarg"},
		{re(`\b(bad(match|arg|arith|key|map)|(function|case|if)_clause|undef)\b`), "$1"},
		{re(`^`), "error"},
	},
	&nativeTrace: {
		{re(`Sanitizer: (?:attempting |detected )?(data race|memory leaks|[\w-]+)`), "$1"},
		{re(`Guru Meditation`), "panic"},
		{re(`^terminate called .*'(.+)'`), "$1"},
	},
}

func firstMatchingKind(rules []kindRule, text string) string {
	for _, r := range rules {
		if at := r.pattern.FindStringSubmatchIndex(text); at != nil {
			return strings.Trim(string(r.pattern.ExpandString(nil, r.kind, text, at)), " :")
		}
	}
	return ""
}

// crashKind says what has gone wrong, such as "nil dereference", or returns "".
func crashKind(report string, s callStack) string {
	if s.format == &javaTrace || isTraceback(s.cause) {
		return firstMatchingKind(kindRules[s.format], s.cause)
	}
	return cmp.Or(firstMatchingKind(assertionRules, report),
		firstMatchingKind(kindRules[s.format], report), signalIn(report))
}

var (
	signalWords = map[string]string{
		"Segmentation fault": "SIGSEGV", "Abort": "SIGABRT", "Bus error": "SIGBUS",
		"Illegal instruction": "SIGILL", "Floating point exception": "SIGFPE",
	}
	signalMention = re(`\b(?:SIG)?(SEGV|ABRT|BUS|ILL|FPE)\b|\bsignal[:= (\[]+(4|6|7|8|11)\b|` +
		`Segmentation fault|Abort|Bus error|Illegal instruction|Floating point exception`)
)

// signalIn returns the first signal that a text mentions, such as SIGSEGV, or "".
func signalIn(text string) string {
	m := signalMention.FindStringSubmatch(text)
	if m == nil {
		return ""
	}
	number, _ := strconv.Atoi(m[2]) // 0 if the signal has a name
	return cmp.Or(crashSignals[number], signalWords[m[0]], "SIG"+m[1])
}
