package target

import (
	"os"
	"strings"
	"testing"
)

func TestVersionSelectsImageTagOrModuleVersion(t *testing.T) {
	pinned := targetFile{Module: "a.example/b@v1.2.3"}
	for _, c := range []struct {
		file                  targetFile
		wanted, image, module string
	}{
		{targetFile{Image: "shop:1"}, "", "shop:1", ""},
		{targetFile{Image: "shop:1"}, "2", "shop:2", ""},
		{targetFile{Image: "a.example:5000/shop"}, "2", "a.example:5000/shop:2", ""},
		{pinned, "", "", "v1.2.3"},
		{pinned, "1.4", "", "v1.4"},
		{pinned, "v1.4.1", "", "v1.4.1"},
		{pinned, "main", "", "main"},
		{pinned, "1234567", "", "1234567"}, // a commit
		// Debian's package takes precedence if it has the version.
		{targetFile{Module: "a.example/b", Packages: []string{"b"}}, "1.4", "", ""},
	} {
		s, err := c.file.imageSource(c.wanted)
		if err != nil || s.image != c.image || s.module.Version != c.module {
			t.Errorf("%s%s in %q: got %+v, %v; want image %q and module version %q",
				c.file.Image, c.file.Module, c.wanted, s, err, c.image, c.module)
		}
	}
}

func TestEmptyImageCanStartOnlyItsProgram(t *testing.T) {
	for _, c := range []struct {
		file targetFile
		ok   bool
	}{
		{targetFile{Command: commandWords{"shop"}}, true},
		{targetFile{Command: commandWords{"/usr/local/bin/shop"}}, true},
		{targetFile{Command: commandWords{"{{.Settings.program}}"}}, true},
		{targetFile{Command: commandWords{"shopd"}, Program: "shopd"}, true},
		{targetFile{Command: commandWords{"serve"}, Entrypoint: commandWords{"shop"}}, true},
		{targetFile{Command: commandWords{"sh"}, Packages: []string{"dash"}}, true},
		{targetFile{Command: commandWords{"sh"}}, false},
		{targetFile{Command: commandWords{"shopd"}}, false},
		{targetFile{Command: commandWords{"./shop"}}, false},
	} {
		c.file.Name, c.file.Module = "shop", "./cmd/shopd"
		s, err := c.file.imageSource("")
		if err != nil {
			t.Fatal(err)
		}
		if err := s.checkStartProgram(); (err == nil) != c.ok {
			t.Errorf("%s: %v, want success: %t", c.file.Command, err, c.ok)
		}
	}
}

func TestVersionPrefixMatchesPatchReleases(t *testing.T) {
	for wanted, want := range map[string]bool{
		"3": true, "3.4": true, "v3.4": true, "3.4.23": true, "3.4.2": false, "3.5": false,
	} {
		if got := matchesVersion("3.4.23", wanted); got != want {
			t.Errorf("3.4.23 within %s: got %t; want %t", wanted, got, want)
		}
	}
}

func TestVersionFollowsTheLastColon(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("my:store.yaml", nil, 0o600); err != nil {
		t.Fatal(err)
	}

	for name, want := range map[string][2]string{
		"etcd":            {"etcd", ""},
		"etcd:3.5":        {"etcd", "3.5"},
		"a:b/store.yaml":  {"a:b/store.yaml", ""},
		"my:store.yaml":   {"my:store.yaml", ""},
		"my:store.yaml:2": {"my:store.yaml", "2"},
	} {
		if store, version := Split(name); [2]string{store, version} != want {
			t.Errorf("%s: got %q and %q, want %q", name, store, version, want)
		}
	}
}

func TestVersionThatARecipeCannotStartIsRefused(t *testing.T) {
	for name, refused := range map[string]bool{
		"scylladb:4.2.0": true, "scylladb:5.4": true, "alternator:4.5.0": true,
		"scylladb:6.0.0": false, "scylladb:2025.1": false, "scylladb:latest": false,
	} {
		if _, err := Named(name); (err != nil) != refused ||
			refused && !strings.Contains(err.Error(), "runs start only") {
			t.Errorf("%s: got %v, want a refusal: %t", name, err, refused)
		}
	}
}
