package apiclient

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cartwheel/internal/yamlfile"
)

// conditions hold for an answer if one of them does.
type conditions []condition

// A condition holds for an answer if all its comparisons do.
type condition []comparison

// A comparison compares a part of an answer with a text, in which * stands for any characters.
type comparison struct {
	path    *path
	want    string
	pattern *regexp.Regexp // of want
	negated bool
	anyItem bool // of a path with a *: one item is enough, and otherwise all must match
}

func newComparison(p *path, want string) comparison {
	wildcards := strings.NewReplacer(`\*`, `.*`, " ", `\s+`)
	want = strings.ToValidUTF8(want, "")
	pattern := regexp.MustCompile(`(?is)^` + wildcards.Replace(regexp.QuoteMeta(want)) + `$`)
	return comparison{path: p, want: want, pattern: pattern}
}

// anyValue matches every value that is not empty.
const anyValue = "*"

// parseConditions parses an optional field. The result is nil only if the field is missing.
func (p *parser) parseConditions(function *yamlfile.Node, field string) conditions {
	n := function.Values[field]
	if n == nil {
		return nil
	}

	all := conditions{}
	for _, item := range oneOrMore(n) {
		var c condition
		if item.Kind == yamlfile.Scalar {
			c = append(c, p.parseComparison(statusStep, item))
		}
		for _, name := range item.Names {
			c = append(c, p.parseComparison(name, item.Values[name]))
		}

		for i := range c {
			c[i].anyItem = field == "failed"
		}

		if c == nil {
			p.addf(item.Line, "want a status, or fields with their values, such as {found: false}")
		}
		all = append(all, c)
	}
	return all
}

func (p *parser) parseComparison(pathText string, want *yamlfile.Node) comparison {
	parsed, negated := p.parsePath(want.Line, pathText), slices.Equal(want.Names, []string{"not"})
	if negated {
		want = want.Values["not"]
	}
	if len(want.Names)+len(want.Items) > 0 {
		p.addf(want.Line, "%.80s: want one value, or {not: VALUE}", pathText)
	}

	c := newComparison(parsed, map[yamlfile.Kind]string{yamlfile.Scalar: want.Text, yamlfile.Mapping: "{}"}[want.Kind])
	c.negated = negated

	switch {
	case pathText != statusStep:
	case p.Protocol == GRPC && !slices.ContainsFunc(grpcStatuses(), c.pattern.MatchString):
		p.addf(want.Line, "%.80q is no status of gRPC: choose from %s", c.want, strings.Join(grpcStatuses(), ", "))
	case p.Protocol == HTTP && !httpStatusPattern.MatchString(c.want):
		p.addf(want.Line, "%.80q is no status of HTTP, such as 404: compare a field as in {FIELD: VALUE}", c.want)
	case p.Protocol == Redis && (c.want == "" || strings.Contains(c.want, " ")):
		p.addf(want.Line, "%.80q is no status, which is OK or the first word of an error: "+
			`compare the whole reply as in {$body: "*not found*"}`, c.want)
	}
	return c
}

var httpStatusPattern = regexp.MustCompile(`^[1-5](\d\d|\d?\*)$`)

func (all conditions) holdFor(a *answer, isError bool) bool {
	return slices.ContainsFunc(all, func(c condition) bool { return c.holdsFor(a, isError) })
}

// holdsFor reports whether all comparisons hold. An error lacks the fields of a proper answer, so
// for an error a condition counts only if it requires something to be there. Otherwise
// {found: false} would turn every timeout into a missing key.
func (c condition) holdsFor(a *answer, isError bool) bool {
	if isError && !slices.ContainsFunc(c, comparison.requiresValue) {
		return false
	}
	return !slices.ContainsFunc(c, func(part comparison) bool { return !part.holdsFor(a) })
}

// mention reports whether a comparison's path begins with this step.
func (all conditions) mention(step string) bool {
	return slices.ContainsFunc(slices.Concat(all...), func(c comparison) bool { return c.path.startsWith(step) })
}

// The ways to write a boolean in YAML 1.1, which many people are used to.
var (
	truePattern  = regexp.MustCompile(`(?i)^(true|yes|on)$`)
	falsePattern = regexp.MustCompile(`(?i)^(false|no|off)$`)
)

func (c comparison) wantsEmpty() bool { return isEmpty(c.want) || falsePattern.MatchString(c.want) }

func (c comparison) requiresValue() bool { return c.wantsEmpty() == c.negated }

func (c comparison) holdsFor(a *answer) bool {
	for _, o := range a.operandsAt(c.path) {
		if holds := c.matches(o) != c.negated; holds == c.anyItem {
			return holds
		}
	}
	return !c.anyItem
}

func (c comparison) matches(o operand) bool {
	switch {
	case c.want == anyValue:
		return !o.isEmpty
	case c.wantsEmpty() && (o.text == "" || o.isEmpty && !o.isString):
		return true
	case o.isAbsent && !c.negated:
		return false
	case truePattern.MatchString(c.want) && o.text == "true":
		return true
	}
	return c.pattern.MatchString(strings.TrimSpace(o.text))
}

// String returns the conditions as a target file has them.
func (all conditions) String() string {
	var texts []string
	for _, c := range all {
		texts = append(texts, c.String())
	}

	if len(texts) == 1 {
		return texts[0]
	}
	return "[" + strings.Join(texts, ", ") + "]"
}

func (c condition) String() string {
	if len(c) == 1 && c[0].path.startsWith(statusStep) && !c[0].negated {
		return yamlText(c[0].want)
	}

	var texts []string
	for _, part := range c {
		want := "null"
		if part.want != "" {
			want = yamlText(part.want)
		}
		if part.negated {
			want = "{not: " + want + "}"
		}
		texts = append(texts, yamlText(part.path.text)+": "+want)
	}
	return "{" + strings.Join(texts, ", ") + "}"
}

var plainYAMLPattern = regexp.MustCompile(`^[\w$][\w$.-]*$`)

func yamlText(text string) string {
	if plainYAMLPattern.MatchString(text) && !strings.EqualFold(text, "null") {
		return text
	}
	return strconv.Quote(text)
}
