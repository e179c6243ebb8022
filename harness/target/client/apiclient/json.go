package apiclient

import (
	"bytes"
	"encoding/json"
	"slices"
)

// decodeJSON returns the value of a JSON text. Numbers keep all their digits.
func decodeJSON(text []byte) (value any, valid bool) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	valid = json.Valid(text) && decoder.Decode(&value) == nil
	return value, valid
}

func encodeJSON(value any) []byte {
	text, _ := json.Marshal(value) // values are decoded JSON, strings and finite numbers
	return text
}

// textOf returns a string as it is, nothing for null, and any other value as JSON.
func textOf(value any) string {
	if text, isString := value.(string); isString || value == nil {
		return text
	}
	return string(encodeJSON(value))
}

// isEmpty reports whether the text of a value is one that encoders of JSON may leave out.
func isEmpty(text string) bool { return slices.Contains([]string{"", "false", "0", "[]", "{}"}, text) }
