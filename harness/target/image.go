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

// versionPattern matches what may follow the colon in "etcd:3.5". It is what an image's tag may be.
var versionPattern = regexp.MustCompile(`^` + reference.TagRegexp.String() + `$`)

// An imageSource says what a store's image is built from: an image, Debian packages or a Go module.
type imageSource struct {
	image         string
	pullAdvice    string // what to do if the image cannot be pulled
	packages      []string
	module        docker.Module // is built only if it has a version
	wantedVersion string        // the requested version; empty: the file's own

	dockerfile   *docker.Dockerfile
	localProgram string // a binary or Go package on this machine
	startProgram string // the first word of the command, if the image has nothing but the program
}

// addLocalSources adds the sources on this machine, whose paths begin at dir.
func (s *imageSource) addLocalSources(f *targetFile, dir string) {
	if f.Build != nil {
		s.dockerfile = f.Build.resolvedIn(dir)
	}
	if f.localProgramPath() != "" {
		s.localProgram, s.module.Package, s.module.Version = resolvePath(dir, f.localProgramPath()), "", ""
	}
}

// hasImageSource reports whether the file says what its image is made from, so runs can start
// nodes.
func (f *targetFile) hasImageSource() bool {
	return f.Image+f.Module+f.Binary != "" || len(f.Packages) > 0 || f.Build != nil
}

// imageSource returns the source of a version of the store. An empty version means the file's own.
func (f *targetFile) imageSource(version string) (imageSource, error) {
	s := imageSource{image: f.Image, pullAdvice: f.ImageAdvice, packages: f.Packages, wantedVersion: version}
	s.module.Package, s.module.Version, _ = strings.Cut(f.Module, "@")
	s.module.Program, s.module.Tags = cmp.Or(f.Program, f.Name), strings.Join(f.Tags, ",")
	start := slices.Concat(f.Entrypoint, f.Command)
	if len(start) > 0 && f.Image == "" && len(f.Packages) == 0 && f.Build == nil {
		s.startProgram = start[0]
	}

	switch {
	case version == "":
	case f.Compose != nil || f.Build != nil || f.localProgramPath() != "":
		return s, fmt.Errorf("%s is built from files on this machine, so it has no versions", f.Name)
	case !f.hasImageSource():
		return s, fmt.Errorf("runs do not start %s, so they cannot choose its version", f.Name)
	case semver.IsValid(withGoVersionPrefix(version)) &&
		semver.Compare(withGoVersionPrefix(version), withGoVersionPrefix(f.OldestVersion)) < 0:
		return s, fmt.Errorf("runs start only %s %s and later: start the nodes of %s yourself, and "+
			"test them with --attach", f.Name, f.OldestVersion, version)
	case f.Image != "":
		named, err := reference.ParseNormalizedNamed(f.Image)
		if err != nil {
			return s, fmt.Errorf("image %s: %w", f.Image, err)
		}
		s.image = reference.FamiliarName(named) + ":" + version
	case s.module.Version != "":
		s.module.Version = withGoVersionPrefix(version)
	}
	return s, nil
}

// withGoVersionPrefix adds the "v" that Go needs to a version such as 3.5. Branch names and commit
// hashes are unchanged.
func withGoVersionPrefix(version string) string {
	if major, _, _ := strings.Cut(version, "."); len(major) <= 4 && strings.Trim(major, "0123456789") == "" {
		return "v" + version
	}
	return version
}

// matchesVersion reports whether a version is the wanted one, or one of its releases: 3.4.23 is
// within 3.4.
func matchesVersion(version, wanted string) bool {
	rest, ok := strings.CutPrefix(version, strings.TrimPrefix(wanted, "v"))
	return ok && (rest == "" || strings.ContainsAny(rest[:1], ".+~-"))
}

// checkStartProgram returns an error if the command starts a program that the image cannot have.
func (s imageSource) checkStartProgram() error {
	program := "/usr/local/bin/" + s.module.Program
	if s.startProgram == "" || s.startProgram == s.module.Program || path.Join("/", s.startProgram) == program ||
		strings.Contains(s.startProgram, "{{") {
		return nil
	}
	return fmt.Errorf("the command starts %s, but the image has only %s: start that, "+
		"or add other programs with the field packages", s.startProgram, program)
}

// pullOrBuild returns the image, and pulls or builds it if necessary.
func (s imageSource) pullOrBuild(ctx context.Context, b docker.Build) (string, error) {
	if err := s.checkStartProgram(); err != nil {
		return "", err
	}
	image, err := s.baseImage(ctx, b)
	if err != nil || s.localProgram == "" {
		return image, err
	}
	return docker.LocalImage(ctx, docker.Local{
		Path: s.localProgram, Program: s.module.Program, Tags: s.module.Tags, Base: image,
	})
}

// baseImage returns the image without a local program. If Debian has the requested version, the Go
// module is not compiled.
func (s imageSource) baseImage(ctx context.Context, b docker.Build) (image string, err error) {
	if s.dockerfile != nil {
		return docker.DockerfileImage(ctx, *s.dockerfile)
	}
	if s.image != "" {
		err := docker.Pull(ctx, s.image)
		if err != nil && s.pullAdvice != "" && ctx.Err() == nil && !errors.Is(err, docker.ErrNoEngine) {
			err = fmt.Errorf("%w\n%s", err, s.pullAdvice)
		}
		return s.image, err
	}

	if len(s.packages) > 0 {
		if image, err = docker.PackagesImage(ctx, b, s.packages...); err != nil {
			return "", err
		}
	}

	if s.module.Version == "" {
		if s.wantedVersion == "" {
			return image, nil
		}
		installed, err := docker.PackageVersion(ctx, image, s.packages[0])
		if err != nil || matchesVersion(installed, s.wantedVersion) {
			return image, err
		}
		if s.module.Package == "" {
			return "", fmt.Errorf("version %s: Debian has only %s of %s; name another image with --image",
				s.wantedVersion, installed, s.packages[0])
		}
		s.module.Version = withGoVersionPrefix(s.wantedVersion)
	}

	s.module.Base = image
	return docker.ModuleImage(ctx, b, s.module)
}

// storeVersion returns the version of the store in an image, or "" if it is unknown.
func (s imageSource) storeVersion(ctx context.Context, image string) (string, error) {
	if s.image == "" {
		return docker.StoreVersion(ctx, image, s.packages)
	}
	if image == s.image {
		return s.wantedVersion, nil
	}
	return "", nil
}
