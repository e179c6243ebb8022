package baseline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness/engine"
	"cartwheel/harness/target"
	"cartwheel/internal/git"
	"cartwheel/internal/secret"
)

const rebuildAdvice = `add the command that builds it to the target file, as in "rebuild: make"`

// findCommit sets the baseline's commit, which it fetches if necessary.
func (p *preparation) findCommit(ctx context.Context, revision string) (git.Repository, error) {
	repository, err := git.Open(ctx, p.current.Dir)
	if err != nil {
		return repository, engine.Invalidf("--baseline %s: run the hunt in the store's Git "+
			"repository, or name an image with its tag: %w", revision, err)
	}
	if p.Commit, err = repository.Fetch(ctx, revision); errors.Is(err, git.ErrNoRevision) {
		err = engine.Invalidf("--baseline: %w; if that is an image, add its tag", err)
	}
	p.Name = fmt.Sprintf("commit %.7s", p.Commit)
	return repository, err
}

func (p *preparation) useReferenceStoreRevision(ctx context.Context, revision string) error {
	if _, err := p.findCommit(ctx, revision); err != nil {
		return err
	}
	image, err := target.RevisionImage(ctx, p.Commit)
	p.addTestChange(func(t *engine.Test) { t.Image, t.Overlay, t.Mutant = image, "", "" })
	return p.buildError(err)
}

// useRevision unpacks a revision of the user's project.
func (p *preparation) useRevision(ctx context.Context, revision string, s storeSources) error {
	repository, err := p.findCommit(ctx, revision)
	if err != nil {
		return err
	}
	if p.tempDir, err = git.MakeBaselineDir(p.Commit); err != nil {
		return err
	}

	scratch := resolveSymlinks(absolutePath("", p.tempDir))
	p.checkout = &checkout{repository: repository, scratch: scratch, root: filepath.Join(scratch, repository.Root)}
	described := s.compose
	if len(described) == 0 {
		described = []string{s.targetFile}
	}

	for _, path := range described {
		if p.checkout.mapPath(path) == path {
			return engine.Invalidf("--baseline %s: %s is outside of the repository %s; move it "+
				"there, so that its paths lead to the old code", revision, path, repository.Root)
		}
	}

	p.addTestChange(p.checkout.redirectTest)
	p.checkout.emptySubmodules, err = repository.CheckOutInto(ctx, p.Commit, p.checkout.root)
	return err
}

// buildRevision completes the unpacked revision, builds it, and identifies it.
func (p *preparation) buildRevision(ctx context.Context, current builtStore, tree workingTree) error {
	c := p.checkout
	own, err := p.supplyMissingFiles(ctx, current, tree)
	if err != nil {
		return p.buildError(err)
	}
	if err := p.rejectCurrentCodeInImage(own); err != nil {
		return err
	}

	baseline, err := p.builder(ctx, p.Apply(p.current), p.Note)
	if err != nil {
		return fmt.Errorf("%w\nIf the build needs a file that Git does not track, %s", p.buildError(err), rebuildAdvice)
	}
	if err := p.rejectCurrentCodeOnNodes(baseline, current); err != nil {
		return err
	}

	// Runs may vary a setting that was added to the store after the baseline's commit. The baseline
	// would refuse the unknown setting, so remove such settings from the baseline's runs.
	added := slices.DeleteFunc(slices.Clone(current.settingNames), func(name string) bool {
		return slices.Contains(baseline.settingNames, name)
	})
	p.addTestChange(func(t *engine.Test) { dropSettings(t, added) })
	if len(c.borrowed) > 0 {
		p.Note(fmt.Sprintf("the baseline uses these files of the working tree, because %s lacks "+
			"them: %s", p.Name, strings.Join(c.borrowed, ", ")))
	}
	if own.text != current.sources.text {
		p.Note("the target file has changed; the baseline runs with its own target file and claims")
	}

	files, err := c.repository.TreeHash(ctx, p.Commit)
	if err != nil {
		return err
	}

	p.ID, p.CurrentID = revisionIDs(baseline, files, current, tree)
	p.SamePrograms = files != tree.filesID && slices.Equal(baseline.programIDs, current.programIDs)
	return c.linkUntrackedFiles(tree.untracked, slices.Concat(current.mounts, baseline.mounts))
}

