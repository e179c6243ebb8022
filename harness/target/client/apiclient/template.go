package apiclient

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"cartwheel/internal/yamlfile"
)

// The variables that an operation provides.
const (
	keyVariable     = "key"
	valueVariable   = "value"
	contextVariable = "context"

	ttlVariable       = "ttl" // in seconds
	ttlMillisVariable = "ttl_millis"

	prefixVariable = "prefix"
	limitVariable  = "limit"
	nextVariable   = "next" // the token of the page before
	lastVariable   = "last" // the last key of the page before
)

// variables has the JSON values that fill templates. A write without a context lacks that
// variable, and the first page of a listing lacks its position.
type variables map[string]any

// generatedVariables returns the variables that are new for each request.
func generatedVariables() variables {
	now := time.Now()
	return variables{
		"id": rand.Text()[:16], "millis": now.UnixMilli(), "micros": now.UnixMicro(), "nanos": now.UnixNano(),
	}
}

// A textTemplate is text with variables.
type textTemplate []textPart

// A textPart is literal text, or a variable.
type textPart struct {
	literal, variable string
	inBase64          bool
}

var variablePattern = regexp.MustCompile(`\$\$|base64\(\$(\w+)\)|\$(\w+)|\$\{([\w.-]+)\}`)

func (p *parser) parseTemplate(line int, text string) (t textTemplate) {
	for text != "" {
		at := variablePattern.FindStringIndex(text)
		if at == nil {
			return append(t, textPart{literal: text})
		}
		if at[0] > 0 {
			t = append(t, textPart{literal: text[:at[0]]})
		}

		match := variablePattern.FindStringSubmatch(text)
		if name := cmp.Or(match[1:]...); name == "" {
			t = append(t, textPart{literal: "$"})
		} else {
			p.useVariable(line, name)
			t = append(t, textPart{variable: name, inBase64: match[1] != ""})
		}
		text = text[at[1]:]
	}
	return t
}

func (p *parser) useVariable(line int, name string) {
	switch _, known := p.variables[name]; {
	case known:
		p.variables[name] = true
	case name == contextVariable:
		p.addf(line, "only writes can send $context, and only if get has the field context or clock")
	default:
		names := append(slices.Sorted(maps.Keys(p.variables)), "$ for a dollar sign")
		p.addf(line, "there is no $%s here: choose from $%s", name, strings.Join(names, ", $"))
	}
}

// fill returns the text, and whether all its variables are set.
func (t textTemplate) fill(v variables) (text string, complete bool) {
	return t.fillEscaped(v, func(text string) string { return text })
}

func (t textTemplate) fillEscaped(v variables, escape func(string) string) (text string, complete bool) {
	complete = true
	for _, part := range t {
		value, set := v[part.variable]
		switch {
		case part.variable == "":
			text += part.literal
		case !set:
			complete = false
		case part.inBase64:
			text += escape(encodeBase64(textOf(value)))
		default:
			text += escape(textOf(value))
		}
	}
	return text, complete
}

// soleVariable returns the name of the variable that is the whole template, or "".
func (t textTemplate) soleVariable() string {
	if len(t) != 1 || t[0].inBase64 {
		return ""
	}
	return t[0].variable
}

func (p *parser) parseHeaders(n *yamlfile.Node) map[string]textTemplate {
	if n == nil {
		return nil
	}
	if n.Kind != yamlfile.Mapping {
		p.addf(n.Line, "headers: want names with values, such as {X-Context: $context}")
	}

	headers := map[string]textTemplate{}
	for _, name := range n.Names {
		value := n.Values[name]
		if !httpguts.ValidHeaderFieldName(name) {
			p.addf(value.Line, "%.80q is not the name of a header", name)
		}
		headers[strings.ToLower(name)] = p.parseTemplate(value.Line, p.parseText(value))
	}
	return headers
}

// fillHeaders returns the headers whose variables are set.
func (f *function) fillHeaders(v variables) map[string]string {
	headers := map[string]string{}
	for name, template := range f.headers {
		if value, complete := template.fill(v); complete {
			headers[name] = value
		}
	}
	return headers
}

// A bodyTemplate is a JSON value with variables.
type bodyTemplate struct {
	source   *yamlfile.Node
	text     textTemplate    // of a scalar
	names    []textTemplate  // of a mapping
	children []*bodyTemplate // of a mapping or a list

	echoesAnswer bool // the scalar is a context or a token, which an earlier answer has had

	// The type of the protobuf field that a scalar fills, which decides its form in JSON.
	isString, isBytes bool
}

func (p *parser) parseBody(n *yamlfile.Node) *bodyTemplate {
	b := &bodyTemplate{source: n, text: p.parseTemplate(n.Line, n.Text)}
	variable := b.text.soleVariable()
	b.echoesAnswer = variable == contextVariable || variable == nextVariable && !slices.Contains(p.Settings, variable)

	for _, name := range n.Names {
		b.names = append(b.names, p.parseTemplate(n.Values[name].Line, name))
		b.children = append(b.children, p.parseBody(n.Values[name]))
	}
	for _, item := range n.Items {
		b.children = append(b.children, p.parseBody(item))
	}
	return b
}

// fill returns the JSON value, without the parts whose variables are not set. It returns false if
// no part remains.
func (b *bodyTemplate) fill(v variables) (any, bool) {
	switch b.source.Kind {
	case yamlfile.Scalar:
		return b.fillScalar(v)

	case yamlfile.Mapping:
		object := map[string]any{}
		for i, child := range b.children {
			if value, set := child.fill(v); set {
				name, _ := b.names[i].fill(v)
				object[name] = value
			}
		}
		return object, len(object) > 0 || len(b.children) == 0

	case yamlfile.List:
		list := []any{}
		for _, child := range b.children {
			if value, set := child.fill(v); set {
				list = append(list, value)
			}
		}
		return list, len(list) > 0 || len(b.children) == 0
	}
	return nil, true
}

func (b *bodyTemplate) fillScalar(v variables) (any, bool) {
	text, complete := b.text.fill(v)
	variable := b.text.soleVariable()
	switch {
	case b.echoesAnswer && !b.isString: // it keeps the form that the answer gave it
		return v[variable], complete
	case b.isBytes:
		return encodeBase64(text), complete
	case b.isString || b.source.Quoted:
		return text, complete
	case variable != "":
		return v[variable], complete
	case text == b.source.Text:
		return typedLiteral(text), true
	}
	return text, complete
}

// typedLiteral returns the number or the boolean that a text spells, or else the text.
func typedLiteral(text string) any {
	switch value, _ := decodeJSON([]byte(text)); value.(type) {
	case json.Number, bool:
		return value
	}
	return text
}

func encodeBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
