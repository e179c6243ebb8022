package git

import (
	"errors"
	"os"
	"strings"
	"testing"

	"cartwheel/internal/git/gittest"
)

func open(t *testing.T) Repository {
	t.Helper()
	r, err := Open(t.Context(), ".")
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestAShallowCloneFetchesARevision(t *testing.T) {
	origin := gittest.Init(t)
	old := gittest.Commit(t, nil)
	gittest.Run(t, "tag", "--message=release", "v1")
	gittest.Run(t, "branch", "stable")
	gittest.Commit(t, nil)
	for _, revision := range []string{old, old[:8], "HEAD~1", "v1", "stable", "origin/stable"} {
		gittest.ShallowClone(t, origin)
		if got, err := open(t).Fetch(t.Context(), revision); got != old {
			t.Errorf("%s: got %q, %v, want %s", revision, got, err, old)
		}
	}
}

func TestOnlyARemoteThatAnswersShowsThatARevisionIsGone(t *testing.T) {
	origin, gone := gittest.Init(t), strings.Repeat("1", 40)
	gittest.Commit(t, nil)
	gittest.ShallowClone(t, origin)
	for _, revision := range []string{gone, "v9", "--all", "main:other", "^main"} {
		if _, err := open(t).Fetch(t.Context(), revision); !errors.Is(err, ErrNoRevision) {
			t.Errorf("%s: got %v", revision, err)
		}
	}
	gittest.Run(t, "remote", "set-url", "origin", t.TempDir())
	if _, err := open(t).Fetch(t.Context(), gone); err == nil || errors.Is(err, ErrNoRevision) {
		t.Errorf("without a remote that answers: got %v", err)
	}
}

func TestUnpackKeepsLinksSubmodulesAndUnexportedFiles(t *testing.T) {
	library := gittest.Init(t)
	gittest.Commit(t, gittest.Files{"code": "old library"})
	gittest.Commit(t, gittest.Files{"code": "new library"})
	origin := gittest.Init(t)
	gittest.Run(t, "submodule", "add", "file://"+library, "lib")
	gittest.Run(t, "-C", "lib", "checkout", "HEAD~1")
	if err := os.Symlink("file", "link"); err != nil {
		t.Fatal(err)
	}
	old := gittest.Commit(t, gittest.Files{"file": "old", ".gitattributes": "file export-ignore"})
	gittest.Run(t, "-C", "lib", "checkout", "main")
	gittest.Commit(t, gittest.Files{"file": "new", "added": "new"})

	gittest.ShallowClone(t, origin)
	r, dir := open(t), t.TempDir()
	_, err := r.Fetch(t.Context(), old)
	if err := errors.Join(err, r.Unpack(t.Context(), old, dir)); err != nil {
		t.Fatal(err)
	}
	gittest.Expect(t, dir,
		gittest.Files{"file": "old", "link": "old", "lib/code": "old library", "added": ""})
	if status := gittest.Run(t, "status", "--porcelain"); status != "" {
		t.Errorf("the working tree has changed:\n%s", status)
	}
}
