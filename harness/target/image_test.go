package target

import (
	"os"
	"strings"
	"testing"
)

func TestVersionSelectsImageTagOrModuleVersion(t *testing.T) {
	pinned := file{Module: "a.example/b@v1.2.3"}
	for _, c := range []struct {
		file                  file
		wanted, image, module string
	}{
		{file{Image: "shop:1"}, "", "shop:1", ""},
		{file{Image: "shop:1"}, "2", "shop:2", ""},
		{file{Image: "a.example:5000/shop"}, "2", "a.example:5000/shop:2", ""},
		{pinned, "", "", "v1.2.3"},
		{pinned, "1.4", "", "v1.4"},
		{pinned, "v1.4.1", "", "v1.4.1"},
		{pinned, "main", "", "main"},
		{pinned, "1234567", "", "1234567"}, // a commit
		// Debian's package takes precedence if it has the version.
		{file{Module: "a.example/b", Packages: []string{"b"}}, "1.4", "", ""},
	} {
		s, err := c.file.source(c.wanted)
		if err != nil || s.image != c.image || s.module.Version != c.module {
			t.Errorf("%s%s in %q: got %+v, %v", c.file.Image, c.file.Module, c.wanted, s, err)
		}
	}
}

func TestAnEmptyImageCanStartOnlyItsProgram(t *testing.T) {
	for _, c := range []struct {
		file file
		ok   bool
	}{
		{file{Command: words{"shop"}}, true},
		{file{Command: words{"/usr/local/bin/shop"}}, true},
		{file{Command: words{"{{.Settings.program}}"}}, true},
		{file{Command: words{"shopd"}, Program: "shopd"}, true},
		{file{Command: words{"serve"}, Entrypoint: words{"shop"}}, true},
		{file{Command: words{"sh"}, Packages: []string{"dash"}}, true},
		{file{Command: words{"sh"}}, false},
		{file{Command: words{"shopd"}}, false},
		{file{Command: words{"./shop"}}, false},
	} {
		c.file.Name, c.file.Module = "shop", "./cmd/shopd"
		s, err := c.file.source("")
		if err != nil {
			t.Fatal(err)
		}
		if err := s.checkStart(); (err == nil) != c.ok {
			t.Errorf("%s: %v", c.file.Command, err)
		}
	}
}

func TestVersionPrefixMatchesPatchReleases(t *testing.T) {
	for wanted, want := range map[string]bool{
		"3": true, "3.4": true, "v3.4": true, "3.4.23": true, "3.4.2": false, "3.5": false,
	} {
		if got := within("3.4.23", wanted); got != want {
			t.Errorf("3.4.23 within %s: got %t", wanted, got)
		}
	}
}

func TestAVersionFollowsTheLastColon(t *testing.T) {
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
			t.Errorf("%s: got %q and %q", name, store, version)
		}
	}
}

func TestAVersionThatARecipeCannotStartIsRefused(t *testing.T) {
	for name, refused := range map[string]bool{
		"scylladb:4.2.0": true, "scylladb:5.4": true, "alternator:4.5.0": true,
		"scylladb:6.0.0": false, "scylladb:2025.1": false, "scylladb:latest": false,
	} {
		if _, err := Named(name); (err != nil) != refused ||
			refused && !strings.Contains(err.Error(), "runs start only") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
