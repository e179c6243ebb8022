package scaffold

import (
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"cartwheel/harness/target/client/protoschema"
)

// describeFunction returns a function with its request and its answer. It lists the fields of the
// answer that it has not understood, because one of them may report a refusal.
func describeFunction(
	function string, m protoreflect.MethodDescriptor, context *contextUse, answer []targetField,
) []targetField {
	answer = slices.Concat(describeFailure(m.Output()), answer)
	fields := slices.Concat(describeCall(function, m, context), answer)

	if unknown := unknownFields(m.Output(), nil, answer); len(unknown) > 0 {
		fields[1] = guessedField(fields[1].name, fields[1].value, "not understood in the answer: "+
			strings.Join(unknown, ", ")+"; if one reports a refusal, describe that in failed")
	}
	return fields
}

var (
	// defaultOutcomeName matches the fields of an answer that the client knows by itself.
	defaultOutcomeName = regexp.MustCompile(`(?i)^(err(or)?(_?(message|msg))?|ok|success)$`)
	pathInValue        = regexp.MustCompile(`[\w.]+`)
)

// unknownFields returns the paths of a message's fields that the description does not name.
func unknownFields(m protoreflect.MessageDescriptor, parent fieldPath, described []targetField) (paths []string) {
	for _, field := range protoschema.Fields(m) {
		path, name := append(slices.Clip(parent), field), string(field.Name())
		namesField := func(f targetField) bool { return pathInValue.FindString(f.value) == path.String() }
		hasFields := field.Message() != nil && field.Message().Fields().Len() > 0 &&
			field.Cardinality() != protoreflect.Repeated

		switch {
		case slices.ContainsFunc(described, namesField), parent == nil && defaultOutcomeName.MatchString(name),
			keyName.MatchString(name), valueName.MatchString(name), contextName.MatchString(name):
		case hasFields && parent == nil:
			paths = append(paths, unknownFields(field.Message(), path, described)...)
		default:
			paths = append(paths, path.String())
		}
	}
	return paths
}

var operationValues = map[string]*regexp.Regexp{
	"get":    regexp.MustCompile(`(?i)(^|_)(get|read)$`),
	"put":    regexp.MustCompile(`(?i)(^|_)(put|set|write)$`),
	"delete": regexp.MustCompile(`(?i)(^|_)(delete|del|remove)$`),
}

// operationConstants returns the values for the enums by which a shared request names its operation.
func operationConstants(function string, request protoreflect.MessageDescriptor) (constants []placedVariable) {
	for _, field := range protoschema.Fields(request) {
		path, values := fieldPath{field}, map[string]string{}
		for name, pattern := range operationValues {
			if value := enumValue(path, pattern); value != "" {
				values[name] = value
			}
		}

		if value := values[strings.TrimSuffix(function, "-local")]; value != "" && len(values) > 1 {
			constants = append(constants, placedVariable{path, value})
		}
	}
	return constants
}

// describeCall returns a function with its request. context is nil if the request has none.
func describeCall(function string, m protoreflect.MethodDescriptor, context *contextUse) []targetField {
	variables := []placedVariable{{findTextField(m.Input(), keyName), "$key"}}
	if function == "put" {
		variables = append(variables, placedVariable{findTextField(m.Input(), valueName), "$value"})
	}
	if context != nil && findContextField(m.Input()) != nil {
		variables = append(variables,
			placedVariable{slices.Concat(findContextField(m.Input()), context.counters), "$context"})
	}
	if id := findTextField(m.Input(), requestIDName); id != nil {
		variables = append(variables, placedVariable{id, "$id"})
	}
	variables = append(variables, operationConstants(function, m.Input())...)

	body := statedField("    body", formatBody(variables), "")
	var unset []string
	for _, field := range protoschema.Fields(m.Input()) {
		if !slices.ContainsFunc(variables, func(v placedVariable) bool { return v.path[0] == field }) {
			unset = append(unset, string(field.Name()))
			body.comment = "not set: " + strings.Join(unset, ", ")
		}
	}

	return []targetField{statedField("  "+function, "", ""), statedField("    call", protoschema.Name(m), ""), body}
}

// A placedVariable is a variable or a constant, and the field of a request that it fills.
type placedVariable struct {
	path fieldPath
	name string
}

// formatBody returns the YAML of a message that has the variables.
func formatBody(variables []placedVariable) string {
	if len(variables[0].path) == 0 {
		return variables[0].name
	}

	var order fieldPath
	inside := map[protoreflect.FieldDescriptor][]placedVariable{}
	for _, v := range variables {
		if len(v.path) == 0 {
			continue
		}
		if inside[v.path[0]] == nil {
			order = append(order, v.path[0])
		}
		inside[v.path[0]] = append(inside[v.path[0]], placedVariable{v.path[1:], v.name})
	}

	var parts []string
	for _, field := range order {
		value := formatBody(inside[field])
		if field.IsList() && value != "$context" {
			value = "[" + value + "]"
		}
		parts = append(parts, string(field.Name())+": "+value)
	}
	return "{" + strings.Join(parts, ", ") + "}"
}
