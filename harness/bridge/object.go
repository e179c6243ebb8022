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
)

// A mistake describes what is wrong with a line of output. Its text completes the sentence "the
// client printed LINE, which ...".
type mistake struct {
	what   string
	remedy string // optional; replaces the rule's general advice
	syntax bool   // the line is not JSON
}

func (m *mistake) Error() string { return m.what }

const asBytes = `write such a value as {"bytes":"<base64>"} instead of {"value":...}`

// An object is a parsed JSON object, such as a line of output or a sibling in it.
type object map[string]json.RawMessage

// objectOf parses an object that may have only the given fields. A null counts as a missing field.
func objectOf(text []byte, names []string) (o object, err error) {
	if !utf8.Valid(text) {
		return nil, &mistake{what: "is not UTF-8", remedy: asBytes}
	}
	err = json.Unmarshal(text, &o)
	var syntax *json.SyntaxError
	if errors.As(err, &syntax) {
		m := &mistake{what: "is not JSON: " + syntax.Error(), syntax: true}
		if strings.Contains(m.what, "after top-level value") {
			m.remedy = "write one line per answer"
		}
		return nil, m
	}
	if err != nil || o == nil {
		return nil, &mistake{what: "is not an object: want {...}", syntax: true}
	}
	for _, name := range slices.Sorted(maps.Keys(o)) {
		if !slices.Contains(names, name) {
			return nil, &mistake{
				what:   fmt.Sprintf("has an unknown field %q", name),
				remedy: cmp.Or(fieldAdvice[name], "its fields are "+strings.Join(names, ", ")),
			}
		}
	}
	maps.DeleteFunc(o, func(_ string, raw json.RawMessage) bool { return string(raw) == "null" })
	return o, nil
}

// read parses a field into to, if the field exists.
func (o object) read(name, want string, to any) error {
	raw, ok := o[name]
	if !ok || json.Unmarshal(raw, to) == nil {
		return nil
	}
	m := &mistake{what: fmt.Sprintf("does not have %s in %q", want, name)}
	if want == "text" {
		m.remedy = `put text in quotes: "5", and a set or list as "{\"items\":[\"1\",\"2\"]}"`
	}
	return m
}

// text is [object.read] for strings. It refuses half of a surrogate pair, which JSON can express
// but text cannot contain. Programs write it when they treat binary data as text.
func (o object) text(name string, to *string) error {
	if err := o.read(name, "text", to); err != nil {
		return err
	}
	raw := o[name]
	if strings.ContainsRune(*to, utf8.RuneError) && !bytes.ContainsRune(raw, utf8.RuneError) &&
		!bytes.Contains(bytes.ToLower(raw), []byte(`\ufffd`)) {
		return &mistake{
			what:   "has an unpaired surrogate, as from bytes that are not UTF-8",
			remedy: asBytes,
		}
	}
	return nil
}
