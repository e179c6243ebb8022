package baseline

import (
	"os"
	"path/filepath"
	"testing"

	"cartwheel/internal/git/gittest"
)

func TestRevisionFindsItsGoModules(t *testing.T) {
	const (
		module   = "module shop\ngo 1.22\n"
		replaced = module + "require example.com/wal v0.0.0\nreplace example.com/wal => ../libs/wal\n"
		// The "binary" is the file version of the module that the go command has found.
		target = shop + "binary: ./shop\nrebuild: cp $(go list -e -m -f '{{.Dir}}' example.com/wal)/version shop"
	)
	t.Setenv("GOPROXY", "off")

	for name, c := range map[string]struct{ goMod, workFile, work, want string }{
		"a replacement outside":     {replaced, "unused", "", "outside"},
		"an ignored workspace":      {module, "go.work", "use .\nuse ./wal\nuse ./added", "old"},
		"absolute paths":            {module, "go.work", "use $ROOT\nuse $ROOT/wal", "old"},
		"a workspace's replacement": {replaced, "go.work", "use .\nreplace example.com/wal => $ROOT/wal", "old"},
		"a workspace above":         {module, "../go.work", "use ./$NAME\nuse ./libs/wal", "outside"},
	} {
		t.Run(name, func(t *testing.T) {
			root := gittest.InitAndChdir(t)
			old := gittest.Commit(t, files{
				"cartwheel.yaml": target, ".gitignore": "go.work\nshop", "go.mod": c.goMod,
				"wal/go.mod": "module example.com/wal", "wal/version": "old",
				"../libs/wal/go.mod": "module example.com/wal", "../libs/wal/version": "outside",
			})
			work := os.Expand("go 1.22\n"+c.work, func(variable string) string {
				return map[string]string{"ROOT": root, "NAME": filepath.Base(root)}[variable]
			})
			gittest.Commit(t, files{
				"wal/version": "new", "added/go.mod": "module added", "shop": "new", c.workFile: work,
			})

			b := mustPrepare(t, old, shopTest)
			gittest.ExpectFiles(t, filepath.Dir(b.Apply(shopTest).Target), files{"shop": c.want})
		})
	}
}

func TestRevisionLeavesTheDirectoriesAroundTheRepositoryIntact(t *testing.T) {
	gittest.InitAndChdir(t)
	outside := files{"../build/shop": "new", "../lib/CMakeLists.txt": "library"}
	gittest.WriteExecutables(t, outside)
	old := gittest.Commit(t, files{
		"cartwheel.yaml": shop + "build: .\nrebuild: mkdir ../build; cp ../lib/CMakeLists.txt ../build/shop",
	})

	if err := mustPrepare(t, old, shopTest).Close(); err != nil {
		t.Fatal(err)
	}
	gittest.ExpectFiles(t, ".", outside)
}
