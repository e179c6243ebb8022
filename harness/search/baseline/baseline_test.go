package baseline

//cartwheel:test slow

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/target"
	"cartwheel/internal/git"
	"cartwheel/internal/git/gittest"
)

type files = gittest.Files

const shop = "name: shop\npromises: eventual\nport: 7\ncommand: [shop]\nclient: ./client\n"

var shopTest = testOf("cartwheel.yaml")

func testOf(target string, settings ...string) engine.Test {
	return engine.Test{Target: target, Settings: settings}
}

// describeOnly is [buildStore] without Docker. The image of a Dockerfile depends on the directory
// of its build, as if the build were not reproducible.
func describeOnly(ctx context.Context, test engine.Test, _ func(string)) (s builtStore, err error) {
	store, err := target.Named(test.Target)
	if err != nil {
		return s, engine.Invalidf("%w", err)
	}
	if s.sources, err = readSources(test); err != nil {
		return s, err
	}
	s.fingerprintConfig(test, store)
	s.programIDs = []string{hashFiles(s.sources.binary)}
	if s.prebuiltImage = s.sources.image; len(s.sources.codePaths()) > 0 {
		err = s.fingerprintCode(ctx, store, s.sources.context)
	}
	return s, err
}

func tryPrepare(t *testing.T, old string, test engine.Test) (*Build, error) {
	p := preparation{
		Build: &Build{}, current: test, builder: describeOnly,
		Note: func(string) {},
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil || exists(p.tempDir) {
			t.Errorf("the checkout was not removed: %v", err)
		}
	})
	return p.Build, p.prepare(t.Context(), old)
}

