package apiclient

import (
	"context"
	"regexp"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/yamlfile"
)

// A RedisConn sends commands in the wire format of Redis.
type RedisConn interface {
	// Send sends a command once. The reply is nil, a string, an int64, a list of these as []any, or
	// an error that the server has sent, also within a list.
	Send(ctx context.Context, words []string) (reply any, err error)
	Close() error
}

// commandSeparatorPattern matches what ends a command in a script.
var commandSeparatorPattern = regexp.MustCompile(`[\r\n]|;\s|\s&&\s`)

// parseRedisCall parses a command: a text with spaces between its words, or a list of words.
func (p *parser) parseRedisCall(function *yamlfile.Node) (words []textTemplate) {
	call := function.Values["call"]
	for _, field := range []string{"body", "headers"} {
		if n := function.Values[field]; n != nil {
			p.addf(n.Line, "a command of Redis has no %s: write all its words in call", field)
		}
	}

	for _, item := range call.Items {
		words = append(words, p.parseTemplate(item.Line, p.parseText(item)))
	}
	if commandSeparatorPattern.MatchString(strings.TrimSpace(call.Text)) {
		p.addf(call.Line, "call: it is sent as one command, so it cannot have several lines, ; or &&: write a list "+
			"of words if the store expects those, and a client program to send several commands")
	}
	for word := range strings.FieldsSeq(call.Text) {
		if strings.ContainsAny(word[:1], `"'`) {
			p.addf(call.Line, "call: quotes would be sent, so write a list of words, as in [EVAL, 'return 1', 0]")
		}
		words = append(words, p.parseTemplate(call.Line, word))
	}

	if len(words) == 0 || len(words[0]) != 1 || words[0][0].variable != "" {
		p.addf(call.Line, "call: want a command and its arguments, such as GET $key")
	}
	return words
}

// ScansByCursor reports whether listings use SCAN or one of its variants, such as HSCAN. Their
// COUNT is only a hint, and they may return a key more than once.
func (api *API) ScansByCursor() bool { return api.description.functions[harness.Scan].isCursorScan() }

// scanCommandPattern also matches the commands of modules, such as DM.SCAN.
var scanCommandPattern = regexp.MustCompile(`(?i)^(\w+\.)?[HSZ]?SCAN$`)

func (f *function) isCursorScan() bool {
	if f == nil || len(f.words) == 0 {
		return false
	}
	command, _ := f.words[0].fill(nil)
	return scanCommandPattern.MatchString(command)
}

type redisTransport struct {
	RedisConn
	functions map[string]*function
}

func (t redisTransport) send(ctx context.Context, name string, v variables) (exchange, error) {
	f := t.functions[name]
	var words []string
	for _, template := range f.words {
		if word, complete := template.fill(v); complete {
			words = append(words, word)
		}
	}
	e := exchange{function: f, request: strings.Join(words, " ")}

	reply, err := t.Send(ctx, words)
	if err != nil {
		return e, err
	}

	e.answer = &answer{status: "OK", meaning: statusSuccess, body: textOf(reply), message: reply, hasMessage: true}
	if failure, isError := reply.(error); isError {
		status, _, _ := strings.Cut(failure.Error(), " ")
		e.answer = &answer{status: status, meaning: meaningOfRedisError(failure.Error()), body: failure.Error()}
	}
	return e, nil
}

// Errors in the words of Redis: processCommand in src/server.c, and clusterRedirectClient in
// src/cluster.c.
var (
	redisNotUnderstoodPattern = regexp.MustCompile(`^ERR (unknown command|wrong number of arguments)`)
	redisRedirectPattern      = regexp.MustCompile(`^(MOVED|ASK) \d+ `)
	redisForbiddenPattern     = regexp.MustCompile(`^(NOAUTH|WRONGPASS|NOPERM|DENIED) `)
)

// meaningOfRedisError never takes an error for a proof that a write has failed, because a proxy may
// pass on that of one replica.
func meaningOfRedisError(text string) statusMeaning {
	switch {
	case redisNotUnderstoodPattern.MatchString(text):
		return statusNotUnderstood
	case redisRedirectPattern.MatchString(text):
		return statusRedirect
	case redisForbiddenPattern.MatchString(text):
		return statusForbidden
	}
	return statusError
}
