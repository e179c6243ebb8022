package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"golang.org/x/mod/semver"

	"cartwheel/harness/cluster/docker"
)

// versionOK matches what may follow the colon in "etcd:3.5". It is what an image's tag may be.
var versionOK = regexp.MustCompile(`^` + reference.TagRegexp.String() + `$`)

// A source says what a store's image is built from: an image, Debian packages or a Go module.
type source struct {
	image    string
	advice   string // what to do if the image cannot be pulled
	packages []string
	module   docker.Module // is built only if it has a version
	wanted   string        // the requested version; empty: the file's own

	dockerfile *docker.Dockerfile
	local      string // a binary or Go package on this machine
	starts     string // the first word of the command, if the image has nothing but the program
}

// locate adds the sources on this machine, whose paths begin at dir.
func (s *source) locate(f *file, dir string) {
	if f.Build != nil {
		s.dockerfile = f.Build.in(dir)
	}
	if f.local() != "" {
		s.local, s.module.Package, s.module.Version = from(dir, f.local()), "", ""
	}
}

// startable reports whether the file says what its image is made from, so runs can start nodes.
func (f *file) startable() bool {
	return f.Image+f.Module+f.Binary != "" || len(f.Packages) > 0 || f.Build != nil
}

// source returns the source of a version of the store. An empty version means the file's own.
func (f *file) source(version string) (source, error) {
	s := source{image: f.Image, advice: f.ImageAdvice, packages: f.Packages, wanted: version}
	s.module.Package, s.module.Version, _ = strings.Cut(f.Module, "@")
	s.module.Program, s.module.Tags = cmp.Or(f.Program, f.Name), strings.Join(f.Tags, ",")
	start := slices.Concat(f.Entrypoint, f.Command)
	if len(start) > 0 && f.Image == "" && len(f.Packages) == 0 && f.Build == nil {
		s.starts = start[0]
	}
	switch {
	case version == "":
	case f.Compose != nil || f.Build != nil || f.local() != "":
		return s, fmt.Errorf("%s is built from files on this machine, so it has no versions", f.Name)
	case !f.startable():
		return s, fmt.Errorf("runs do not start %s, so they cannot choose its version", f.Name)
	case semver.IsValid(moduleVersion(version)) &&
		semver.Compare(moduleVersion(version), moduleVersion(f.OldestVersion)) < 0:
		return s, fmt.Errorf("runs start only %s %s and later: start the nodes of %s yourself, and "+
			"test them with --attach", f.Name, f.OldestVersion, version)
	case f.Image != "":
		named, err := reference.ParseNormalizedNamed(f.Image)
		if err != nil {
			return s, fmt.Errorf("image %s: %w", f.Image, err)
		}
		s.image = reference.FamiliarName(named) + ":" + version
	case s.module.Version != "":
		s.module.Version = moduleVersion(version)
	}
	return s, nil
}

// moduleVersion adds the "v" that Go needs to a version such as 3.5. Branch names and commit
// hashes are unchanged.
func moduleVersion(version string) string {
	if major, _, _ := strings.Cut(version, "."); len(major) <= 4 &&
		strings.Trim(major, "0123456789") == "" {
		return "v" + version
	}
	return version
}

// within reports whether a version is the wanted one, or one of its releases: 3.4.23 is within 3.4.
func within(version, wanted string) bool {
	rest, ok := strings.CutPrefix(version, strings.TrimPrefix(wanted, "v"))
	return ok && (rest == "" || strings.ContainsAny(rest[:1], ".+~-"))
}

// checkStart returns an error if the command starts a program that the image cannot have.
func (s source) checkStart() error {
	program := "/usr/local/bin/" + s.module.Program
	if s.starts == "" || s.starts == s.module.Program || path.Join("/", s.starts) == program ||
		strings.Contains(s.starts, "{{") {
		return nil
	}
	return fmt.Errorf("the command starts %s, but the image has only %s: start that, "+
		"or add other programs with the field packages", s.starts, program)
}

// build returns the image, and pulls or builds it if necessary.
func (s source) build(ctx context.Context, b docker.Build) (string, error) {
	if err := s.checkStart(); err != nil {
		return "", err
	}
	image, err := s.base(ctx, b)
	if err != nil || s.local == "" {
		return image, err
	}
	return docker.LocalImage(ctx, docker.Local{
		Path: s.local, Program: s.module.Program, Tags: s.module.Tags, Base: image,
	})
}

// base returns the image without a local program. If Debian has the requested version, the Go
// module is not compiled.
func (s source) base(ctx context.Context, b docker.Build) (image string, err error) {
	if s.dockerfile != nil {
		return docker.DockerfileImage(ctx, *s.dockerfile)
	}
	if s.image != "" {
		err := docker.Pull(ctx, s.image)
		if err != nil && s.advice != "" && ctx.Err() == nil && !errors.Is(err, docker.ErrNoEngine) {
			err = fmt.Errorf("%w\n%s", err, s.advice)
		}
		return s.image, err
	}
	if len(s.packages) > 0 {
		if image, err = docker.PackagesImage(ctx, b, s.packages...); err != nil {
			return "", err
		}
	}
	if s.module.Version == "" {
		if s.wanted == "" {
			return image, nil
		}
		has, err := docker.PackageVersion(ctx, image, s.packages[0])
		if err != nil || within(has, s.wanted) {
			return image, err
		}
		if s.module.Package == "" {
			return "", fmt.Errorf("version %s: Debian has only %s of %s; name another image with --image",
				s.wanted, has, s.packages[0])
		}
		s.module.Version = moduleVersion(s.wanted)
	}
	s.module.Base = image
	return docker.ModuleImage(ctx, b, s.module)
}

// version returns the version of the store in an image, or "" if it is unknown.
func (s source) version(ctx context.Context, image string) (string, error) {
	if s.image == "" {
		return docker.StoreVersion(ctx, image, s.packages)
	}
	if image == s.image {
		return s.wanted, nil
	}
	return "", nil
}
