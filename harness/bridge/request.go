package bridge

import (
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"cartwheel/harness"
)

// A clientRequest is an operation in the form that clients read.
type clientRequest struct {
	F       string  `json:"f"`
	Key     string  `json:"key"`
	Value   *string `json:"value,omitempty"`
	Element *string `json:"element,omitempty"`
	Context []byte  `json:"context,omitempty"`

	TTL   float64 `json:"ttl,omitempty"` // seconds
	Limit int     `json:"limit,omitempty"`
	After *string `json:"after,omitempty"`

	Names  []string           `json:"names,omitempty"`
	Fields map[string]*string `json:"fields,omitempty"`
	Create bool               `json:"create,omitempty"`

	Keys []string        `json:"keys,omitempty"`
	Args json.RawMessage `json:"args,omitempty"`
}

// newClientRequest converts an operation. Fields that the function needs are present even if they
// are empty.
func newClientRequest(op harness.Op) clientRequest {
	r := clientRequest{F: op.F, Key: op.Key, Context: op.Context, Keys: op.Keys, Args: op.Args}
	r.TTL = op.TTL.Seconds()
	if p := op.Page; p != nil {
		r.Key, r.Limit, r.After = p.Prefix, p.Limit, &p.After
	}

	if f := op.Fields; f != nil {
		r.Names = f.Names
		r.Fields = f.Values
		r.Create = f.Create
	}
	if harness.TakesValue.Of(op.F) && !op.IsCustom() || op.Value != "" {
		r.Value = &op.Value
	}
	if harness.TakesElement.Of(op.F) || op.Element != "" {
		r.Element = &op.Element
	}
	return r
}

// A lineWriter writes one request, with the end of its line.
type lineWriter func(io.Writer) error

func lineWriterFor(data []byte) lineWriter {
	return func(out io.Writer) error {
		_, err := out.Write(data)
		return err
	}
}

// encodeASCIIJSONLine encodes a value as a line of JSON. It uses only ASCII, so a client reads it
// correctly with any encoding of standard input.
func encodeASCIIJSONLine(value any) ([]byte, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return nil, fmt.Errorf("write a line for the client: %w", err)
	}

	out := make([]byte, 0, len(text)+1)
	for _, r := range string(text) {
		if r < utf8.RuneSelf {
			out = append(out, byte(r))
			continue
		}
		for _, unit := range utf16.Encode([]rune{r}) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	return append(out, '\n'), nil
}
