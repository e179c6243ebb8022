package target

import (
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"cartwheel/harness"
)

//go:embed builtin/*.yaml
var builtinFiles embed.FS

// Builtin lists the built-in third-party stores.
func Builtin() ([]Store, error) {
	var all []Store
	entries, err := builtinFiles.ReadDir("builtin")
	if err != nil {
		return nil, err
	}

	for _, e := range entries {
		data, err := builtinFiles.ReadFile(path.Join("builtin", e.Name()))
		if err != nil {
			return nil, err
		}
		s, err := parseTargetFile(e.Name(), ".", "", data)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// IsBuiltin reports whether a name, without a version, is that of a built-in store.
func IsBuiltin(name string) bool {
	_, err := fs.Stat(builtinFiles, "builtin/"+name+".yaml")
	return err == nil || name == harness.ReferenceStoreName
}

// Split divides "etcd:3.5" into the store's name or file, and its version, which may be empty. The
// name of an existing file is not split, even if it contains a colon.
func Split(name string) (store, version string) {
	i := strings.LastIndex(name, ":")
	if i < 1 || !versionPattern.MatchString(name[i+1:]) {
		return name, ""
	}
	if _, err := os.Stat(name); err == nil {
		return name, ""
	}
	return name[:i], name[i+1:]
}

// Named returns a built-in third-party store, or the store that a file describes. A name with a
// slash or a dot is taken for a file. A version may follow after a colon: a tag of the store's
// image, or a version of its Go module.
func Named(name string) (Store, error) {
	if name == harness.ReferenceStoreName {
		return Store{}, fmt.Errorf("%s is the reference store, which has no target file", name)
	}

	name, version := Split(name)
	if name == harness.ReferenceStoreName {
		return Store{}, fmt.Errorf("%s:%s: the reference store takes no version; use --image", name, version)
	}
	if data, err := builtinFiles.ReadFile("builtin/" + name + ".yaml"); err == nil {
		return parseTargetFile(name+".yaml", ".", version, data)
	}
	if _, err := os.Stat(name); err == nil || strings.ContainsAny(name, "/.") {
		return readTargetFile(name, version)
	}

	all, err := Builtin()
	if err != nil {
		return Store{}, err
	}

	known := []string{harness.ReferenceStoreName}
	for _, s := range all {
		known = append(known, s.Name)
	}

	return Store{}, fmt.Errorf(
		"there is no store %q, only %s, or a file that describes one",
		name,
		strings.Join(known, ", "),
	)
}
