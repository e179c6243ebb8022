package edn

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// emptyString is the empty string. It keeps its quotes, because without them it would be nil.
const emptyString = `""`

// valueToString converts the value of a key to a string, in the same way for writes and reads.
// Lists, vectors and sets of elements become {"items":[...]}, which is how our workloads write
// them.
func valueToString(value []byte) (string, error) {
	value = bytes.TrimSpace(value)
	if !bytes.HasPrefix(value, []byte("[")) && !bytes.HasPrefix(value, []byte("(")) &&
		!bytes.HasPrefix(value, []byte("#{")) {
		return elementToString(value)
	}

	all, ok := collectionItems(value)
	if !ok {
		return "", fmt.Errorf("value %.60s: brackets do not match", value)
	}

	items := make([]string, len(all))
	for i, item := range all {
		var err error
		if items[i], err = elementToString(item); err != nil {
			return "", err
		}
	}

	if value[0] == '#' {
		slices.Sort(items)
	}
	b, err := json.Marshal(map[string]any{"items": items})
	return string(b), err
}

// elementToString converts a value to a string: only equal values give equal strings. Strings
// lose their quotes unless they look like a number or a keyword.
func elementToString(value []byte) (string, error) {
	value = bytes.TrimSpace(value)
	switch {
	case len(value) == 0:
		return "", errors.New("no value")
	case string(value) == "nil":
		return "", nil
	}
	s, err := canonicalForm(value)
	if err != nil || s[0] != '"' || isVerbatimEDN(s) {
		return s, err
	}
	return unquoteString(s)
}

// canonicalForm returns the canonical text of a form: single spaces, lists as vectors, and the
// entries of sets and maps sorted.
func canonicalForm(form []byte) (string, error) {
	value := stripTag(form)
	tag := strings.TrimSpace(string(form[:len(form)-len(value)]))
	switch {
	case len(value) > 0 && value[0] == '"':
		s, err := unquoteString(string(value))
		if t, convertErr := time.Parse(time.RFC3339Nano, s); convertErr == nil && tag == "#inst" {
			s = t.UTC().Format(time.RFC3339Nano)
		}
		return tag + quoteString(s), err
	case len(value) == 0 || bytes.IndexByte([]byte("([{#"), value[0]) < 0,
		bytes.HasPrefix(value, []byte("##")): // ##NaN, ##Inf
		canonical, _ := canonicalNumber(string(value))
		return tag + canonical, nil
	}

	all, ok := collectionItems(value)
	if !ok {
		return "", fmt.Errorf("value %.60s: brackets do not match", form)
	}

	words := make([]string, 0, len(all))
	for _, item := range all {
		word, err := canonicalForm(item)
		if err != nil {
			return "", err
		}
		words = append(words, word)
	}

	open, shut := string(value[:1]), string(value[len(value)-1:])
	switch {
	case value[0] == '(': // equal to a vector
		open, shut = "[", "]"
	case value[0] == '#':
		open = "#{"
		slices.Sort(words)
	case value[0] == '{' && len(words)%2 == 0:
		var entries []string
		for entry := range slices.Chunk(words, 2) {
			entries = append(entries, strings.Join(entry, " "))
		}
		slices.Sort(entries)
		words = entries
	}
	return tag + open + strings.Join(words, " ") + shut, nil
}

// stringToEDN is the inverse of valueToString for values that are not collections.
func stringToEDN(s string) string {
	switch {
	case s == "":
		return "nil"
	case isVerbatimEDN(s):
		return s
	}
	return quoteString(s)
}
