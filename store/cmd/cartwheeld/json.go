package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// jsonRoute serves a method as a POST whose body and reply are its messages in JSON.
func jsonRoute[Request, Reply any](call unaryMethod[Request, Reply]) routeHandler {
	return func(w http.ResponseWriter, r *http.Request, body []byte) error {
		if r.Method != http.MethodPost {
			return methodNotAllowed(w, http.MethodPost)
		}

		request := new(Request)
		if err := decodeBodyAndQuery(r, body, any(request).(proto.Message)); err != nil {
			return err
		}

		ctx := r.Context()
		if seconds := r.Header.Get("X-Server-Timeout"); seconds != "" {
			timeout, err := time.ParseDuration(seconds + "s")
			if err != nil || timeout < 0 {
				return httpErrorf(http.StatusBadRequest, "X-Server-Timeout %.40q: want seconds", seconds)
			}
			var cancel func()
			ctx, cancel = context.WithTimeout(ctx, timeout)
			defer cancel()
		}

		reply, err := call(ctx, request)
		if err != nil {
			return err
		}
		return sendJSON(w, http.StatusOK, any(reply).(proto.Message))
	}
}

// decodeBodyAndQuery fills m from the body, and then from parameters such as options.w=3.
func decodeBodyAndQuery(r *http.Request, body []byte, m proto.Message) error {
	// The charset makes no difference: all names and values of requests are ASCII.
	if given := r.Header.Get("Content-Type"); given != "" {
		if media, _, _ := mime.ParseMediaType(given); media != "application/json" {
			return httpErrorf(http.StatusUnsupportedMediaType,
				"Content-Type %.80q: want application/json, as curl --json sets it", given)
		}
	}

	query, err := parseQuery(r)
	if err != nil {
		return err
	}

	if len(body) > 0 {
		if err := (strictProtoJSON{}).Unmarshal(body, m); err != nil {
			return httpErrorf(http.StatusBadRequest, "%v", err)
		}
	} else if len(query) == 0 {
		return httpErrorf(http.StatusBadRequest, "the body is empty: want a JSON object, at least {}")
	}

	for _, name := range slices.Sorted(maps.Keys(query)) {
		if err := setField(m, name, query.Get(name)); err != nil {
			return httpErrorf(http.StatusBadRequest,
				"parameter %.40q: want a field of the message, such as options.n=3: %v", name, err)
		}
	}
	return nil
}

// parseQuery returns the query of a request, in which no name occurs twice.
func parseQuery(r *http.Request) (url.Values, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, httpErrorf(http.StatusBadRequest, "the query: %v", err)
	}
	for name, values := range query {
		if len(values) > 1 {
			return nil, httpErrorf(http.StatusBadRequest, "parameter %.40q is given twice", name)
		}
	}
	return query, nil
}

// setField sets the field of m that a path such as options.w names.
func setField(m proto.Message, path, text string) error {
	names := strings.SplitN(path, ".", 2) // no request is nested deeper
	set := func(value any) error {
		for _, name := range slices.Backward(names) {
			value = map[string]any{name: value}
		}
		object, err := json.Marshal(value)
		if err != nil {
			return err
		}
		part := m.ProtoReflect().New().Interface()
		if err := (strictProtoJSON{}).Unmarshal(object, part); err != nil {
			return err
		}
		proto.Merge(m, part)
		return nil
	}

	err := set(text)
	if err != nil && set(json.Number(text)) == nil { // the number of an enum has no quotes
		return nil
	}
	return err
}

// strictProtoJSON is the JSON mapping of Protocol Buffers, but refuses input that protojson would
// misread. It also refuses unknown fields, because a put with a misspelled context would replace
// nothing.
type strictProtoJSON struct{ name string }

// Name implements connect.Codec.
func (s strictProtoJSON) Name() string { return s.name }

// Marshal returns one line of compact JSON. protojson alone varies its whitespace on purpose.
func (strictProtoJSON) Marshal(m any) ([]byte, error) {
	text, err := protojson.Marshal(m.(proto.Message))
	if err != nil {
		return nil, err
	}
	var line bytes.Buffer
	if err := json.Compact(&line, text); err != nil {
		return nil, err
	}
	line.WriteByte('\n')
	return line.Bytes(), nil
}

// Unmarshal reads a message. A byte order mark is skipped.
func (strictProtoJSON) Unmarshal(text []byte, to any) error {
	text, m := bytes.TrimPrefix(text, []byte("\ufeff")), to.(proto.Message)
	if bytes.IndexByte(text, 0) >= 0 {
		return errors.New("the body is not in UTF-8")
	}
	if err := protojson.Unmarshal(text, m); err != nil {
		if strings.Contains(err.Error(), "for bytes field") {
			return fmt.Errorf("%.200s: want base64", err)
		}
		return fmt.Errorf("%.200s", err) // it may quote the whole body
	}

	var object map[string]any // small, since it has only the fields of m
	if err := json.Unmarshal(text, &object); err != nil {
		return err
	}
	return checkBase64Fields(object, m.ProtoReflect().Descriptor().Fields())
}

// checkBase64Fields refuses base64 that protojson reads with a loss. It ignores the spare bits of
// the last character, so that the keys "order1" and "order2" would be the same.
func checkBase64Fields(object map[string]any, fields protoreflect.FieldDescriptors) error {
	for name, value := range object {
		field := cmp.Or(fields.ByJSONName(name), fields.ByTextName(name))
		if field == nil {
			continue
		}
		if inner, ok := value.(map[string]any); ok && field.Message() != nil {
			if err := checkBase64Fields(inner, field.Message().Fields()); err != nil {
				return err
			}
		}
		if text, ok := value.(string); ok && field.Kind() == protoreflect.BytesKind {
			// Base64 decoders skip line breaks. Allow them only in a value, where tools wrap long
			// lines.
			if _, err := decodeBase64(text); err != nil || name != "value" && strings.ContainsAny(text, "\r\n") {
				return fmt.Errorf("%s: %.40q is not canonical base64: encode it, or use %sKEY", name, text, keysPath)
			}
		}
	}
	return nil
}

var toURLAlphabet = strings.NewReplacer("+", "-", "/", "_")

// decodeBase64 accepts both alphabets, with or without padding. Spare bits must be zero.
func decodeBase64(text string) ([]byte, error) {
	text = toURLAlphabet.Replace(strings.TrimRight(text, "=\r\n"))
	return base64.RawURLEncoding.Strict().DecodeString(text)
}
