package edn

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"regexp"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/history/txn"
)

// keywordName matches the names that can be written as keywords.
var keywordName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.?!-]*$`)

// formatCustomOp returns the function and the value of a custom operation.
func formatCustomOp(op harness.Op) (f, value string, err error) {
	if !keywordName.MatchString(op.F) {
		return "", "", fmt.Errorf("the function %q cannot be written as a keyword", op.F)
	}

	payload := op.Args
	if op.Kind == harness.OK && len(op.Result) > 0 {
		payload = op.Result
	}
	if len(payload) == 0 {
		return op.F, "nil", nil
	}

	var out strings.Builder
	if steps := []txn.MicroOp(nil); op.F == txn.Txn && json.Unmarshal(payload, &steps) == nil {
		value, err = formatMicroOps(steps)
		return op.F, value, err
	}
	err = writeJSONAsEDN(&out, jsontext.NewDecoder(bytes.NewReader(payload)))
	return op.F, out.String(), err
}

// formatKeyFields returns the fields for the keys of a custom operation.
func formatKeyFields(op harness.Op) string {
	keys := make([]string, len(op.Keys))
	for i, key := range op.Keys {
		keys[i] = quoteString(key)
	}
	switch {
	case len(keys) > 0:
		return ", :keys [" + strings.Join(keys, " ") + "]"
	case op.Key != "":
		return ", :key " + quoteString(op.Key)
	}
	return ""
}

// writeJSONAsEDN writes one JSON value as EDN. Names in objects become keywords where they can.
func writeJSONAsEDN(out *strings.Builder, in *jsontext.Decoder) error {
	for {
		within, before := in.StackIndex(in.StackDepth())
		token, err := in.ReadToken()
		if err != nil {
			return fmt.Errorf("convert JSON: %w", err)
		}

		kind, text := token.Kind(), token.String()
		if before > 0 && kind != '}' && kind != ']' {
			out.WriteByte(' ')
		}

		switch {
		case kind == 'n':
			text = "nil"
		case kind == '"' && within == '{' && before%2 == 0 && keywordName.MatchString(text):
			text = ":" + text
		case kind == '"':
			text = quoteString(text)
		}

		if out.WriteString(text); in.StackDepth() == 0 {
			return nil
		}
	}
}
