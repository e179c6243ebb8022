package apiclient

import (
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// bindCondition binds the paths of a condition, and warns if the condition can never hold.
func (b *binder) bindCondition(c condition, output *valueType) {
	needsError := slices.ContainsFunc(c, func(part comparison) bool {
		return part.path.startsWith(statusStep) && part.pattern.MatchString("OK") == part.negated
	})

	for i := range c {
		part := &c[i]
		b.bindComparison(part, output)
		if needsError && part.path.isField() && part.requiresValue() {
			b.warnings.addf(part.path.line, "%v never holds, because an error of gRPC has no fields: "+
				"compare its message with $body", c)
		}
	}
}

var numberWithWildcardsPattern = regexp.MustCompile(`^[-+.e\d*]+$`)

func (b *binder) bindComparison(c *comparison, output *valueType) {
	t, report := b.bindPath(c.path, output), &b.problems
	if t != nil && slices.Contains(c.path.steps, everyStep) {
		t, report = t.item, &b.warnings
	}

	var choices string
	switch {
	case t == nil, c.want == anyValue:

	case t.enum != nil:
		if names := enumNames(t.enum); !c.wantsEmpty() && !slices.ContainsFunc(names, c.pattern.MatchString) {
			report.addf(c.path.line, "%s is never %.80q: choose from %s", c.path.text, c.want, strings.Join(names, ", "))
		}

	case t.message != nil && (truePattern.MatchString(c.want) || c.want == "{}" && t.message.Fields().Len() == 0):
		c.want = anyValue

	case c.wantsEmpty(), t.kind == protoreflect.StringKind, t.kind == protoreflect.BytesKind:

	case t.message != nil || t.item != nil:
		if strings.IndexAny(c.want, "*{[") != 0 {
			choices = `"*" if it is set, or null if it is not, or compare a part of it`
		}

	case t.kind == protoreflect.BoolKind:
		if !truePattern.MatchString(c.want) && !c.pattern.MatchString("true") && !c.pattern.MatchString("false") {
			choices = "true or false"
		}

	case !numberWithWildcardsPattern.MatchString(c.want):
		choices = "a number"
	}

	if choices != "" {
		b.warnings.addf(c.path.line, "%s is %v, and never %.80q: write %s", c.path.text, t, c.want, choices)
	}
}

func enumNames(enum protoreflect.EnumDescriptor) (names []string) {
	for i := range enum.Values().Len() {
		names = append(names, string(enum.Values().Get(i).Name()))
	}
	return names
}
