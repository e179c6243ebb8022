package bridge

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"cartwheel/harness"
)

// A formatError describes what is wrong with a line of output. Its text completes the sentence "the
// client printed LINE, which ...".
type formatError struct {
	problem       string
	remedy        string            // optional; replaces the rule's general advice
	isSyntaxError bool              // the line is not JSON
	kind          harness.ErrorKind // optional
}

func (e *formatError) Error() string { return e.problem }

const asBytes = `write such a value as {"bytes":"<base64>"} instead of {"value":...}`

// A jsonObject is a parsed JSON object, such as a line of output or a sibling in it.
type jsonObject map[string]json.RawMessage

// parseObject parses an object that may have only the given fields. A null counts as a missing
// field.
func parseObject(text []byte, names []string) (o jsonObject, err error) {
	if !utf8.Valid(text) {
		return nil, &formatError{problem: "is not UTF-8", remedy: asBytes}
	}

	err = json.Unmarshal(text, &o)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		e := &formatError{problem: "is not JSON: " + syntax.Error(), isSyntaxError: true}
		if strings.Contains(e.problem, "after top-level value") {
			e.remedy = "write one line per answer"
		}
		return nil, e
	}
	if err != nil || o == nil {
		return nil, &formatError{problem: "is not an object: want {...}", isSyntaxError: true}
	}

	for _, name := range slices.Sorted(maps.Keys(o)) {
		if !slices.Contains(names, name) {
			return nil, &formatError{
				problem: fmt.Sprintf("has an unknown field %q", name),
				remedy:  cmp.Or(wrongFieldAdvice[name], "its fields are "+strings.Join(names, ", ")),
			}
		}
	}

	maps.DeleteFunc(o, func(_ string, raw json.RawMessage) bool { return string(raw) == "null" })
	return o, nil
}

// readField parses a field into to, if the field exists.
func (o jsonObject) readField(name, want string, to any) error {
	raw, ok := o[name]
	if !ok || json.Unmarshal(raw, to) == nil {
		return nil
	}
	e := &formatError{problem: fmt.Sprintf("does not have %s in %q", want, name)}
	if want == "text" {
		e.remedy = `put text in quotes: "5", and a set or list as "{\"items\":[\"1\",\"2\"]}"`
	}
	return e
}

// readString is [jsonObject.readField] for strings. It refuses half of a surrogate pair, which JSON
// can express but text cannot contain. Programs write it when they treat binary data as text.
func (o jsonObject) readString(name string, to *string) error {
	if err := o.readField(name, "text", to); err != nil {
		return err
	}
	raw := o[name]
	if strings.ContainsRune(*to, utf8.RuneError) && !bytes.ContainsRune(raw, utf8.RuneError) &&
		!bytes.Contains(bytes.ToLower(raw), []byte(`\ufffd`)) {
		return &formatError{
			problem: "has an unpaired surrogate, as from bytes that are not UTF-8",
			remedy:  asBytes,
		}
	}
	return nil
}
