package bridge

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"cartwheel/harness"
	"cartwheel/harness/history/errorkind"
)

// A clientResponse is a client's parsed response to an operation.
type clientResponse struct {
	kind    harness.Kind
	error   string
	reading harness.Reading
}

// The fields that are allowed in a client's responses.
var (
	responseFields = []string{
		"kind", "siblings", "token", "write", "error", "result", "keys", "next", "owners", "fields",
	}
	siblingFields  = []string{"value", "bytes", "tombstone", "write"}
	greetingFields = []string{"protocol", "can", "contexts", "doubles", "collects", "decrements", "rewrites", "overwrites"}
)

// wrongFieldAdvice says what to write in place of the wrong fields that clients often use.
var wrongFieldAdvice = map[string]string{
	"value":   `write the result of a get as "siblings":[{"value":"a"}]`,
	"values":  `write the result of a get as "siblings":[{"value":"a"},{"value":"b"}]`,
	"items":   `a set or list is one sibling: "siblings":[{"value":"{\"items\":[\"1\",\"2\"]}"}]`,
	"f":       `an answer does not repeat the operation: {"kind":"ok"}`,
	"key":     `an answer does not repeat the operation: {"kind":"ok"}`,
	"type":    `the outcome is "kind": ok, fail or info`,
	"status":  `the outcome is "kind": ok, fail or info`,
	"ok":      `the outcome is "kind": ok, fail or info`,
	"message": `put the reason for fail or info into "error"`,
	"context": `return the causal context as "token"; "context" is a field of requests`,
}

// parseResponse reads the answer to an operation.
func parseResponse(text string, mask func(string) string) (clientResponse, error) {
	r, err := decodeResponse(text)
	if err != nil {
		return clientResponse{}, asViolation(err, mask(text), RuleResponseFormat)
	}
	return r, nil
}

func decodeResponse(text string) (r clientResponse, err error) {
	o, err := parseObject([]byte(text), responseFields)
	if err != nil {
		return r, err
	}

	var kind string
	var siblings []json.RawMessage
	var page harness.Listing
	var fields map[string]*string
	for _, err := range []error{
		o.readString("kind", &kind), o.readField("siblings", "a list", &siblings),
		o.readBase64("token", &r.reading.Token),
		o.readString("write", &r.reading.Write), o.readString("error", &r.error),
		o.readField("keys", "a list of texts", &page.Keys), o.readString("next", &page.Next),
		o.readField("owners", "a list of texts", &r.reading.Owners),
		o.readField("fields", "an object of texts", &fields),
	} {
		if err != nil {
			return r, err
		}
	}

	r.kind, r.reading.Result = harness.Kind(kind), o["result"]
	if len(page.Keys) > 0 || page.Next != "" {
		r.reading.Listing = &page
	}
	if fields != nil {
		r.reading.Fields = make(map[string]string)
	}

	for name, value := range fields {
		if value != nil {
			r.reading.Fields[name] = *value
		}
	}

	for _, raw := range siblings {
		v, err := parseSibling(raw)
		if err != nil {
			return r, err
		}
		r.reading.Siblings = append(r.reading.Siblings, v)
	}
	return r, r.validate()
}

func (c clientResponse) validate() error {
	switch {
	case c.kind == "":
		return &formatError{problem: `has no "kind"`, remedy: `say "kind":"ok", "fail" or "info"`}
	case !slices.Contains([]harness.Kind{harness.OK, harness.Fail, harness.Info}, c.kind):
		return &formatError{
			problem: fmt.Sprintf("has the unknown kind %s", quoteOutput(string(c.kind))),
			remedy:  "ok: it took effect; fail: it certainly had none; info: it is indeterminate",
		}
	case c.kind == harness.OK && c.error != "":
		return &formatError{
			problem: "is ok and has an error",
			remedy:  "an operation with an error is info, or fail if it certainly had no effect",
		}
	}
	return nil
}

// checkFieldsFor returns a mistake if the answer has a field that belongs to another function.
func (c clientResponse) checkFieldsFor(op harness.Op) error {
	remedy := wrongFieldAdvice["value"]
	if op.Page != nil {
		remedy = `write a page as "keys":["a","b"], with "next":"TOKEN" unless it is the last`
	}
	if op.Fields != nil {
		remedy = `write the fields of a row as "fields":{"a":"1"}`
	}

	var field string
	var kind harness.ErrorKind
	switch r := c.reading; {
	case r.Result != nil && !op.IsCustom():
		field, kind = `a "result", which only custom functions have`, errorkind.UnexpectedResult
	case r.Siblings != nil && (op.Page != nil || op.Fields != nil):
		field = `"siblings"`
	case r.Listing != nil && op.Page == nil:
		field, remedy = `"keys" or "next", which only a scan has`, wrongFieldAdvice["key"]
	case len(r.Fields) > 0 && op.Fields == nil:
		field = `"fields", which only a read of a row has`
	case len(r.Owners) > 0 && op.F != harness.Owners:
		field, remedy = `"owners"`, "only the function owners has this field"
	default:
		return nil
	}
	return &formatError{problem: fmt.Sprintf("answers a %s with %s", op.F, field), remedy: remedy, kind: kind}
}

// asError converts an answer to an error. A conditional write that fails without a message means
// that the condition did not hold.
func (c clientResponse) asError(f string) error {
	switch {
	case c.kind == harness.OK:
		return nil
	case c.kind == harness.Fail && c.error == "" && (f == harness.CAS || f == harness.PutIfAbsent):
		return harness.ErrOtherValue
	case strings.TrimSpace(c.error) == "":
		c.error = fmt.Sprintf("the client answered %s and gave no reason", c.kind)
	}
	// Clients often pass on the body of an HTTP error, with its line break.
	return clientReportedError{text: strings.TrimSpace(c.error), fail: c.kind == harness.Fail}
}

