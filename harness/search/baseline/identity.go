package baseline

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"cartwheel/internal/git"
)

// A workingTree is the state of the user's repository. It is empty outside of Git.
type workingTree struct {
	filesID             string   // identifies the tracked files, including their uncommitted changes
	allTrackedOrIgnored bool     // every file is either tracked or ignored
	untracked           []string // absolute paths, also of ignored files
}

// readWorkingTree returns the state of the repository that contains dir. The results folder does
// not count as untracked, because no build reads that folder.
func readWorkingTree(ctx context.Context, dir, results string) (workingTree, error) {
	repository, err := git.Open(ctx, dir)
	if err != nil {
		return workingTree{}, ctx.Err()
	}

	tree, err := repository.TreeHash(ctx, "HEAD")
	if err != nil { // there is no commit yet
		return workingTree{}, ctx.Err()
	}

	results = resolveSymlinks(absolutePath("", cmp.Or(results, "results")))
	list := func(withIgnored bool) (paths []string, err error) {
		names, err := repository.UntrackedFiles(ctx, withIgnored)
		for _, name := range names {
			if path := filepath.Join(repository.Root, name); !isWithin(path, results) {
				paths = append(paths, path)
			}
		}
		return paths, err
	}

	changes, changesErr := repository.UncommittedPatch(ctx)
	unknown, unknownErr := list(false)
	untracked, err := list(true)
	return workingTree{filesID: tree + changes, allTrackedOrIgnored: len(unknown) == 0, untracked: untracked},
		errors.Join(changesErr, unknownErr, err)
}

// id returns an identifier for a store that was built in a working tree.
//
// For a user's store, the identifier depends on all tracked files, even on files that do not change
// the image, because the client may import a library that is part of the store. The artifacts
// differ between machines, so they are normally left out. They are included if the tree is not
// complete, because the build may then have read files that Git does not track.
func (s builtStore) id(tree workingTree) string {
	switch {
	case s.sources.targetFile == "" && len(s.sources.compose) == 0: // a built-in store
		return digest(s.inputDigests, s.artifactIDs)
	case tree.allTrackedOrIgnored || len(s.artifactIDs) == 0:
		return digest(s.inputDigests, tree.filesID)
	}
	return digest(s.inputDigests, tree.filesID, s.artifactIDs)
}

// revisionIDs returns the identifiers of a baseline revision and of the build under test. files
// identifies the revision's tracked files. If both builds have the same tracked files, an untracked
// file may still have changed the build under test. In that case the builds get different
// identifiers if their artifacts differ.
func revisionIDs(baseline builtStore, files string, current builtStore, tree workingTree) (id, currentID string) {
	if files == tree.filesID && len(tree.untracked) > 0 {
		tree.allTrackedOrIgnored = slices.Equal(baseline.artifactIDs, current.artifactIDs)
	}
	return baseline.id(workingTree{filesID: files, allTrackedOrIgnored: true}), current.id(tree)
}

// digest returns a short hash of strings, and of lists and maps of strings.
func digest(parts ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return fmt.Sprintf("%x", sum[:8])
}
