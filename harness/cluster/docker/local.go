package docker

import (
	"bytes"
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/internal/gocommand"
)

// A Local is a program on this machine.
type Local struct {
	Path    string // of an executable for Linux, or of the directory of a Go main package
	Program string // its name in /usr/local/bin
	Tags    string // build tags, separated by commas
	Base    string // the image to which it is added; default: an empty one
}

// LocalImage builds an image with a local program once in a process, and returns a name that
// depends on its content.
func LocalImage(ctx context.Context, l Local) (string, error) {
	ref, err := buildImageOnce(ctx, l, func(string) (string, error) {
		cli, err := connectEngine(ctx)
		if err != nil {
			return "", err
		}
		defer func() { _ = cli.Close() }()

		engine, err := cli.ServerVersion(ctx)
		if err != nil {
			return "", fmt.Errorf("engine version: %w", err)
		}

		binary, err := l.loadBinary(ctx, engine.Arch)
		if err == nil {
			err = l.checkBinary(binary, engine.Arch)
		}
		if err != nil {
			return "", err
		}

		if l.Base != "" { // use the image's ID, since its tag may move
			base, err := cli.ImageInspect(ctx, l.Base)
			if err != nil {
				return "", err
			}
			l.Base = base.ID
		}

		recipe := programRecipe(l.Base, l.Program)
		if l.isPackage() {
			source, err := l.sourceHash(ctx, engine.Arch)
			if err != nil {
				return "", err
			}
			recipe = fmt.Appendf(recipe, "LABEL %s=\"/usr/local/bin/%s %s\"\n", labelSourceHash, l.Program, source)
		}

		ref := "cartwheel-local:" + digest(recipe, binary)
		return ref, ensureImage(ctx, cli, ref, func() error {
			return buildImage(ctx, cli, ref, "local", programContext(recipe, binary))
		})
	})
	return ref, wrapError(err, "image of %s", l.Path)
}

// programRecipe returns the Dockerfile that adds a program to an image. An empty image also gets
// /tmp, which most programs take for granted.
func programRecipe(base, program string) []byte {
	if base == "" {
		base = "scratch\nCOPY root /"
	}
	return fmt.Appendf(nil, "FROM %s\nCOPY program /usr/local/bin/%s\n", base, program)
}

// programContext returns the files that a [programRecipe] needs.
func programContext(recipe, binary []byte) []buildContextFile {
	return []buildContextFile{
		{name: "Dockerfile", mode: 0o644, data: recipe},
		{name: "program", mode: 0o755, data: binary},
		{name: "root/", mode: 0o755},
		{name: "root/tmp/", mode: 0o1777},
	}
}

func (l Local) isPackage() bool {
	info, err := os.Stat(l.Path)
	return err == nil && info.IsDir()
}

// goCommand is for queries. A build needs [gocommand.Run].
func (l Local) goCommand(ctx context.Context, arch string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = l.Path
	cmd.Env = append(cmd.Environ(), gocommand.StaticLinux(arch)...)
	return cmd
}

// loadBinary returns the executable. It compiles a Go package without cgo.
func (l Local) loadBinary(ctx context.Context, arch string) (binary []byte, err error) {
	if !l.isPackage() {
		if binary, err = os.ReadFile(l.Path); errors.Is(err, os.ErrNotExist) {
			err = fmt.Errorf(`%w; if it is the target file's "binary", build it first`, err)
		}
		return binary, err
	}

	dir, err := os.MkdirTemp("", "cartwheel-local-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	out := filepath.Join(dir, "program")
	output, err := gocommand.Run(ctx, l.Path, gocommand.StaticLinux(arch), "build", "-tags="+l.Tags, "-o", out, ".")
	if err != nil {
		return nil, fmt.Errorf("go build: %w\n%s%s", err, bytes.TrimSpace(output), l.cgoAdvice(ctx, arch))
	}
	return os.ReadFile(out)
}

// cgoAdvice names a package of the program that uses cgo, if there is one. The compiler only says
// that the declarations of its files are missing.
func (l Local) cgoAdvice(ctx context.Context, arch string) string {
	cmd := l.goCommand(ctx, arch, "list", "-e", "-deps", "-tags="+l.Tags,
		"-f", "{{if and .CgoFiles (not .Standard)}}{{.ImportPath}}{{end}}", ".")
	cmd.Env = append(cmd.Env, "CGO_ENABLED=1")

	output, _ := cmd.Output() // the error of the build is the one to report
	packages := strings.Fields(string(output))
	if len(packages) == 0 {
		return ""
	}
	return "\nThe package " + packages[0] + ` uses cgo, but "module" builds without cgo. Name a Dockerfile ` +
		`in "build", or build the program yourself, and name it in "binary" beside an "image" with its libraries.`
}

// checkBinary refuses what a container would fail to run with a misleading message.
func (l Local) checkBinary(binary []byte, arch string) error {
	if bytes.HasPrefix(binary, []byte("#!")) && l.Base != "" {
		return nil
	}

	machine, known := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[arch]
	f, err := elf.NewFile(bytes.NewReader(binary))
	switch {
	case err != nil || known && f.Machine != machine:
		return fmt.Errorf("it is not an executable or a main package for linux/%s", arch)
	case l.Base == "" && slices.ContainsFunc(f.Progs, func(p *elf.Prog) bool {
		return p.Type == elf.PT_INTERP
	}):
		return errors.New("it is linked dynamically: add an image or packages with its libraries")
	}
	return nil
}
