package protoschema

import (
	"errors"
	"io/fs"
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
	return protodesc.FileOptions{AllowUnresolvable: true}.New(file, &l.files)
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
