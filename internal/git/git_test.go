package git

import (
	"errors"
	"os"
	"strings"
	"testing"

	"cartwheel/internal/git/gittest"
	"cartwheel/internal/testmark"
)

func open(t *testing.T) Repository {
	t.Helper()
	r, err := Open(t.Context(), ".")
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestShallowCloneFetchesARevision(t *testing.T) {
	origin := gittest.InitAndChdir(t)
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
	origin, gone := gittest.InitAndChdir(t), strings.Repeat("1", 40)
	gittest.Commit(t, nil)
	gittest.ShallowClone(t, origin)
	for _, revision := range []string{gone, "v9", "--all", "main:other", "^main"} {
		if _, err := open(t).Fetch(t.Context(), revision); !errors.Is(err, ErrNoRevision) {
			t.Errorf("%s: got %v, want ErrNoRevision", revision, err)
		}
	}
	gittest.Run(t, "remote", "set-url", "origin", t.TempDir())
	if _, err := open(t).Fetch(t.Context(), gone); err == nil || errors.Is(err, ErrNoRevision) {
		t.Errorf("without a remote that answers: got %v", err)
	}
}

func TestUnpackKeepsLinksSubmodulesAndUnexportedFiles(t *testing.T) {
	library := gittest.InitAndChdir(t)
	gittest.Commit(t, gittest.Files{"code": "old library"})
	gittest.Commit(t, gittest.Files{"code": "new library"})
	origin := gittest.InitAndChdir(t)
	gittest.Run(t, "submodule", "add", "file://"+library, "lib")
	gittest.Run(t, "-C", "lib", "checkout", "HEAD~1")
	if err := os.Symlink("file", "link"); err != nil {
		t.Fatal(err)
	}
	old := gittest.Commit(t, gittest.Files{"file": "old", ".gitattributes": "file export-ignore"})
	gittest.Run(t, "-C", "lib", "checkout", "main")
	gittest.Commit(t, gittest.Files{"file": "new", "added": "new"})

	gittest.ShallowClone(t, origin)
	dir, _ := unpack(t, old)
	gittest.ExpectFiles(t, dir, gittest.Files{"file": "old", "link": "old", "lib/code": "old library", "added": ""})
	if status := gittest.Run(t, "status", "--porcelain"); status != "" {
		t.Errorf("the working tree has changed:\n%s", status)
	}
}

func unpack(t *testing.T, commit string) (dir string, emptySubmodules []string) {
	t.Helper()
	r, dir := open(t), t.TempDir()
	_, fetchErr := r.Fetch(t.Context(), commit)
	emptySubmodules, err := r.CheckOutInto(t.Context(), commit, dir)
	if err := errors.Join(fetchErr, err); err != nil {
		t.Fatal(err)
	}
	return dir, emptySubmodules
}

func TestUnpackMakesASeparateRepository(t *testing.T) {
	origin := gittest.InitAndChdir(t)
	gittest.Run(t, "config", "uploadpack.allowFilter", "true")
	old := gittest.Commit(t, gittest.Files{"src/file": "old"})
	gittest.Run(t, "tag", "--message=release", "v1")
	head := gittest.Commit(t, gittest.Files{"src/file": "new"})

	for command, want := range map[string]string{
		"clone file://" + origin:                             "v1",
		"clone --filter=blob:none --sparse file://" + origin: "v1",
		"clone --depth=1 file://" + origin:                   old[:7],
		"-C " + origin + " worktree add --detach":            "v1",
	} {
		clone := t.TempDir()
		gittest.Run(t, append(strings.Fields(command), clone)...)
		t.Chdir(clone)
		dir, _ := unpack(t, old)
		if got := gittest.Run(t, "rev-parse", "HEAD"); got != head {
			t.Errorf("%s: got the original's HEAD %s, want %s", command, got, head)
		}

		// A container has the checkout at another path, and lacks the original.
		t.Chdir(origin)
		if err := errors.Join(os.RemoveAll(clone), os.Rename(dir, dir+"-moved")); err != nil {
			t.Fatal(err)
		}
		if got := gittest.Run(t, "-C", dir+"-moved", "describe", "--always", "--dirty"); got != want {
			t.Errorf("%s: got the version %s, want %s", command, got, want)
		}
	}
}

func TestUnpackFindsSubmodulesThatHaveChangedSince(t *testing.T) {
	testmark.Slow(t)
	for _, c := range []struct {
		change          string
		remoteIsGone    bool
		code, wantEmpty string
	}{
		{"mv lib moved", true, "library", ""},
		{"rm lib", false, "library", ""},
		{"rm lib", true, "", "lib"},
		{"submodule deinit lib", false, "", "lib"},
	} {
		library := gittest.InitAndChdir(t)
		gittest.Commit(t, gittest.Files{"code": "library"})
		gittest.InitAndChdir(t)
		gittest.Run(t, "submodule", "add", "file://"+library, "lib")
		old := gittest.Commit(t, nil)
		gittest.Run(t, strings.Fields(c.change)...)
		gittest.Commit(t, nil)
		if c.remoteIsGone {
			if err := os.RemoveAll(library); err != nil {
				t.Fatal(err)
			}
		}

		dir, empty := unpack(t, old)
		gittest.ExpectFiles(t, dir, gittest.Files{"lib/code": c.code})
		if got := strings.Join(empty, " "); got != c.wantEmpty {
			t.Errorf("%s: got the empty submodules %q, want %q", c.change, got, c.wantEmpty)
		}
	}
}
