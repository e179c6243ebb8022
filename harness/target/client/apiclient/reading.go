package apiclient

import (
	"encoding/base64"
	"strings"
	"unicode/utf8"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
)

// reading returns the siblings and the context in the answer to a read. The token is the context
// as JSON, so that reports can show it.
func (f *function) reading(a *answer, notFound bool) (r harness.Reading, err error) {
	var context any
	if f.context != nil {
		context, _ = a.lookUp(f.context, a.message)
	}

	// The answer for a deleted key may still have tombstones and their clocks.
	versions, err := f.versionsIn(a)
	if err != nil && !notFound {
		return r, err
	}

	for _, version := range versions {
		if f.clock != nil {
			clock, _ := a.lookUp(f.clock, version)
			if context, err = mergeClocks(context, clock); err != nil {
				return harness.Reading{}, mismatchf("%s is no vector clock: %v", f.clock.text, err)
			}
		}

		if f.isTombstone(a, version) {
			r.Siblings = append(r.Siblings, harness.Sibling{Tombstone: true})
		} else if !notFound {
			siblings, err := f.valuesOf(a, version)
			if err != nil {
				return harness.Reading{}, err
			}
			r.Siblings = append(r.Siblings, siblings...)
		}
	}

	r.Token, err = f.tokenFor(a, context, len(r.Siblings) > 0 && !notFound)
	return r, err
}

// versionsIn returns the parts of an answer that each hold one sibling.
func (f *function) versionsIn(a *answer) ([]any, error) {
	if f.siblings == nil {
		return []any{a.message}, nil
	}

	for _, p := range f.siblings {
		value, exists := a.lookUp(p, a.message)
		if list, isList := value.([]any); isList {
			return list, nil
		} else if exists {
			return []any{value}, nil
		}
	}
	return nil, missingPartError(a, f.siblings[0])
}

func (f *function) isTombstone(a *answer, version any) bool {
	if f.tombstone == nil {
		return false
	}
	flag, _ := a.lookUp(f.tombstone, version)
	return !isEmpty(textOf(flag))
}

// valuesOf returns the value of a version: none if it is null, and several if it has separators.
func (f *function) valuesOf(a *answer, version any) (siblings []harness.Sibling, err error) {
	value, exists := a.lookUp(f.value, version)
	if !exists {
		return nil, missingPartError(a, f.value)
	}

	switch value.(type) {
	case nil:
		return nil, nil
	case []any:
		return nil, mismatchf("%s is a list, so name it in the field siblings: %v", f.value.text, a)
	case map[string]any:
		return nil, mismatchf("%s has fields, so name one of them in the field value: %v", f.value.text, a)
	}

	text, err := decodedText(f.value, value)
	if err != nil {
		return nil, mismatchf("%s is not in base64: %v", f.value.text, a)
	}
	if f.separator == "" {
		return []harness.Sibling{{Value: bridge.Text([]byte(text))}}, nil
	}

	for part := range strings.SplitSeq(text, f.separator) {
		if part != "" {
			siblings = append(siblings, harness.Sibling{Value: bridge.Text([]byte(part))})
		}
	}
	return siblings, nil
}

// tokenFor encodes a context. An answer with siblings must have one.
func (f *function) tokenFor(a *answer, context any, hasSiblings bool) ([]byte, error) {
	switch {
	case !hasSiblings && isEmpty(textOf(context)):
		return nil, nil
	case !utf8.ValidString(textOf(context)): // JSON would change it
		return nil, mismatchf("the context is binary, so this store needs a client program: %v", a)
	case context != nil:
		return encodeJSON(context), nil
	case f.context != nil:
		return nil, missingPartError(a, f.context)
	case f.clock != nil:
		return nil, missingPartError(a, f.clock)
	}
	return nil, nil
}

func missingPartError(a *answer, p *path) error {
	return mismatchf("the answer has no %q (line %d of the target file): %v", p.text, p.line, a)
}

// decodedText returns the text of the value that was found at a path.
func decodedText(p *path, value any) (string, error) {
	if !p.inBase64 {
		return textOf(value), nil
	}
	decoded, err := base64.StdEncoding.DecodeString(textOf(value))
	if err != nil {
		return "", err
	}
	return string(decoded), nil
}
