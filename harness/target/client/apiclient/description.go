package apiclient

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/yamlfile"
)

// The names of the protocols in target files.
const (
	GRPC  = "grpc"
	HTTP  = "http"
	Redis = "redis"
)

// A description is the parsed field api of a target file.
type description struct {
	functions    map[string]*function
	protoFiles   []string
	emptyContext any // is sent if a write has no context; nil: nothing is sent
	abilities    harness.Abilities
}

// A function says how to send one kind of operation, and how to read its answer.
type function struct {
	name    string
	line    int
	method  string // of HTTP or of gRPC
	url     urlTemplate
	words   []textTemplate // of a command of Redis
	headers map[string]textTemplate
	body    *bodyTemplate // may be nil

	ok, notFound, ambiguous, failed, rejected conditions

	// Only reads have these. With siblings, value, tombstone and clock start at each sibling.
	siblings                         []*path // the first one that exists counts
	value, tombstone, clock, context *path
	separator                        string

	listing *listing // of scan and owners
}

var (
	functionNames = []string{
		harness.Get, harness.Put, harness.Delete, harness.GetLocal, harness.Owners, harness.PutTTL, harness.Scan,
	}
	apiFields    = slices.Concat(functionNames, []string{"proto", "empty-context", "doubles", "collects", "overwrites"})
	commonFields = []string{"call", "body", "headers", "ok", "failed"}
	readFields   = []string{"not-found", "ambiguous", "value", "siblings", "tombstone", "context", "clock", "separator"}
)

// A signature says what the description of a function may have.
type signature struct {
	fields             []string // beside the common ones
	required, optional []string // the variables that the operation provides
}

func signatureOf(function string, hasContexts bool) signature {
	var context []string
	if hasContexts {
		context = []string{contextVariable}
	}

	key, keyAndValue, writeFields := []string{keyVariable}, []string{keyVariable, valueVariable}, []string{"rejected"}
	switch function {
	case harness.Put:
		return signature{writeFields, append(keyAndValue, context...), nil}
	case harness.PutTTL:
		return signature{writeFields, append(keyAndValue, context...), []string{ttlVariable, ttlMillisVariable}}
	case harness.Delete:
		return signature{writeFields, key, context}
	case harness.Owners:
		return signature{[]string{"nodes", "separator"}, key, nil}
	case harness.Scan:
		return signature{
			fields:   []string{"not-found", "keys", "separator", "next", "last-page", "start", "listed-as", "inclusive"},
			optional: []string{prefixVariable, limitVariable, nextVariable, lastVariable},
		}
	}
	return signature{readFields, key, nil}
}

func isRead(function string) bool { return function == harness.Get || function == harness.GetLocal }

func isWrite(function string) bool { return harness.Mutates.Of(function) }

// problems collects what is wrong with a description.
type problems []error

func (p *problems) addf(line int, format string, args ...any) {
	*p = append(*p, fmt.Errorf("line %d: api: %s", line, fmt.Sprintf(format, args...)))
}

// A parser reads a description.
type parser struct {
	Options
	problems
	// variables has the variables that the current function may use, and whether it does.
	variables map[string]bool
}

func parseDescription(n *yamlfile.Node, o Options) (*description, error) {
	p := &parser{Options: o}
	d := &description{functions: map[string]*function{}}
	if !p.requireFields(n, apiFields) {
		return nil, errors.Join(p.problems...)
	}

	for _, file := range oneOrMore(n.Values["proto"]) {
		d.protoFiles = append(d.protoFiles, p.parseText(file))
		if o.Protocol != GRPC {
			p.addf(file.Line, "proto needs protocol: grpc")
		}
	}
	if empty := n.Values["empty-context"]; empty != nil {
		d.emptyContext, _ = p.parseBody(empty).fill(nil)
	}

	d.abilities.Contexts = n.Find("get.context") != nil || n.Find("get.clock") != nil
	d.abilities.MayApplyTwice = p.parseBool(n.Values["doubles"])
	d.abilities.Overwrites = p.parseBool(n.Values["overwrites"])
	d.abilities.CollectsTombstones = p.parseBool(n.Values["collects"]) || n.Find("get.tombstone") == nil

	for _, name := range functionNames {
		if described := n.Values[name]; described != nil {
			d.functions[name] = p.parseFunction(name, described, d.abilities.Contexts)
			d.abilities.Can = append(d.abilities.Can, name)
			if name == harness.Delete {
				d.abilities.BlindDeletes = d.abilities.Contexts && !p.variables[contextVariable]
			}
		} else if name == harness.Get || name == harness.Put {
			p.addf(n.Line, "%s is missing", name)
		}
	}
	return d, errors.Join(p.problems...)
}

