package protoschema

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/types/descriptorpb"
)

// ReadFiles returns the methods that .proto files declare. It looks for imports in the folder of
// each file, and in the folders above it.
func ReadFiles(paths ...string) (all Methods, err error) {
	for _, path := range paths {
		file, err := parseFile(path, path)
		if err != nil {
			return nil, err
		}

		linked, err := link(file, importerNear(append([]string{path}, paths...)))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		all = all.withFile(linked)
	}
	return all, nil
}

func importerNear(paths []string) importer {
	return func(name string) (*descriptorpb.FileDescriptorProto, error) {
		for _, path := range paths {
			for ; path != filepath.Dir(path); path = filepath.Dir(path) {
				file, err := parseFile(filepath.Join(filepath.Dir(path), name), name)
				if !errors.As(err, new(*fs.PathError)) {
					return file, err
				}
			}
		}
		return nil, fs.ErrNotExist
	}
}

// parseFile parses the file at path, which imports know as name.
func parseFile(path, name string) (*descriptorpb.FileDescriptorProto, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	handler := reporter.NewHandler(nil)
	tree, err := parser.Parse(name, bytes.NewReader(text), handler)
	if err != nil {
		return nil, err
	}
	parsed, err := parser.ResultFromAST(tree, true, handler)
	if err != nil {
		return nil, err
	}

	_, err = options.InterpretUnlinkedOptions(parsed)
	return parsed.FileDescriptorProto(), err
}
