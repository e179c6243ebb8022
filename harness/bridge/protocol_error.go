package bridge

import (
	"fmt"
	"unicode/utf8"
)

// Rules of the protocol that the bridge itself checks. Package rules checks these and more.
const (
	RuleStarts          = "is a program that can be started"
	RuleGreetsFirst     = "greets with its first line, before it connects to the store"
	RuleProtocolVersion = "speaks version 1 of the protocol"
	RuleKnownFunctions  = "names functions that there are"
	RuleJSONLines       = "prints one JSON object a line, and nothing else"
	RuleResponseFormat  = "answers in the words of docs/HISTORY.md"
	RuleAnswersOnce     = "answers each operation once"
	RuleRunsUntilEOF    = "stays until its input ends"
	RuleExitsAtEOF      = "ends when its input ends"
)

// A ProtocolError is the error for a client program that violated a rule of the protocol.
type ProtocolError struct {
	Rule    string // what a client should do, for example "answers each operation once"
	Problem string // what this one did instead
	Remedy  string // how to correct it
	cause   error
}

// Unwrap returns the cause, if there is one: [context.DeadlineExceeded] if an answer was late.
func (b *ProtocolError) Unwrap() error { return b.cause }

func newViolation(rule, problem, remedy string) *ProtocolError {
	return &ProtocolError{Rule: rule, Problem: problem, Remedy: remedy}
}

// Error returns the problem, the rule and the remedy in one sentence.
func (b *ProtocolError) Error() string {
	if b.Rule == "" || b.Rule == RuleResponseFormat { // the released text of Words names a page that has moved
		return b.Problem + ": " + b.Remedy
	}
	return fmt.Sprintf("%s; a client %s: %s", b.Problem, b.Rule, b.Remedy)
}

// clientReportedError is an error that the client reported in its answer.
type clientReportedError struct {
	text string
	fail bool
}

func (s clientReportedError) Error() string  { return s.text }
func (s clientReportedError) Definite() bool { return s.fail }

// quoteOutput quotes a client's output for an error message, shortened to 120 bytes.
func quoteOutput(text string) string {
	const most = 120
	if len(text) <= most {
		return fmt.Sprintf("%q", text)
	}
	cut := most
	for cut > 0 && !utf8.RuneStart(text[cut]) {
		cut--
	}
	return fmt.Sprintf("%q and %d bytes more", text[:cut], len(text)-cut)
}

const (
	printAdvice = `write an answer such as {"kind":"ok"}, with a newline; ` +
		`write log messages to standard error, in Python print(..., file=sys.stderr)`
	greetingAdvice = `print {"protocol":1,"can":["get","put"]} first, with a newline, ` +
		`and flush it, in Python print(..., flush=True)`
	answerAdvice = `an answer counts only when its line has ended and is flushed`
	hangAdvice   = `it has answered before, so the store may hang or be slow`
)
