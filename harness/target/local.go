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

// A dockerfile is the field build: a directory, a Dockerfile, or these fields of a compose file.
type dockerfile struct {
	Context string            `yaml:"context"`
	File    string            `yaml:"dockerfile"`
	Target  string            `yaml:"target"`
	Args    map[string]string `yaml:"args"`
}

// UnmarshalText reads the string form.
func (d *dockerfile) UnmarshalText(path []byte) error {
	d.Context = string(path)
	return nil
}

// in returns the build with paths that begin at dir.
func (d dockerfile) in(dir string) *docker.Dockerfile {
	b := &docker.Dockerfile{Context: from(dir, d.Context)}
	if info, err := os.Stat(b.Context); err == nil && !info.IsDir() {
		b.Context, b.File = filepath.Dir(b.Context), b.Context
	} else if d.File != "" {
		b.File = from(b.Context, d.File)
	}
	if d.Target != "" {
		b.Flags = []string{"--target=" + d.Target}
	}
	for _, name := range slices.Sorted(maps.Keys(d.Args)) {
		b.Flags = append(b.Flags, "--build-arg="+name+"="+resolved(d.Args[name]))
	}
	return b
}

// A project is the field compose: a file, or these fields.
type project struct {
	Files    []string `yaml:"files"`
	Services []string `yaml:"services"`
	Without  []string `yaml:"without"`
}

// UnmarshalText reads the string form.
func (p *project) UnmarshalText(path []byte) error {
	p.Files = []string{string(path)}
	return nil
}

// compose returns the file's compose project, with the changes that flags make.
func (f *file) compose(c Compose) Compose {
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

func from(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

// local returns the path of the file's binary or Go package on this machine, or "".
func (f *file) local() string {
	if build.IsLocalImport(f.Module) || filepath.IsAbs(f.Module) {
		return f.Module
	}
	return f.Binary
}

// checkLocal checks the fields that name files on this machine.
func (f *file) checkLocal(all *problems) {
	all.need(f.Build == nil || f.Image == "" && len(f.Packages) == 0, "build",
		"set only one of build, image and packages")
	all.need(f.Binary == "" || f.Module == "", "binary", "set either binary or module")
	all.need(slices.Contains([]string{"", "no", "on-failure", "always", "unless-stopped"}, f.Restart), "restart",
		"%q: write on-failure or no", f.Restart)

	err := f.Roles.Validate()
	all.need(err == nil, "roles", "%v", err)
	all.need(len(f.Roles) == 0 || !f.startable(), "roles",
		"they name the services of a compose file or of attached containers, "+
			"but this file starts nodes that are all alike")

	if f.Compose != nil {
		all.need(len(f.Roles) == 0 || len(f.Compose.Services) == 0, "roles",
			"they name the nodes: leave out compose.services")
		all.need(len(f.Compose.Files) > 0, "compose", "name the compose file in its field files")
		all.need(!f.startable() && f.Nodes == 0 && f.Vary[varyNodes] == nil &&
			len(f.Membership.Members) == 0, "compose", "the compose file describes the nodes: leave "+
			"out image, packages, build, binary, module, nodes and membership")
	}
}
