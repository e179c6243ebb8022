package target

import (
	"cmp"
	"go/build"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"cartwheel/harness/cluster/docker"
)

// A buildSpec is the field build: a directory, a Dockerfile, or these fields of a compose file.
type buildSpec struct {
	Context string            `yaml:"context"`
	File    string            `yaml:"dockerfile"`
	Target  string            `yaml:"target"`
	Args    map[string]string `yaml:"args"`
}

// UnmarshalText reads the string form.
func (s *buildSpec) UnmarshalText(path []byte) error {
	s.Context = string(path)
	return nil
}

// resolvedIn returns the build with paths that begin at dir.
func (s buildSpec) resolvedIn(dir string) *docker.Dockerfile {
	b := &docker.Dockerfile{Context: resolvePath(dir, s.Context)}
	if info, err := os.Stat(b.Context); err == nil && !info.IsDir() {
		b.Context, b.File = filepath.Dir(b.Context), b.Context
	} else if s.File != "" {
		b.File = resolvePath(b.Context, s.File)
	}
	if s.Target != "" {
		b.Flags = []string{"--target=" + s.Target}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Args)) {
		b.Flags = append(b.Flags, "--build-arg="+name+"="+resolveSecrets(s.Args[name]))
	}
	return b
}

// A composeSpec is the field compose: a file, or these fields.
type composeSpec struct {
	Files    []string `yaml:"files"`
	Services []string `yaml:"services"`
	Without  []string `yaml:"without"`
}

// UnmarshalText reads the string form.
func (s *composeSpec) UnmarshalText(path []byte) error {
	s.Files = []string{string(path)}
	return nil
}

// composeProject returns the file's compose project, with the changes that flags make.
func (f *targetFile) composeProject(c Compose) Compose {
	c.Port, c.Data = cmp.Or(c.Port, f.Port), cmp.Or(c.Data, f.Data)
	if len(c.Files) > 0 {
		return c // they have other services
	}

	except := func(names, others []string) []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			return slices.Contains(others, name)
		})
	}
	if len(c.Services) == 0 {
		c.Services = except(f.Compose.Services, c.Without)
	}

	c.Files = f.Compose.Files
	c.Without = append(except(f.Compose.Without, c.Services), c.Without...)
	return c
}

func resolvePath(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

// localProgramPath returns the path of the file's binary or Go package on this machine, or "".
func (f *targetFile) localProgramPath() string {
	if build.IsLocalImport(f.Module) || filepath.IsAbs(f.Module) {
		return f.Module
	}
	return f.Binary
}

// checkLocalPathFields checks the fields that name files on this machine.
func (f *targetFile) checkLocalPathFields(all *fieldProblems) {
	all.require(f.Build == nil || f.Image == "" && len(f.Packages) == 0, "build",
		"set only one of build, image and packages")
	all.require(f.Binary == "" || f.Module == "", "binary", "set either binary or module")
	all.require(slices.Contains([]string{"", "no", "on-failure", "always", "unless-stopped"}, f.Restart), "restart",
		"%q: write on-failure or no", f.Restart)

	err := f.Roles.Validate()
	all.require(err == nil, "roles", "%v", err)
	all.require(len(f.Roles) == 0 || !f.hasImageSource(), "roles",
		"they name the services of a compose file or of attached containers, "+
			"but this file starts nodes that are all alike")

	if f.Compose != nil {
		all.require(len(f.Roles) == 0 || len(f.Compose.Services) == 0, "roles",
			"they name the nodes: leave out compose.services")
		all.require(len(f.Compose.Files) > 0, "compose", "name the compose file in its field files")
		all.require(!f.hasImageSource() && f.Nodes == 0 && f.Vary[varyNodeCountKey] == nil &&
			len(f.Membership.Members) == 0, "compose", "the compose file describes the nodes: leave "+
			"out image, packages, build, binary, module, nodes and membership")
	}
}
