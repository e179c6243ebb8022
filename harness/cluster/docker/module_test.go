package docker

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/docker/docker/api/types/image"

	"cartwheel/internal/testmark"
)

// serveModule points GOPROXY at a directory that serves v1.2.3 of one module, with a library at its
// root and a program in cmd.
func serveModule(t *testing.T, path string) {
	t.Helper()
	mod := []byte("module " + path + "\n\nreplace a.example/beside => ../beside\n")
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	for name, text := range map[string]string{
		"go.mod":       string(mod),
		"shop.go":      "package shop\n",
		"cmd/main.go":  "package main\n\nfunc main() { needsHTTP2() }\n",
		"cmd/http2.go": "//go:build http2legacy\n\npackage main\n\nfunc needsHTTP2() {}\n",
	} {
		f, err := w.Create(path + "@v1.2.3/" + name)
		if err == nil {
			_, err = f.Write([]byte(text))
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	dir := t.TempDir()
	if err := errors.Join(w.Close(), os.CopyFS(dir, fstest.MapFS{
		path + "/@v/list":        {Data: []byte("v1.2.3\n")},
		path + "/@v/v1.2.3.info": {Data: []byte(`{"Version":"v1.2.3"}`)},
		path + "/@v/v1.2.3.mod":  {Data: mod},
		path + "/@v/v1.2.3.zip":  {Data: archive.Bytes()},
	})); err != nil {
		t.Fatal(err)
	}

	t.Setenv("GOPROXY", "file://"+dir)
	t.Setenv("GONOSUMDB", "a.example")
	t.Setenv("GOMODCACHE", t.TempDir())
	t.Setenv("GOFLAGS", "-modcacherw") // or the folder cannot be removed
}

// The module hides a name from Go 1.27 as golang.org/x/net v0.54.0 does.
func TestModuleIsBuiltWithTheHTTP2OfItsRelease(t *testing.T) {
	testmark.Slow(t)
	serveModule(t, "a.example/shop")
	for _, tags := range []string{"", "other"} {
		m := Module{Package: "a.example/shop/cmd", Version: "v1.2", Tags: tags}
		if _, version, err := m.compile(t.Context(), runtime.GOARCH); err != nil || version != "1.2.3" {
			t.Errorf("tags %q: got version %q and %v, want 1.2.3", tags, version, err)
		}
	}
}

func TestModuleIsBuiltOnce(t *testing.T) {
	needEngine(t)
	cli, err := connectEngine(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	path := fmt.Sprintf("a.example/shop%d", os.Getpid())
	serveModule(t, path)
	m := Module{Package: path + "/cmd", Version: "v1.2", Program: "shop"}
	ref, err := ModuleImage(t.Context(), Build{}, m)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_, err := cli.ImageRemove(context.Background(), ref, image.RemoveOptions{PruneChildren: true})
		if err = errors.Join(err, cli.Close()); err != nil {
			t.Error(err)
		}
	})

	if version, err := StoreVersion(t.Context(), ref, nil); err != nil || version != "1.2.3" {
		t.Errorf("got version %q, %v; want 1.2.3", version, err)
	}

	derived := fmt.Sprintf("shop:%d", os.Getpid())
	if err := buildImage(t.Context(), cli, derived, "module", []buildContextFile{
		{name: "Dockerfile", mode: 0o644, data: []byte("FROM " + ref + "\nENV CHANGED=1\n")},
	}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if _, err := cli.ImageRemove(context.Background(), derived,
			image.RemoveOptions{PruneChildren: true}); err != nil {
			t.Error(err)
		}
	})

	if version, err := StoreVersion(t.Context(), derived, nil); err != nil || version != "" {
		t.Errorf("an image that is derived from ours has the version %q, %v", version, err)
	}

	for want, wrong := range map[string]Module{
		"is not a main package": {Package: path, Version: "v1.2", Program: "shop"},
		"no matching versions":  {Package: m.Package, Version: "v1.9", Program: "shop"},
	} {
		if _, err := ModuleImage(t.Context(), Build{}, wrong); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", wrong, err, want)
		}
	}

	t.Setenv("PATH", "")
	if again, err := ModuleImage(t.Context(), Build{}, m); err != nil || again != ref {
		t.Errorf("without the go command: got %s, %v, want %s", again, err, ref)
	}
}
