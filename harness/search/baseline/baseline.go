package baseline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/target"
	"cartwheel/internal/git"
	"cartwheel/internal/plaintext"
)

// A Build is a baseline that is ready to run.
type Build struct {
	Name   string // such as "commit 1a2b3c4"; it has no secrets
	Commit string // the full hash, if the baseline is a Git revision
	// The shell command that builds the binary of the working tree, if the target file has one.
	RebuildCommand string

	// ID identifies the code, the start configuration and the settings of the baseline, and
	// CurrentID those of the build under test. A commit has the same ID on every machine. Both
	// are empty, which means unknown, for nodes that no target file or compose file starts.
	ID, CurrentID string
	// SamePrograms is set if a revision has other files than the working tree, but the nodes of both
	// run the same programs. Either the change does not affect the store, or one of the builds was
	// not made from its own code.
	SamePrograms bool

	testChanges []func(*engine.Test) // turn a run of the build under test into a run of the baseline
	tempDir     string               // the temporary directory of a revision
}

// Apply takes a test of the build under test, and returns the same test of the baseline.
func (b *Build) Apply(t engine.Test) engine.Test {
	for _, change := range b.testChanges {
		change(&t)
	}
	return t
}

// Close removes the files of a revision. Its image stays until "cartwheel clean" removes it.
func (b *Build) Close() error { return os.RemoveAll(b.tempDir) }

// CleanHeadCommit returns the commit that is checked out in the working directory. It returns ""
// outside of a Git repository, and if tracked files are modified.
func CleanHeadCommit(ctx context.Context) string {
	repository := git.Repository{Root: "."}
	if changes, err := repository.UncommittedPatch(ctx); err != nil || changes != "" {
		return ""
	}
	commit, _ := repository.ResolveCommit(ctx, "HEAD") // empty after an error
	return commit
}

// AncestorCommits returns up to n ancestors of the commit in the working directory, the newest
// first.
func AncestorCommits(ctx context.Context, n int) (commits []string) {
	for len(commits) < n {
		commit, err := git.Repository{Root: "."}.ResolveCommit(ctx, fmt.Sprint("HEAD~", len(commits)+1))
		if err != nil { // the history ends here, or the clone is shallow
			break
		}
		commits = append(commits, commit)
	}
	return commits
}

// Prepare builds the store that t describes, and the baseline that old names. old is a Git
// revision, an image with its tag, a version, or settings as NAME=VALUE,NAME=VALUE. If old is
// empty, the store is its own baseline. The error for a bad argument is [engine.ErrInvalid]. The
// error for a baseline that does not build is not. env.Results is no part of a build.
func Prepare(ctx context.Context, old string, t engine.Test, env launch.Env) (*Build, error) {
	if env.Note == nil {
		env.Note = func(string) {}
	}

	// In a hunt, these fields list the choices for all runs. Such lists are not valid settings for
	// a single run, so clear the fields.
	t.Workload, t.Nemesis, t.UpgradeFrom = "", engine.NoNemesis, ""
	p := preparation{Build: &Build{Name: "this build"}, current: t, Env: env, builder: buildStore}
	if err := p.prepare(ctx, old); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p.Build, nil
}

// A preparation is one call of [Prepare].
type preparation struct {
	*Build
	launch.Env
	current  engine.Test
	checkout *checkout // nil unless the baseline is a revision of a user's project
	builder  func(context.Context, engine.Test, func(string)) (builtStore, error)
}

func (p *preparation) addTestChange(f func(*engine.Test)) {
	p.testChanges = append(p.testChanges, f)
}

func (p *preparation) prepare(ctx context.Context, old string) error {
	if err := p.resolveBaseline(ctx, old); err != nil || !p.startsNodes() {
		return err
	}

	current, err := p.builder(ctx, p.current, p.Note)
	if err != nil {
		return err
	}

	tree, err := readWorkingTree(ctx, p.current.Dir, p.Results)
	if err != nil {
		return err
	}

	p.CurrentID = current.id(tree)
	if old == "" {
		p.ID = p.CurrentID
		return nil
	}

	p.Note("building the baseline, " + p.Name)
	if p.checkout != nil {
		return p.buildRevision(ctx, current, tree)
	}

	baseline, err := p.builder(ctx, p.Apply(p.current), p.Note)
	p.ID = baseline.id(tree)
	return p.buildError(err)
}

// buildError describes a failure to build the baseline. The result is never [engine.ErrInvalid],
// because no argument of the user can correct the files of an old commit.
func (p *preparation) buildError(err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, engine.ErrInvalid) {
		err = errors.New(strings.TrimPrefix(err.Error(), engine.ErrInvalid.Error()+": "))
	}
	if c := p.checkout; c != nil && len(c.emptySubmodules) > 0 {
		err = fmt.Errorf("%w\nThese submodules are empty, because they are not checked out here or cannot be "+
			"cloned: %s", err, strings.Join(c.emptySubmodules, ", "))
	}
	return fmt.Errorf("the baseline, %s, does not build: %w", p.Name, err)
}

// startsNodes reports whether runs start containers from a description that this package can read.
func (p *preparation) startsNodes() bool {
	t := p.current
	return len(t.Attach) == 0 && t.NodesAt+t.SSH == "" && p.ExternalNodes == nil && p.Store == nil &&
		cmp.Or(t.Cluster, "docker") == "docker"
}

// resolveBaseline decides which kind of baseline old names.
func (p *preparation) resolveBaseline(ctx context.Context, old string) error {
	switch {
	case old == "":
		return nil
	case strings.Contains(old, "="):
		return p.useSettings(old)
	case !p.startsNodes():
		return engine.Invalidf("--baseline %s needs nodes that the hunt starts in Docker, from a "+
			"target file or a compose file; for other nodes, name settings as NAME=VALUE", old)
	}

	s, err := readSources(p.current)
	if err != nil {
		return engine.Invalidf("%w", err)
	}

	name, _ := target.Split(cmp.Or(p.current.Target, harness.ReferenceStoreName))
	builtin := s.targetFile == "" && len(s.compose) == 0
	if builtin {
		old = strings.TrimPrefix(old, name+":")
	}

	switch {
	case strings.Contains(old, ":"):
		return p.useImage(old, s)
	case builtin && name == harness.ReferenceStoreName:
		return p.useReferenceStoreRevision(ctx, old)
	case builtin || len(s.compose)+len(s.codePaths()) == 0 && isVersion(old):
		return p.useVersion(name, old)
	}

	if s.rebuild != "" {
		p.RebuildCommand = fmt.Sprintf("(cd %s && sh -ec %s)", plaintext.ShellWord(filepath.Dir(name)),
			plaintext.ShellWord(s.rebuild))
	}
	return p.useRevision(ctx, old, s)
}