func (p *parser) parseFunction(name string, n *yamlfile.Node, hasContexts bool) *function {
	s := signatureOf(name, hasContexts)
	if !p.requireFields(n, slices.Concat(commonFields, s.fields)) {
		return nil
	}
	if n.Values["call"] == nil {
		p.addf(n.Line, "%s needs the field call", name)
		return nil
	}

	f := p.parseRequest(n, slices.Concat(s.required, s.optional))
	for _, variable := range s.required {
		if !p.variables[variable] {
			p.addf(n.Line, "%s must send $%s, in its call, body or headers", name, variable)
		}
	}
	for _, variable := range s.optional {
		if variable != contextVariable && p.variables[variable] && slices.Contains(p.Settings, variable) {
			p.addf(n.Line, "%s has its own $%s, so rename the setting %[2]s", name, variable)
		}
	}

	f.name = name
	f.ok, f.failed, f.rejected = p.parseConditions(n, "ok"), p.parseConditions(n, "failed"), p.parseConditions(n, "rejected")
	f.notFound, f.ambiguous = p.parseConditions(n, "not-found"), p.parseConditions(n, "ambiguous")

	switch {
	case isRead(name):
		p.parseReadPaths(f, n)
	case !isWrite(name):
		p.AllowsLongPages = p.AllowsLongPages || name == harness.Scan && f.isCursorScan()
		f.listing = p.parseListing(name, n)
	case name == harness.PutTTL && !p.variables[ttlVariable] && !p.variables[ttlMillisVariable]:
		p.addf(n.Line, "%s must send $%s or $%s, in its call, body or headers", name, ttlVariable, ttlMillisVariable)
	}
	return f
}

// parseRequest returns a function with only its request. arguments are the variables that the
// operation provides.
func (p *parser) parseRequest(n *yamlfile.Node, arguments []string) *function {
	p.variables = map[string]bool{}
	for _, name := range slices.Concat(arguments, p.Settings, slices.Collect(maps.Keys(generatedVariables()))) {
		p.variables[name] = false
	}

	call := n.Values["call"]
	if p.Protocol == Redis {
		return &function{line: call.Line, words: p.parseRedisCall(n)}
	}

	f := &function{line: call.Line, method: p.parseText(call), headers: p.parseHeaders(n.Values["headers"])}
	if p.Protocol == HTTP {
		f.method, f.url = p.parseHTTPCall(call)
	}

	if body := n.Values["body"]; body != nil {
		f.body = p.parseBody(body)
		if strings.IndexAny(strings.TrimSpace(body.Text), "{[") == 0 {
			p.addf(body.Line, "write a JSON body without quotes around it, so that keys and values are escaped")
		}
	}
	return f
}

func (p *parser) parseReadPaths(f *function, n *yamlfile.Node) {
	f.value, f.tombstone = p.parseOptionalPath(n, "value"), p.parseOptionalPath(n, "tombstone")
	f.context, f.clock = p.parseOptionalPath(n, "context"), p.parseOptionalPath(n, "clock")

	for _, alternative := range oneOrMore(n.Values["siblings"]) {
		f.siblings = append(f.siblings, p.parsePath(alternative.Line, p.parseText(alternative)))
	}
	if separator := n.Values["separator"]; separator != nil {
		f.separator = p.parseText(separator)
	}

	switch {
	case f.context != nil && f.clock != nil:
		p.addf(f.clock.line, "set either context, which covers the whole answer, or clock, which each sibling has")
	case f.value == nil && f.siblings == nil && p.Protocol != Redis:
		p.addf(n.Line, "say where the answer has its value, as in value: FIELD, or value: $body for plain text")
	case f.value == nil:
		f.value = p.parsePath(n.Line, ".")
	}
}

func (p *parser) parseOptionalPath(function *yamlfile.Node, field string) *path {
	n := function.Values[field]
	if n == nil {
		return nil
	}
	return p.parsePath(n.Line, p.parseText(n))
}

// requireFields reports whether n is a mapping with no other names than these.
func (p *parser) requireFields(n *yamlfile.Node, allowed []string) bool {
	before := len(p.problems)
	if n.Kind != yamlfile.Mapping {
		p.addf(n.Line, "want names with values, from %s", strings.Join(allowed, ", "))
	}
	for _, name := range n.Names {
		if !slices.Contains(allowed, name) && !strings.HasPrefix(name, "x-") {
			p.addf(n.Values[name].Line, "unknown field %.80q: choose from %s", name, strings.Join(allowed, ", "))
		}
	}
	return len(p.problems) == before
}

func (p *parser) parseText(n *yamlfile.Node) string {
	if n.Kind != yamlfile.Scalar {
		p.addf(n.Line, "want text")
	}
	return n.Text
}

// parseBool parses an optional field.
func (p *parser) parseBool(n *yamlfile.Node) (value bool) {
	if n != nil && n.Decode(&value) != nil {
		p.addf(n.Line, "want true or false")
	}
	return value
}

// oneOrMore returns the items of an optional field that has a list, or a single item.
func oneOrMore(n *yamlfile.Node) []*yamlfile.Node {
	switch {
	case n == nil:
		return nil
	case n.Kind == yamlfile.List:
		return n.Items
	}
	return []*yamlfile.Node{n}
}
