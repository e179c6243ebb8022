package docker

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProgramsForImagesAreFoundWithoutACheckout(t *testing.T) {
	dir := t.TempDir()
	self := filepath.Join(dir, "bin", "cartwheel")
	store := filepath.Join(dir, "lib", "cartwheel", "linux-arm64", "cartwheeld")
	for _, file := range []string{self, store} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, nil, 0o755)); err != nil {
			t.Fatal(err)
		}
	}

	source, err := findCheckoutRoot("")
	if err != nil {
		t.Fatal(err)
	}

	goTool, built := os.Getenv("PATH"), filepath.Join(source, "bin", "cartwheel")
	for _, c := range []struct {
		name, at, self, arch, path string
		b                          Build
		want                       binarySource
	}{
		{"in a checkout", source, self, "arm64", goTool, Build{}, binarySource{root: source}},
		{"in a checkout without Go", source, self, "arm64", "", Build{}, binarySource{file: store}},
		{"installed", dir, self, "arm64", goTool, Build{}, binarySource{file: store}},
		{"built in a checkout", dir, built, "arm64", goTool, Build{}, binarySource{root: source}},
		{"for another machine", dir, self, "s390x", "", Build{}, binarySource{}},
		{"not installed", dir, self, "arm64", "", Build{Package: "./harness/cmd/shaper"}, binarySource{}},
		{"with changes to the code", dir, self, "arm64", "", Build{Overlay: "overlay.json"}, binarySource{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Chdir(c.at)
			t.Setenv("PATH", c.path)
			got, err := c.b.findBinarySourceFrom(c.self, c.arch)
			if got != c.want {
				t.Errorf("got %+v, %v, want %+v", got, err, c.want)
			}
			if c.want == (binarySource{}) &&
				(!errors.Is(err, errNoProgram) || !strings.Contains(err.Error(), "make install")) {
				t.Errorf("got %v, want %v and the way out", err, errNoProgram)
			}
		})
	}
}
