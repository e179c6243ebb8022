package protoschema

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	_ "google.golang.org/genproto/googleapis/rpc/code"   // registers google/rpc/code.proto
	_ "google.golang.org/genproto/googleapis/rpc/status" // registers google/rpc/status.proto
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
)

// An importer returns the file that an import names, or [fs.ErrNotExist].
type importer func(name string) (*descriptorpb.FileDescriptorProto, error)

// A linker resolves the names of types in a file and in its imports.
type linker struct {
	load    importer
	visited map[string]bool
	files   protoregistry.Files
}

func link(file *descriptorpb.FileDescriptorProto, load importer) (protoreflect.FileDescriptor, error) {
	l := linker{load: load, visited: map[string]bool{file.GetName(): true}}
	return l.linkFile(file)
}

func (l *linker) linkFile(file *descriptorpb.FileDescriptorProto) (protoreflect.FileDescriptor, error) {
	for _, name := range file.GetDependency() {
		if err := l.addImport(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	l.qualifyTypeNames(file)
	return protodesc.FileOptions{AllowUnresolvable: true}.New(file, &l.files)
}

// qualifyTypeNames gives the types of fields their full names. Package protodesc would take the
// innermost declaration of a name, even a field as in "Meta Meta = 2", whereas protoc considers
// only types (LOOKUP_TYPES in descriptor.cc).
func (l *linker) qualifyTypeNames(file *descriptorpb.FileDescriptorProto) {
	types := map[protoreflect.FullName]bool{}
	scopes := map[*descriptorpb.FieldDescriptorProto]protoreflect.FullName{}

	var collect func(protoreflect.FullName, *descriptorpb.DescriptorProto)
	collect = func(scope protoreflect.FullName, message *descriptorpb.DescriptorProto) {
		for _, field := range slices.Concat(message.GetField(), message.GetExtension()) {
			scopes[field] = scope
		}
		for _, enum := range message.GetEnumType() {
			types[scope.Append(protoreflect.Name(enum.GetName()))] = true
		}
		for _, nested := range message.GetNestedType() {
			name := scope.Append(protoreflect.Name(nested.GetName()))
			types[name] = true
			collect(name, nested)
		}
	}
	collect(protoreflect.FullName(file.GetPackage()), &descriptorpb.DescriptorProto{
		NestedType: file.GetMessageType(), EnumType: file.GetEnumType(), Extension: file.GetExtension(),
	})

	for field, scope := range scopes {
		for field.GetTypeName() != "" && !strings.HasPrefix(field.GetTypeName(), ".") {
			name := scope.Append(protoreflect.Name(field.GetTypeName()))
			if types[name] || l.importsType(name) {
				field.TypeName = new("." + string(name))
			} else if scope == "" { // its import is missing
				field.TypeName = new("." + field.GetTypeName())
			}
			scope = scope.Parent()
		}
	}
}

func (l *linker) importsType(name protoreflect.FullName) bool {
	switch d, _ := l.files.FindDescriptorByName(name); d.(type) {
	case protoreflect.MessageDescriptor, protoreflect.EnumDescriptor:
		return true
	}
	return false
}

func (l *linker) addImport(name string) error {
	if l.visited[name] {
		return nil
	}
	l.visited[name] = true

	wellKnown := protocompile.WithStandardImports(protocompile.CompositeResolver{})
	if found, err := wellKnown.FindFileByPath(name); err == nil {
		return l.files.RegisterFile(found.Desc)
	}

	file, err := l.load(name)
	if errors.Is(err, fs.ErrNotExist) && strings.HasPrefix(name, "google/rpc/") {
		if builtIn, _ := protoregistry.GlobalFiles.FindFileByPath(name); builtIn != nil {
			file, err = protodesc.ToFileDescriptorProto(builtIn), nil
		}
	}
	if err != nil {
		return err
	}
	linked, err := l.linkFile(file)
	if err != nil {
		return err
	}
	return l.files.RegisterFile(linked)
}
