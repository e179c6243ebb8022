package apiclient

import (
	"maps"
	"slices"
	"strconv"

	"google.golang.org/protobuf/reflect/protoreflect"

	"cartwheel/harness/target/client/protoschema"
)

// An operand is a part of an answer as conditions see it. Unlike the JSON form of a protobuf message,
// it has the defaults that generated code returns; see "Field Presence" on protobuf.dev.
type operand struct {
	text     string
	isEmpty  bool // it is false, zero, an enum's zero, without items, or an unset message
	isString bool
	// isAbsent is set for an unset error, and inside an unset message. The default, such as the first
	// error of an enum, is then nothing that the store has said.
	isAbsent bool
}

// operandsAt returns one operand, or one for each item if the path has a * and there are items.
func (a *answer) operandsAt(p *path) (all []operand) {
	i := slices.Index(p.steps, everyStep)
	if i < 0 {
		return []operand{a.operandAt(p)}
	}

	parent, _ := a.descend(a.message, p.steps[:i])
	for _, name := range childNames(parent) {
		if name != everyStep {
			item := &path{steps: slices.Concat(p.steps[:i], []string{name}, p.steps[i+1:]), inBase64: p.inBase64}
			all = append(all, a.operandsAt(item)...)
		}
	}

	if all == nil {
		return []operand{{isEmpty: true}}
	}
	return all
}

// childNames returns the steps into a JSON object or list, in order.
func childNames(value any) []string {
	object, _ := value.(map[string]any)
	names := slices.Sorted(maps.Keys(object))

	list, _ := value.([]any)
	for i := range list {
		names = append(names, strconv.Itoa(i))
	}
	return names
}

// fieldNames returns the fields of the answer's message, also those that are unset.
func (a *answer) fieldNames() (names []string) {
	if a.typed == nil {
		return childNames(a.message)
	}

	for _, field := range protoschema.Fields(a.typed.Descriptor()) {
		names = append(names, field.TextName())
	}
	return names
}

func (a *answer) operandAt(p *path) operand {
	value, _ := a.lookUp(p, a.message)
	text, _ := decodedText(p, value) // text that is not base64 counts as empty
	_, isString := value.(string)
	o := operand{text: text, isEmpty: isEmpty(text), isString: isString}

	parent, field := findTypedField(a.typed, p.steps)
	if field == nil || field.IsList() || field.IsMap() {
		return o
	}

	oneof := field.ContainingOneof()
	isSet, isInOneof := parent.Has(field), oneof != nil && !oneof.IsSynthetic()
	o.isAbsent = !parent.IsValid() || !isSet && field.HasPresence() && errorFieldPattern.MatchString(field.TextName())

	switch {
	case field.Message() != nil:
		if _, hasFields := value.(map[string]any); hasFields {
			o.isEmpty = false
		}

	case isInOneof && !isSet: // the store has chosen another field, so the default does not apply

	case field.Enum() != nil:
		number := parent.Get(field).Enum()
		if known := field.Enum().Values().ByNumber(number); known != nil {
			o.text = string(known.Name())
		}
		o.isEmpty, o.isString = !isInOneof && (number == 0 || !isSet), false

	case field.Kind() != protoreflect.BytesKind && !p.inBase64:
		o.text = parent.Get(field).String()
		o.isEmpty, o.isString = isEmpty(o.text), field.Kind() == protoreflect.StringKind
	}
	return o
}

// findTypedField returns the field to which steps lead through messages and lists, and the message
// that has it. The field is nil if they lead elsewhere.
func findTypedField(m protoreflect.Message, steps []string) (protoreflect.Message, protoreflect.FieldDescriptor) {
	if m == nil || len(steps) == 0 {
		return nil, nil
	}

	field := m.Descriptor().Fields().ByTextName(steps[0])
	switch {
	case field == nil || len(steps) == 1:
		return m, field
	case field.Message() == nil || field.IsMap():
		return nil, nil
	case !field.IsList():
		return findTypedField(m.Get(field).Message(), steps[1:])
	}

	list := m.Get(field).List()
	if i, _ := parseIndex(steps[1], list.Len()); i >= 0 {
		return findTypedField(list.Get(i).Message(), steps[2:])
	}
	return nil, nil
}

func (a *answer) isBytes(p *path) bool {
	_, field := findTypedField(a.typed, p.steps)
	return field != nil && field.Kind() == protoreflect.BytesKind
}
