package protoschema

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// Methods are the methods of a server's services.
type Methods []protoreflect.MethodDescriptor

// Name returns a method's name as gRPC sends it: package.Service/Method.
func Name(m protoreflect.MethodDescriptor) string {
	return string(m.Parent().FullName()) + "/" + string(m.Name())
}

// Fields returns the fields of a message, in the order of their declaration.
func Fields(m protoreflect.MessageDescriptor) []protoreflect.FieldDescriptor {
	fields := make([]protoreflect.FieldDescriptor, m.Fields().Len())
	for i := range fields {
		fields[i] = m.Fields().Get(i)
	}
	return fields
}

// withFile adds those methods of a file that are not yet listed.
func (all Methods) withFile(file protoreflect.FileDescriptor) Methods {
	for i := range file.Services().Len() {
		methods := file.Services().Get(i).Methods()
		for j := range methods.Len() {
			if !slices.Contains(all.names(), Name(methods.Get(j))) {
				all = append(all, methods.Get(j))
			}
		}
	}
	return all
}

func (all Methods) names() (names []string) {
	for _, m := range all {
		names = append(names, Name(m))
	}
	return names
}

// Find returns the unary method with a name, which may lack the package, or the package and the
// service.
func (all Methods) Find(name string) (protoreflect.MethodDescriptor, error) {
	dotted := strings.ReplaceAll(strings.TrimPrefix(name, "/"), "/", ".")
	var found Methods
	for _, m := range all {
		if strings.HasSuffix("."+string(m.FullName()), "."+dotted) {
			found = append(found, m)
		}
	}

	switch {
	case len(all) == 0:
		return nil, fmt.Errorf("there is no method %q, because no service is declared", name)
	case len(found) == 0:
		return nil, fmt.Errorf("there is no method %q: choose one of %s", name, strings.Join(all.names(), ", "))
	case len(found) > 1:
		return nil, fmt.Errorf("%q is ambiguous: choose one of %s", name, strings.Join(found.names(), ", "))
	case found[0].IsStreamingClient() || found[0].IsStreamingServer():
		return nil, fmt.Errorf("%s is a streaming method, which needs a client program", Name(found[0]))
	}
	return found[0], requireDefinedTypes(found[0])
}

// requireDefinedTypes returns an error if a method's messages contain a type that was not found.
func requireDefinedTypes(method protoreflect.MethodDescriptor) error {
	messages := []protoreflect.MessageDescriptor{method.Input(), method.Output()}
	for i := 0; i < len(messages); i++ {
		if messages[i].IsPlaceholder() {
			return fmt.Errorf("%s needs the type %s, which no imported file defines%s",
				Name(method), messages[i].Name(), describeMissingImports(method.ParentFile()))
		}
		for _, field := range Fields(messages[i]) {
			if field.Message() != nil && !slices.Contains(messages, field.Message()) {
				messages = append(messages, field.Message())
			}
		}
	}
	return nil
}

// describeMissingImports continues a message with the imports of a file that were not found, if any.
func describeMissingImports(file protoreflect.FileDescriptor) string {
	var missing []string
	files := []protoreflect.FileDescriptor{file}
	for i := 0; i < len(files); i++ {
		if files[i].IsPlaceholder() {
			missing = append(missing, files[i].Path())
		}
		for j := range files[i].Imports().Len() {
			if imported := files[i].Imports().Get(j).FileDescriptor; !slices.Contains(files, imported) {
				files = append(files, imported)
			}
		}
	}

	if missing == nil {
		return ""
	}
	return "; not found: " + strings.Join(missing, ", ") + ". Copy the missing file into the project under that path"
}
