package apiclient

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The first steps of paths that lead to something other than a field of the answer.
const (
	statusStep = "$status"
	bodyStep   = "$body"
	headerStep = "$header"
)

// The steps that are not the name of a field or the index of an item.
const (
	everyStep = "*"
	keyStep   = "$key"
)

// A path selects a part of an answer.
type path struct {
	line     int
	text     string
	steps    []string // none: the whole message, or the whole sibling
	inBase64 bool
}

func newPath(steps ...string) *path { return &path{text: strings.Join(steps, "."), steps: steps} }

func (p *parser) parsePath(line int, text string) *path {
	parsed := &path{line: line, text: text}
	if inner, ok := strings.CutPrefix(text, "base64("); ok && strings.HasSuffix(inner, ")") {
		text, parsed.inBase64 = strings.TrimSuffix(inner, ")"), true
	}
	if text == "." {
		return parsed
	}

	parsed.steps = strings.Split(strings.TrimPrefix(text, "."), ".")
	valid := !slices.Contains(parsed.steps, "") && !strings.ContainsAny(text, "[]()")
	if !parsed.isField() {
		valid = valid && (text == statusStep || text == bodyStep || parsed.startsWith(headerStep) && text != headerStep)
	}
	if !valid {
		p.addf(line, "%.80q is no path: write a field such as item.value or items.0.value, "+
			"or $status, $body or $header.NAME", parsed.text)
	}
	return parsed
}

func (p *path) startsWith(step string) bool { return len(p.steps) > 0 && p.steps[0] == step }

// isField reports whether the path leads into the answer's message.
func (p *path) isField() bool {
	return len(p.steps) == 0 || p.startsWith(keyStep) || !strings.HasPrefix(p.steps[0], "$")
}

// lookUp returns the value at a path, and whether it exists. Fields are looked up in start.
func (a *answer) lookUp(p *path, start any) (any, bool) {
	switch {
	case p.startsWith(statusStep):
		return a.status, true
	case p.startsWith(bodyStep):
		return a.body, true
	case p.startsWith(headerStep):
		if values := a.header.Values(strings.Join(p.steps[1:], ".")); len(values) > 0 {
			return values[0], true
		}
		return nil, false
	case !a.hasMessage:
		return nil, false
	}

	value, exists := a.descend(start, p.steps)
	return value, exists || a.typed != nil
}

// descend follows steps from a value. Everything inside null is null.
func (a *answer) descend(value any, steps []string) (any, bool) {
	if len(steps) == 0 || value == nil {
		return value, true
	}

	step, rest := steps[0], steps[1:]
	object, isObject := value.(map[string]any)
	list, isList := value.([]any)
	if step == everyStep && (isObject || isList) {
		for _, name := range slices.Sorted(maps.Keys(object)) {
			list = append(list, object[name])
		}
		return a.descendEach(list, rest)
	}

	if index, isIndex := parseIndex(step, len(list)); isIndex && isList {
		if index < 0 {
			return nil, true
		}
		return a.descend(list[index], rest)
	}

	if step == keyStep {
		step = a.key
	}
	if child, exists := object[step]; exists {
		return a.descend(child, rest)
	}
	return nil, false
}

// parseIndex returns the index that a step names in a list of some length, or -1 if there is no
// such item. Negative steps count from the end.
func parseIndex(step string, length int) (index int, isIndex bool) {
	index, err := strconv.Atoi(step)
	if index < 0 {
		index += length
	}
	if err != nil || index < 0 || index >= length {
		return -1, err == nil
	}
	return index, true
}

func (a *answer) descendEach(items []any, steps []string) (any, bool) {
	values := []any{}
	for _, item := range items {
		value, exists := a.descend(item, steps)
		if !exists && a.typed == nil {
			return nil, false
		}
		values = append(values, value)
	}
	return values, true
}