// supplyMissingFiles gives the revision the files that it needs in order to be tested, and returns
// its sources.
func (p *preparation) supplyMissingFiles(
	ctx context.Context, current builtStore, tree workingTree,
) (own storeSources, err error) {
	c := p.checkout
	if err := c.copyMissingSetupFiles(current.sources, tree.untracked); err != nil {
		return own, err
	}
	if err := errors.Join(c.linkExternalProjects(), c.copyUntrackedGoWorkFiles(tree.untracked)); err != nil {
		return own, err
	}
	if own, err = readSources(p.Apply(p.current)); err != nil {
		return own, err
	}

	if err := c.replacePWD(own.composeFiles()); err != nil {
		return own, err
	}
	if script := cmp.Or(own.rebuild, current.sources.rebuild); script != "" {
		if err := c.rebuild(ctx, script, filepath.Dir(own.targetFile)); err != nil {
			return own, secret.Error(err, current.secrets.Mask)
		}
	}
	return own, c.copyMissingFiles(os.Symlink, current.sources.client...)
}

// absoluteContextPattern matches a build context with an absolute path in a compose file.
var absoluteContextPattern = regexp.MustCompile(`\b(?:build|context): *["']?(/[^"',}\n]*)`)

// rejectCurrentCodeInImage refuses a revision whose image would be built from the current code.
func (p *preparation) rejectCurrentCodeInImage(own storeSources) error {
	c := p.checkout
	if isWithin(c.root, own.binary) && !exists(own.binary) {
		if own.rebuild != "" {
			return p.buildError(fmt.Errorf("rebuild did not create %s", c.displayPath(own.binary)))
		}
		return engine.Invalidf("--baseline: Git does not track the binary %s, so %s lacks it: %s",
			c.displayPath(own.binary), p.Name, rebuildAdvice)
	}

	paths := append(own.codePaths(), own.compose...)
	for _, file := range own.composeFiles() {
		text, _ := os.ReadFile(file) // the build reports a missing file
		for _, match := range absoluteContextPattern.FindAllSubmatch(text, -1) {
			paths = append(paths, string(match[1]))
		}
	}

	for _, path := range paths {
		if !isWithin(c.root, resolveSymlinks(path)) {
			return p.outsideRepositoryError(path)
		}
	}
	return nil
}

// rejectCurrentCodeOnNodes refuses a revision whose nodes would run the current code.
func (p *preparation) rejectCurrentCodeOnNodes(baseline, current builtStore) error {
	c := p.checkout
	for _, path := range baseline.mounts {
		if at := resolveSymlinks(path); isWithin(c.repository.Root, at) && !isWithin(c.root, at) {
			return p.outsideRepositoryError(path)
		}
	}

	if image := baseline.prebuiltImage; image != "" && image == current.prebuiltImage && !strings.Contains(image, "@") {
		return engine.Invalidf("--baseline: %s would run the same image as the build under test, "+
			"%s. Build the store from source with the field build, or name an older image as the "+
			"baseline. If your commits do not change the image, pin it as IMAGE@sha256:DIGEST", p.Name, image)
	}

	if image := baseline.sources.passThroughBaseImage(); image != "" &&
		image == current.sources.passThroughBaseImage() &&
		slices.Equal(baseline.programIDs, current.programIDs) { // ONBUILD instructions of the base may add files
		return engine.Invalidf("--baseline: %s would run the same image as the build under test, %s, "+
			"because %s adds no files to that image. Build the store from source in that Dockerfile, or name "+
			"an older image as the baseline. If your commits do not change the image, pin it as "+
			"IMAGE@sha256:DIGEST", p.Name, image, c.displayPath(baseline.sources.dockerfile))
	}
	return nil
}

func (p *preparation) outsideRepositoryError(path string) error {
	return engine.Invalidf("--baseline: the store is made from %s, which is not a file of %s: "+
		"use a relative path that stays in the repository", resolveSymlinks(path), p.Name)
}
