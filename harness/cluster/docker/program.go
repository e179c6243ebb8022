package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
)

// errNoProgram means that the binary for an image can be neither found nor built.
var errNoProgram = errors.New("no program for the image")

// installedBinaryDir is the directory of the installed binaries for images, relative to the
// cartwheel executable. It has a subdirectory per architecture, such as linux-arm64, because the
// engine's may differ from ours.
const installedBinaryDir = "../lib/cartwheel"

// A binarySource is the source of a binary for an image: a prebuilt file, or else a checkout.
type binarySource struct{ file, root string }

func (s binarySource) String() string {
	if s.file != "" {
		return "installed, in " + filepath.Dir(s.file)
	}
	return "built from " + s.root
}

// findBinarySource locates the program for the engine's architecture.
func (b Build) findBinarySource(arch string) (binarySource, error) {
	self, err := os.Executable()
	if err != nil {
		return binarySource{}, fmt.Errorf("find this program: %w", err)
	}
	if target, err := filepath.EvalSymlinks(self); err == nil {
		self = target
	}

	from, err := b.findBinarySourceFrom(self, arch)
	if !errors.Is(err, errNoProgram) {
		return from, err
	}

	// This may be a user's test, whose module imports cartwheel or who has installed it.
	if dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "cartwheel").Output(); err == nil {
		if root, err := findCheckoutRoot(strings.TrimSpace(string(dir))); err == nil {
			return binarySource{root: root}, nil
		}
	}
	if command, err := exec.LookPath("cartwheel"); err == nil {
		if installed, err := filepath.EvalSymlinks(command); err == nil {
			return b.findBinarySourceFrom(installed, arch)
		}
	}
	return from, err
}

// findBinarySourceFrom locates the program, given the path of the running executable. The current
// checkout comes first, so that local changes take effect. Next come the binaries installed with
// the executable, and last the checkout that it was built from.
func (b Build) findBinarySourceFrom(self, arch string) (binarySource, error) {
	root, err := findCheckoutRoot(b.Root)
	_, lookupErr := exec.LookPath("go")
	if err == nil && lookupErr == nil || b.Root != "" {
		return binarySource{root: root}, err
	}

	name := path.Base(b.mainPackage())
	file := filepath.Join(filepath.Dir(self), installedBinaryDir, "linux-"+arch, name)
	if _, err := os.Stat(file); err == nil && b.Overlay == "" {
		return binarySource{file: file}, nil
	}

	// With -trimpath, source is not an absolute path and is skipped.
	_, source, _, _ := runtime.Caller(0)
	for _, near := range []string{self, source} {
		if root, err := findCheckoutRoot(near); err == nil && filepath.IsAbs(near) && lookupErr == nil {
			return binarySource{root: root}, nil
		}
	}

	return binarySource{}, fmt.Errorf("%w: %s for linux/%s is not in %s, and there is no checkout of "+
		"cartwheel with the go command to build it. Install cartwheel by its archive, its package or "+
		"'make install', or run it in a checkout", errNoProgram, name, arch, filepath.Dir(file))
}

// mainPackage returns the package of the program.
func (b Build) mainPackage() string { return cmp.Or(b.Package, "./store/cmd/cartwheeld") }

// ShaperProgram returns the program that disturbs packets and skews clocks, for Linux on an
// architecture such as amd64. It needs no engine.
func ShaperProgram(ctx context.Context, arch string) ([]byte, error) {
	return Build{Package: shaperPackage}.staticBinary(ctx, arch)
}

// staticBinary returns the static binary for the given architecture.
func (b Build) staticBinary(ctx context.Context, arch string) ([]byte, error) {
	from, err := b.findBinarySource(arch)
	if err != nil {
		return nil, err
	}
	if from.file != "" {
		return os.ReadFile(from.file)
	}
	return compile(ctx, from.root, b, arch)
}
