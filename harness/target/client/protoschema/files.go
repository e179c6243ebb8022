package protoschema

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/types/descriptorpb"
)

// ReadFiles returns the methods that .proto files declare. It looks for imports in the folder of
// each file, in the folders above it, and then anywhere in its project.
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
	projectFiles := sync.OnceValue(func() []string { return listProtoFiles(projectRoot(paths[0])) })
	return func(name string) (*descriptorpb.FileDescriptorProto, error) {
		for _, path := range paths {
			for ; path != filepath.Dir(path); path = filepath.Dir(path) {
				file, err := parseFile(filepath.Join(filepath.Dir(path), name), name)
				if _, ok := errors.AsType[*fs.PathError](err); !ok {
					return file, err
				}
			}
		}

		for _, path := range projectFiles() {
			if strings.HasSuffix(filepath.ToSlash(path), "/"+name) {
				return parseFile(path, name)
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

	text = withEdition2023(text)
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

var (
	edition2024Pattern = regexp.MustCompile(`(?m)^(\s*edition\s*=\s*["'])2024`)
	newKeywordPattern  = regexp.MustCompile(`\b(?:export|local)[ \t]+(message|enum)\b|\b(import)[ \t]+option\b`)
)

// withEdition2023 rewrites a file of edition 2024, which protocompile 0.14 refuses. That edition
// changes only generated code, the visibility of names, and imports of options: see the defaults of
// FeatureSet in google/protobuf/descriptor.proto.
func withEdition2023(text []byte) []byte {
	if !edition2024Pattern.Match(text) {
		return text
	}
	return newKeywordPattern.ReplaceAll(edition2024Pattern.ReplaceAll(text, []byte("${1}2023")), []byte("$1$2"))
}