func parseSibling(raw []byte) (v harness.Sibling, err error) {
	o, err := parseObject(raw, siblingFields)
	if err != nil {
		return v, err
	}

	var value []byte
	for _, err := range []error{
		o.readString("value", &v.Value), o.readBase64("bytes", &value), o.readField("tombstone",
			"true or false", &v.Tombstone),
		o.readString("write", &v.Write),
	} {
		if err != nil {
			return v, err
		}
	}

	_, text := o["value"]
	_, binary := o["bytes"]
	if binary {
		v.Value = Text(value)
	}

	if text == binary && (text || !v.Tombstone) {
		return v, &formatError{
			problem: "has a sibling without exactly one value",
			remedy:  `each has "value", or "bytes", or "tombstone":true; a missing key has none`,
		}
	}
	return v, nil
}

func (o jsonObject) readBase64(name string, to *[]byte) error {
	var text string
	if err := o.readString(name, &text); err != nil {
		return err
	}
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return &formatError{
			problem: fmt.Sprintf("has a %q that is not base64", name),
			remedy:  "encode it, in Python with base64.b64encode(b).decode()",
		}
	}
	*to = raw
	return nil
}

// binaryPrefix marks values that are not UTF-8. No workload writes text that begins with it.
const binaryPrefix = "\uFFFDbase64:"

// Text returns a value in the form that histories store. Valid UTF-8 is unchanged. Binary values,
// and text that begins with the marker for them, become that marker followed by base64, so
// distinct values stay distinct.
func Text(value []byte) string {
	if text := string(value); isText(text) {
		return text
	}
	return binaryPrefix + base64.StdEncoding.EncodeToString(value)
}

func isText(value string) bool {
	return utf8.ValidString(value) && !strings.HasPrefix(value, binaryPrefix)
}

// parseGreeting reads the first line of a client.
func parseGreeting(text string, mask func(string) string) (able harness.Abilities, err error) {
	o, err := parseObject([]byte(text), greetingFields)
	if err == nil {
		err = o.readField("can", "a list of functions", &able.Can)
	}

	if err == nil {
		const want = "true or false"
		err = cmp.Or(
			o.readField("contexts", want, &able.Contexts),
			o.readField("doubles", want, &able.MayApplyTwice),
			o.readField("collects", want, &able.CollectsTombstones),
			o.readField("decrements", want, &able.Decrements),
			o.readField("rewrites", want, &able.Rewrites),
			o.readField("overwrites", want, &able.Overwrites),
		)
	}
	if err != nil {
		return harness.Abilities{}, asViolation(err, mask(text), RuleGreetsFirst)
	}
	if string(o["protocol"]) != strconv.Itoa(Version) {
		return harness.Abilities{}, newViolation(RuleProtocolVersion,
			"the client greeted with "+quoteOutput(mask(text)),
			`say "protocol":1`)
	}

	known := strings.Join((harness.Basic | harness.Optional).Functions(), ", ")
	if len(able.Can) == 0 {
		return harness.Abilities{}, newViolation(
			RuleKnownFunctions,
			"the client lists no functions",
			`say "can":["get","put"]; there are `+known,
		)
	}

	for _, f := range able.Can {
		if isMisnamedFunction(f, able.Can) {
			return harness.Abilities{}, newViolation(RuleKnownFunctions,
				"the client lists the function "+quoteOutput(f),
				"there are "+known+", and the custom functions of workloads")
		}
	}
	return able, nil
}

// functionSynonyms are names that people write for standard functions.
var functionSynonyms = map[string]string{
	"read": harness.Get, "write": harness.Put, "set": harness.Put, "del": harness.Delete,
	"remove": harness.Delete,
}

// isMisnamedFunction reports whether a function name in a greeting is probably a mistake: it is
// reserved, malformed, or a synonym of a standard function that the client does not list.
func isMisnamedFunction(f string, functions []string) bool {
	meant := strings.ToLower(strings.TrimSpace(f))
	meant = cmp.Or(functionSynonyms[meant], meant)
	if harness.Basic.Of(meant) && !slices.Contains(functions, meant) {
		return true
	}
	return isReservedFunction(f) || strings.ContainsAny(f, ", ")
}

// isReservedFunction reports whether neither a client nor a workload may use a function's name.
func isReservedFunction(f string) bool { return !harness.Basic.Of(f) && !harness.Op{F: f}.IsCustom() }

// asViolation converts a mistake in a line of output to a [ProtocolError] for a rule.
func asViolation(err error, text, rule string) error {
	e, ok := errors.AsType[*formatError](err)
	if !ok {
		return err
	}

	b := newViolation(rule, fmt.Sprintf("the client printed %s, which %s", quoteOutput(text), e.problem), e.remedy)
	if e.isSyntaxError {
		b.Rule = RuleJSONLines
	}
	if e.kind != "" {
		b.cause = errorkind.Mark(e.kind, e)
	}

	switch {
	case b.Remedy != "":
	case strings.HasPrefix(text, "{'"):
		b.Remedy = "JSON has double quotes, in Python print(json.dumps(answer), flush=True)"
	case rule == RuleGreetsFirst:
		b.Remedy = greetingAdvice
	default:
		b.Remedy = printAdvice
	}
	return b
}