func mustPrepare(t *testing.T, old string, test engine.Test) *Build {
	t.Helper()
	b, err := tryPrepare(t, old, test)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestRevisionRunsWithItsOwnFiles(t *testing.T) {
	root := gittest.InitAndChdir(t)
	own := files{"db/cartwheel.yaml": shop + "build: ..\nsettings: {w: [1, 2]}", "db/client": "old"}
	old := gittest.Commit(t, own)
	gittest.Commit(t, files{
		"db/cartwheel.yaml": shop + "build: ..\nsettings: {w: [1, 2], added: [a]}", "db/client": "new",
	})
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(root+"/db", link); err != nil {
		t.Fatal(err)
	}

	t.Chdir(link)
	test := testOf("cartwheel.yaml", "added=a", "w=2")
	test.Client, test.Seed = "sh client", 7
	b := mustPrepare(t, "HEAD~1", test)
	got := b.Apply(test)
	dir := filepath.Dir(got.Target)
	gittest.ExpectFiles(t, filepath.Dir(dir), own)
	want := testOf(got.Target, "w=2")
	want.Client, want.Seed = "sh "+dir+"/client", 7
	if !reflect.DeepEqual(got, want) || b.Commit != old || b.Name != "commit "+old[:7] {
		t.Errorf("got %+v with the run %+v, want commit %s with %+v", b, got, old, want)
	}

	test.Compose = []string{"compose.yaml"}
	if got := b.Apply(test); got.Compose[0] != dir+"/compose.yaml" {
		t.Errorf("got the compose files %v, want that of the checkout", got.Compose)
	}
	if test.Compose[0] != "compose.yaml" || test.Settings[0] != "added=a" {
		t.Errorf("Apply has changed its argument to %+v", test)
	}
}

func TestRevisionBorrowsEverythingButTheStore(t *testing.T) {
	gittest.InitAndChdir(t)
	old := gittest.Commit(t, files{"source": "old"})
	text := shop + "binary: ./shop\nrebuild: cp source shop"
	gittest.Commit(t, files{"source": "new", "added": "new", "cartwheel.yaml": text})
	gittest.WriteExecutables(t, files{"shop": "new", "client": "compiled", "node_modules/driver": "installed"})
	b := mustPrepare(t, old, shopTest)
	gittest.ExpectFiles(t, filepath.Dir(b.Apply(shopTest).Target), files{
		"shop": "old", "added": "", "cartwheel.yaml": text, "client": "compiled",
		"node_modules/driver": "installed",
	})

	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	gittest.ExpectFiles(t, ".", files{"shop": "new", "node_modules/driver": "installed"})
}

func TestRebuildHasItsOwnCargoDirectories(t *testing.T) {
	shared := t.TempDir()
	t.Setenv("CARGO_TARGET_DIR", shared)
	t.Setenv("CARGO_BUILD_BUILD_DIR", shared)

	gittest.InitAndChdir(t)
	const script = "mkdir -p $CARGO_TARGET_DIR/release $CARGO_BUILD_BUILD_DIR/deps; cp source shop"
	old := gittest.Commit(t, files{"source": "old", "cartwheel.yaml": shop + "binary: ./shop\nrebuild: " + script})
	gittest.WriteExecutables(t, files{"shop": "new"})
	b := mustPrepare(t, old, shopTest)

	if written, err := os.ReadDir(shared); err != nil || len(written) > 0 {
		t.Errorf("got %v and %v in the user's directory, want nothing", written, err)
	}
	if name := git.BaselineOf(b.Apply(shopTest).Target); !strings.Contains(name, old[:7]) {
		t.Errorf("got %q as the name of the cache mounts, want the commit %s in it", name, old)
	}
}

func TestRevisionNeverRunsTheNewCode(t *testing.T) {
	root := gittest.InitAndChdir(t)
	gittest.WriteExecutables(t, files{".gitignore": "shop\nclient", "shop": "new", "client": "new"})
	gittest.WriteExecutables(t, files{"test/Dockerfile": "from --platform=linux shop:ci AS test\nENV LOG=debug"})
	if err := os.Symlink(root+"/shop", "link"); err != nil {
		t.Fatal(err)
	}

	for field, want := range map[string]string{
		"binary: ./shop":     "Git does not track the binary shop",
		"binary: ./link":     "is not a file of commit",
		"binary: ./client":   "is not a file of commit",
		"build: " + root:     "is not a file of commit",
		"build: test":        "shop:ci, because test/Dockerfile adds no files",
		"image: shop:latest": "would run the same image",
	} {
		_, err := tryPrepare(t, gittest.Commit(t, files{"cartwheel.yaml": shop + field}), shopTest)
		if !errors.Is(err, engine.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", field, err, want)
		}
	}
}

func TestBrokenRevisionIsNotABadArgument(t *testing.T) {
	gittest.InitAndChdir(t)
	for fields, want := range map[string]string{
		"build: .\nunknown: 1":                       `unknown field "unknown"`,
		"build: .\nrebuild: echo no compiler; false": "no compiler",
		"binary: ./shop\nrebuild: touch other":       "rebuild did not create shop",
	} {
		old := gittest.Commit(t, files{"cartwheel.yaml": shop + fields})
		gittest.Commit(t, files{"cartwheel.yaml": shop + "build: ."})
		_, err := tryPrepare(t, old, shopTest)
		if err == nil || errors.Is(err, engine.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", fields, err, want)
		}
	}
}

func TestCommitKeepsItsIDInANewClone(t *testing.T) {
	for _, field := range []string{"build: .", "binary: ./main.go"} {
		origin := gittest.InitAndChdir(t)
		old := gittest.Commit(t, files{"cartwheel.yaml": shop + field, "main.go": "package main"})
		gittest.WriteExecutables(t, files{"results/index.html": "an earlier hunt"})
		lastNight := mustPrepare(t, "", shopTest)
		gittest.Commit(t, files{"main.go": "package main // changed"})
		gittest.ShallowClone(t, origin)
		tonight := mustPrepare(t, old, shopTest)
		if tonight.ID != lastNight.CurrentID || tonight.ID == tonight.CurrentID {
			t.Errorf("%s: last night %+v, tonight %+v; want last night's store as tonight's baseline",
				field, lastNight, tonight)
		}
	}
}

func TestIDsAreEqualOnlyForTheSameBuild(t *testing.T) {
	for _, c := range []struct {
		field, written string
		same           bool
	}{
		{"binary: ./main.go", "state.json", true},
		{"binary: ./ignored.go\nrebuild: cp main.go ignored.go", "ignored.go", false},
		{"binary: ./main.go", "client", false},
		{"build: .", "untracked.go", false},
		{"build: .", "results/index.html", true},
		{"build: .", "main.go", false},
		{"build: .", "ignored.go", false},
	} {
		gittest.InitAndChdir(t)
		head := gittest.Commit(t, files{
			"cartwheel.yaml": shop + c.field, "main.go": "package main",
			"client": "old", ".gitignore": "ignored.go",
		})
		modified := exists(c.written)
		gittest.WriteExecutables(t, files{c.written: "package main // changed"})
		if b := mustPrepare(t, "HEAD", shopTest); (b.ID == b.CurrentID) != c.same {
			t.Errorf("%+v: got %+v, want equal IDs: %t", c, b, c.same)
		}
		if got := CleanHeadCommit(t.Context()); modified && got != "" || !modified && got != head {
			t.Errorf("%+v: Head is %q; want %q, or nothing if modified", c, got, head)
		}
	}
}

func TestSameProgramsNeedsChangedCodeAndAnUnchangedStore(t *testing.T) {
	for changed, want := range map[string]bool{"source": true, "shop": false, "ignored": false} {
		gittest.InitAndChdir(t)
		old := gittest.Commit(t, files{
			"cartwheel.yaml": shop + "binary: ./shop", "shop": "old", ".gitignore": "ignored",
		})
		gittest.Commit(t, files{changed: "new"})

		if got := mustPrepare(t, old, shopTest).SamePrograms; got != want {
			t.Errorf("after a change of %s: got %v, want %v", changed, got, want)
		}
	}
}

func TestImagesVersionsAndSettings(t *testing.T) {
	test := testOf("etcd:3.5", "reads=linearizable")
	for old, want := range map[string]engine.Test{
		"3.4":                testOf("etcd:3.4", test.Settings...),
		"etcd:3.4":           testOf("etcd:3.4", test.Settings...),
		"example.org/etcd:1": {Where: test.Where, Settings: test.Settings, Image: "example.org/etcd:1"},
		"reads=serializable": testOf(test.Target, "reads=serializable"),
	} {
		if got := mustPrepare(t, old, test).Apply(test); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", old, got, want)
		}
	}

	for old, same := range map[string]bool{"reads=linearizable": true, "reads=serializable": false} {
		if b := mustPrepare(t, old, testOf("etcd")); (b.ID == b.CurrentID) != same {
			t.Errorf("%s: got %+v, want equal IDs: %t", old, b, same)
		}
	}

	for _, old := range []string{"HEAD", "HEAD~1", "reads=fast", "typo=1", "a=1,b", "=1", "A B:1"} {
		if _, err := tryPrepare(t, old, test); !errors.Is(err, engine.ErrInvalid) {
			t.Errorf("%s: got %v, want ErrInvalid", old, err)
		}
	}
}

func TestRunningNodesTakeOnlySettings(t *testing.T) {
	test := engine.Test{Target: "etcd", NodesAt: "n1=127.0.0.1:1"}
	b, err := Prepare(t.Context(), "user=ann,password=opensesame", test, launch.Env{})
	if err != nil || b.Name != "settings user=ann,password=***" || b.ID+b.CurrentID != "" {
		t.Errorf("got %+v, %v; want a name with a masked password, and no IDs", b, err)
	}
	if _, err := Prepare(t.Context(), "3.4", test, launch.Env{}); !errors.Is(err, engine.ErrInvalid) {
		t.Errorf("got %v, want ErrInvalid", err)
	}
}
