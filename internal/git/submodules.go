package git

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// submoduleLinePrefix begins the line of a submodule in the output of git-ls-tree(1).
const submoduleLinePrefix = "160000 commit "

// unpackSubmodules fills the submodules of a checkout from those of r, wherever r has them now. A
// submodule that r no longer has is cloned. unpackSubmodules returns the paths that stay empty,
// because r has not checked them out either, or because they cannot be cloned.
func (r Repository) unpackSubmodules(ctx context.Context, checkout Repository) (empty []string, err error) {
	entries, err := checkout.runNULSeparated(ctx, "ls-tree", "-z", "-r", "HEAD")
	if err != nil {
		return nil, err
	}
	currentPaths, movedTo := r.submodulePaths(ctx), make(map[string]string)
	for name, path := range checkout.submodulePaths(ctx) {
		movedTo[path] = currentPaths[name]
	}

	for _, entry := range entries {
		entry, isSubmodule := strings.CutPrefix(entry, submoduleLinePrefix)
		if !isSubmodule {
			continue
		}
		pinned, path, _ := strings.Cut(entry, "\t")
		submodule := Repository{Root: filepath.Join(r.Root, cmp.Or(movedTo[path], path))}

		if _, err := os.Stat(filepath.Join(submodule.Root, ".git")); err != nil {
			if movedTo[path] != "" || checkout.cloneSubmodule(ctx, path) != nil {
				empty = append(empty, path)
			}
			continue
		}
		if _, err := submodule.Fetch(ctx, pinned); err != nil {
			if checkout.cloneSubmodule(ctx, path) == nil { // its URL has changed since
				continue
			}
			// The error is not wrapped, because the revision that the caller named does exist.
			return nil, fmt.Errorf("submodule %s: %v", path, err)
		}

		nested, err := submodule.CheckOutInto(ctx, pinned, filepath.Join(checkout.Root, path))
		if err != nil {
			return nil, err
		}
		for _, name := range nested {
			empty = append(empty, path+"/"+name)
		}
	}
	return empty, ctx.Err()
}

// submodulePaths returns the paths in .gitmodules by their keys, which a move does not change.
func (r Repository) submodulePaths(ctx context.Context) map[string]string {
	// The command fails if there is no such file or key.
	entries, _ := r.runNULSeparated(ctx,
		"config", "-z", "--file", ".gitmodules", "--get-regexp", `^submodule\..*\.path$`)

	paths := make(map[string]string)
	for _, entry := range entries {
		key, path, _ := strings.Cut(entry, "\n")
		paths[key] = path
	}
	return paths
}

// cloneSubmodule checks a submodule out from its URL in .gitmodules.
func (r Repository) cloneSubmodule(ctx context.Context, path string) error {
	if _, err := r.run(ctx, "submodule", "sync", "--", path); err != nil {
		return err
	}
	_, err := r.run(ctx, "submodule", "update", "--init", "--recursive", "--", path)
	return err
}
