package scaffold

import (
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"cartwheel/harness/target/client/protoschema"
)

// The usual names of fields, and of the values of enums.
var (
	keyName       = regexp.MustCompile(`(?i)^(k|key)$`)
	valueName     = regexp.MustCompile(`(?i)^(v|val|value|data|payload|content|object|sibling)s?$`)
	contextName   = regexp.MustCompile(`(?i)context|ctx|clock|vector|^v[cv]$`)
	requestIDName = regexp.MustCompile(`(?i)^(write|request|req|op)_?id$`)
	tombstoneName = regexp.MustCompile(`(?i)^(is_?)?(tombstone|deleted)$`)
	foundName     = regexp.MustCompile(`(?i)^(is_?)?(found|exists|present)$`)
	outcomeName   = regexp.MustCompile(`(?i)^(status|state|result|code|status_?code|succ|succeeded|ack|acknowledged|stored)$`)
	successValue  = regexp.MustCompile(`(?i)(^|_)(ok|success)$`)
	notFoundValue = regexp.MustCompile(`(?i)not_?found`)
)

const (
	fieldDepthMax = 3
	siblingsField = "    siblings"
)

// A fieldPath leads from a message to a field inside it.
type fieldPath []protoreflect.FieldDescriptor

func (p fieldPath) String() string {
	var names []string
	for _, field := range p {
		names = append(names, string(field.Name()))
	}
	return strings.Join(names, ".")
}

func (p fieldPath) last() protoreflect.FieldDescriptor { return p[len(p)-1] }

// firstList returns the position of the first repeated field, or -1.
func (p fieldPath) firstList() int { return slices.IndexFunc(p, protoreflect.FieldDescriptor.IsList) }

// findField returns the shortest path that ends in such a name and is wanted, or nil.
func findField(m protoreflect.MessageDescriptor, name *regexp.Regexp, wanted func(fieldPath) bool) fieldPath {
	for queue := []fieldPath{nil}; len(queue) > 0; queue = queue[1:] {
		if queue[0] != nil {
			m = queue[0].last().Message()
		}
		for _, field := range protoschema.Fields(m) {
			path := append(slices.Clone(queue[0]), field)
			if name.MatchString(string(field.Name())) && wanted(path) {
				return path
			}
			if field.Message() != nil && !field.IsMap() && len(path) < fieldDepthMax {
				queue = append(queue, path)
			}
		}
	}
	return nil
}

func findTextField(m protoreflect.MessageDescriptor, name *regexp.Regexp) fieldPath {
	return findField(m, name, func(p fieldPath) bool {
		return p.last().Kind() == protoreflect.StringKind || p.last().Kind() == protoreflect.BytesKind
	})
}

func findFlag(m protoreflect.MessageDescriptor, name *regexp.Regexp) fieldPath {
	return findField(m, name, func(p fieldPath) bool {
		return p.last().Kind() == protoreflect.BoolKind && p.firstList() < 0
	})
}

func findContextField(m protoreflect.MessageDescriptor) fieldPath {
	return findField(m, contextName, func(p fieldPath) bool { return p[:len(p)-1].firstList() < 0 })
}

// A contextUse says that writes send a context.
type contextUse struct {
	counters fieldPath // the part of the context's field that they fill; empty: all of it
}

// describeGetAnswer returns the fields that read the answer to a get, and whether writes can send
// its context. sent is the context's field in a put, or nil.
func describeGetAnswer(answer protoreflect.MessageDescriptor, sent fieldPath) (fields []targetField, _ *contextUse) {
	add := func(name string, path fieldPath) {
		if len(path) > 0 {
			fields = append(fields, statedField(name, path.String(), ""))
		}
	}

	value, version := findTextField(answer, valueName), answer
	list := value.firstList()
	if list >= 0 {
		version = value[list].Message()
	}
	add(siblingsField, value[:list+1])
	add("    value", value[list+1:])
	if version != nil {
		add("    tombstone", findFlag(version, tombstoneName))
	}
	fields = append(fields, describeNotFound(answer, value)...)

	if whole := findContextField(answer); haveSameType(whole, sent) {
		add("    context", whole)
		return fields, &contextUse{}
	}
	if version != nil && haveSameType(findContextField(version), sent) {
		use := &contextUse{countersIn(sent.last())}
		add("    clock", slices.Concat(findContextField(version), use.counters))
		return fields, use
	}
	return fields, nil
}

func haveSameType(a, b fieldPath) bool {
	if a == nil || b == nil {
		return false
	}
	x, y := a.last(), b.last()
	return x.IsMap() && y.IsMap() || x.Kind() == y.Kind() && x.IsList() == y.IsList() && x.Message() == y.Message()
}

// countersIn returns the path to the counters of a clock, if its message has other fields too.
func countersIn(clock protoreflect.FieldDescriptor) fieldPath {
	if clock.Message() == nil || clock.Cardinality() == protoreflect.Repeated || clock.Message().Fields().Len() == 1 {
		return nil
	}
	return findField(clock.Message(), regexp.MustCompile(""), func(p fieldPath) bool {
		return p.last().Cardinality() == protoreflect.Repeated
	})
}

func describeNotFound(answer protoreflect.MessageDescriptor, value fieldPath) []targetField {
	const name = "    not-found"
	if found := findFlag(answer, foundName); found != nil {
		return []targetField{statedField(name, "{"+found.String()+": false}", "")}
	}
	if outcome := findOutcome(answer); enumValue(outcome, notFoundValue) != "" {
		return []targetField{statedField(name, "{"+outcome.String()+": "+enumValue(outcome, notFoundValue)+"}", "")}
	}
	if len(value) == 1 && !value[0].IsList() && !value[0].HasPresence() {
		return []targetField{guessedField(name, "{"+value.String()+`: ""}`, "how a missing key is answered")}
	}
	return nil
}

func findOutcome(answer protoreflect.MessageDescriptor) fieldPath {
	return findField(answer, outcomeName, func(p fieldPath) bool {
		return p.firstList() < 0 && p.last().Message() == nil
	})
}

// enumValue returns the first value with such a name that an optional field can have, or "".
func enumValue(field fieldPath, name *regexp.Regexp) string {
	if field == nil || field.last().Enum() == nil {
		return ""
	}
	values := field.last().Enum().Values()
	for i := range values.Len() {
		if value := string(values.Get(i).Name()); name.MatchString(value) {
			return value
		}
	}
	return ""
}

// describeFailure returns the field failed, if the answer has an outcome that the default misses.
func describeFailure(answer protoreflect.MessageDescriptor) []targetField {
	const name = "    failed"
	switch outcome := findOutcome(answer); {
	case outcome == nil:
		return nil
	case outcome.last().ContainingMessage().FullName() == "google.rpc.Status":
		return []targetField{statedField(name, "{"+outcome.String()+": {not: 0}}", "")}
	case outcome.last().Kind() == protoreflect.BoolKind:
		return []targetField{statedField(name, "{"+outcome.String()+": false}", "")}
	case enumValue(outcome, successValue) != "":
		return []targetField{statedField(name, "{"+outcome.String()+": {not: "+enumValue(outcome, successValue)+"}}", "")}
	case outcome.last().Name() == "state", outcome.last().Enum() != nil:
		return nil
	case outcome.last().Kind() == protoreflect.StringKind:
		return []targetField{guessedField(name, "{"+outcome.String()+": {not: OK}}", "write the value for success")}
	default:
		return []targetField{guessedField(name, "{"+outcome.String()+": {not: 0}}", "write the value for success")}
	}
}
