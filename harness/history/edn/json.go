package edn

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"math"
	"regexp"
	"strconv"
	"strings"

	"cartwheel/harness/history"
)

// jepsenJSONPattern matches Jepsen's field "type", which our own histories call "kind".
var jepsenJSONPattern = regexp.MustCompile(`"type"\s*:\s*":?(invoke|ok|fail|info)"`)

// IsJSON reports whether the beginning of a file looks like a history with Jepsen's fields in JSON.
func IsJSON(head []byte) bool {
	head = bytes.TrimLeft(head, " \t\r\n["+history.ByteOrderMark)
	return bytes.HasPrefix(head, []byte("{")) && jepsenJSONPattern.Match(head)
}

// LoadJSON is [Load] for a history with Jepsen's fields in JSON, on lines or in an array.
func LoadJSON(r io.Reader, o Options) (*History, error) {
	all := new(packedRecords)
	err := history.Values(r, func(line int, object jsontext.Value) error {
		rec := opRecord{line: line}
		in := jsontext.NewDecoder(bytes.NewReader(object))
		if t, err := in.ReadToken(); err != nil || t.Kind() != '{' {
			return errors.New("not an operation: want a JSON object")
		}

		for in.PeekKind() == '"' {
			name, err := in.ReadToken()
			if err != nil {
				return err
			}
			key := ":" + strings.TrimPrefix(name.String(), ":")
			value, err := jsonToEDN(in)
			if err != nil {
				return err
			}
			if at := rec.fieldForKey(key); at != nil && (value != "nil" || key == ":process") {
				*at = []byte(value)
			}
		}

		all.add(&rec)
		return rec.validate()
	})

	notes, err := history.CutShort(err, all.count)
	if err != nil {
		return nil, err
	}
	return newHistory(all, notes, o), nil
}

// jsonToEDN reads the next value and writes it as EDN.
func jsonToEDN(in *jsontext.Decoder) (string, error) {
	t, err := in.ReadToken()
	if err != nil {
		return "", err
	}

	switch t.Kind() {
	case 'n':
		return "nil", nil
	case '"':
		return jsonStringToEDN(t.String()), nil
	case '0':
		return trimZeroFraction(t.String()), nil
	case '[', '{':
		open, shut := "[", "]"
		if t.Kind() == '{' {
			open, shut = "{", "}"
		}
		var items []string
		for in.PeekKind() != ']' && in.PeekKind() != '}' {
			item, err := jsonToEDN(in)
			if err != nil {
				return "", err
			}
			items = append(items, item)
		}
		_, err := in.ReadToken()
		return open + strings.Join(items, " ") + shut, err
	default:
		return t.String(), nil
	}
}

// jsonStringToEDN converts a JSON string to EDN. Programs without types sometimes write the number
// 1 as "1", so in JSON the two count as equal.
func jsonStringToEDN(s string) string {
	if canonical, ok := canonicalNumber(s); ok && canonical == s {
		return trimZeroFraction(s)
	}
	return quoteString(s)
}

// trimZeroFraction converts 1.0 to 1. JSON has only one number type, and programs format it
// differently.
func trimZeroFraction(number string) string {
	if f, err := strconv.ParseFloat(number, 64); err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53 {
		return strconv.FormatInt(int64(f), 10)
	}
	return number
}
