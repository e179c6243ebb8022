package apiclient

import (
	"regexp"
	"slices"
	"strings"

	"cartwheel/internal/text/yamlfile"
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
}

// anyValue matches every value that is not empty.
const anyValue = "*"

// parseConditions parses an optional field. The result is nil only if the field is missing.
func (p *parser) parseConditions(n *yamlfile.Node) conditions {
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

		if c == nil {
			p.addf(item.Line, "want a status, or fields with their values, such as {found: false}")
		}
		all = append(all, c)
	}
	return all
}

func (p *parser) parseComparison(pathText string, want *yamlfile.Node) comparison {
	c := comparison{path: p.parsePath(want.Line, pathText)}
	if slices.Equal(want.Names, []string{"not"}) {
		want, c.negated = want.Values["not"], true
	}
	if len(want.Names)+len(want.Items) > 0 {
		p.addf(want.Line, "%.80s: want one value, or {not: VALUE}", pathText)
	}
	if want.Kind == yamlfile.Scalar {
		c.want = strings.ToValidUTF8(want.Text, "")
	}

	c.pattern = regexp.MustCompile(`(?is)^` + strings.ReplaceAll(regexp.QuoteMeta(c.want), `\*`, `.*`) + `$`)
	switch {
	case pathText != statusStep:
	case p.Protocol == GRPC && !slices.ContainsFunc(grpcStatuses(), c.pattern.MatchString):
		p.addf(want.Line, "%.80q is no status of gRPC: choose from %s", c.want, strings.Join(grpcStatuses(), ", "))
	case p.Protocol == HTTP && !httpStatusPattern.MatchString(c.want):
		p.addf(want.Line, "%.80q is no status of HTTP, such as 404: compare a field as in {FIELD: VALUE}", c.want)
	}
	return c
}

var httpStatusPattern = regexp.MustCompile(`^[1-5](\d\d|\d?\*)$`)

// holdFor reports whether one of the conditions holds. An error lacks the fields of a proper
// answer, so for an error a condition counts only if it requires something to be there. Otherwise
// {found: false} would turn every timeout into a missing key.
func (all conditions) holdFor(a *answer, isError bool) bool {
	return slices.ContainsFunc(all, func(c condition) bool {
		if isError && !slices.ContainsFunc(c, comparison.requiresValue) {
			return false
		}
		return !slices.ContainsFunc(c, func(part comparison) bool { return !part.holdsFor(a) })
	})
}

// mention reports whether a comparison's path begins with this step.
func (all conditions) mention(step string) bool {
	return slices.ContainsFunc(slices.Concat(all...), func(c comparison) bool { return c.path.startsWith(step) })
}

func (c comparison) requiresValue() bool { return isEmpty(c.want) == c.negated }

func (c comparison) holdsFor(a *answer) bool {
	value, _ := a.lookUp(c.path, a.message)
	text, _ := decodedText(c.path, value) // text that is not base64 counts as empty

	var matches bool
	switch _, isString := value.(string); {
	case c.want == anyValue:
		matches = !isEmpty(text)
	case isEmpty(c.want):
		matches = text == c.want || text == "" || !isString && isEmpty(text)
	default:
		matches = c.pattern.MatchString(strings.TrimSpace(text))
	}
	return matches != c.negated
}
