package compose

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"

	"cartwheel/harness/cluster/docker"
)

var (
	dataName  = regexp.MustCompile(`(?i)data|db$|storage|state|^/var/lib/`)
	otherName = regexp.MustCompile(`(?i)^/etc/|[/_.-](logs?|conf|config|certs?|tls|ssl|tmp)$`)
)

// dataCandidates lists the mounts of a service that may hold its data. A bind mount needs a telling
// name, because it may as well hold the store's code.
func dataCandidates(s types.ServiceConfig) (all []string) {
	for _, v := range s.Volumes {
		info, err := os.Stat(v.Source)
		if !v.ReadOnly && !otherName.MatchString(v.Target) && (v.Type == "volume" ||
			v.Type == "bind" && (err != nil || info.IsDir() && dataName.MatchString(v.Target))) {
			all = append(all, path.Clean(v.Target))
		}
	}
	return all
}

// data returns a node's data directory.
func (f *File) data(s types.ServiceConfig, image container.Config) (string, error) {
	own := dataCandidates(s)
	if f.opts.Data != "" { // as for ports
		given, first := path.Clean(f.opts.Data), dataCandidates(f.project.Services[f.nodes[0]])
		if i := slices.Index(first, given); i >= 0 && len(own) == len(first) &&
			!slices.Contains(own, given) {
			return own[i], nil
		}
		return given, nil
	}
	if len(own) == 0 {
		own = slices.DeleteFunc(slices.Sorted(maps.Keys(image.Volumes)), otherName.MatchString)
	}
	if len(own) != 1 {
		return "", fmt.Errorf("service %s has %d volumes that may hold its data %v: name its data "+
			"directory with --data", s.Name, len(own), own)
	}
	return path.Clean(own[0]), nil
}

func below(name, dir string) bool { return dir != "" && strings.HasPrefix(name+"/", dir+"/") }

// mount gives a container private volumes in place of the service's volumes and bind mounts. disks
// has the nodes' data volumes by their sources.
func (f *File) mount(c *docker.Service, s types.ServiceConfig, disks map[string][]docker.Volume,
) error {
	if c.Data != "" {
		c.Volumes = append(c.Volumes, docker.Volume{Node: c.Node, Target: c.Data})
	}
	for _, v := range s.Volumes {
		target, bind := path.Clean(v.Target), v.Type == "bind"
		info, err := os.Stat(v.Source)
		name := fnv.New64a()
		_, _ = name.Write([]byte(cmp.Or(v.Source, c.Name+target))) // a hash never fails
		own := docker.Volume{
			Name: fmt.Sprintf("%x", name.Sum64()), Target: target,
			NoCopy: bind || v.Volume != nil && v.Volume.NoCopy,
		}
		switch disk := disks[v.Source]; {
		case v.Type == "tmpfs":
			c.Host.Tmpfs[target] = ""
			continue
		case bind && err == nil && !info.IsDir():
		case target == c.Data && v.Source != "":
			disks[v.Source] = append(disk, c.Volumes[0])
		case below(target, c.Data):
			if !v.ReadOnly && target != c.Data {
				continue // more of the user's data
			}
		case len(disk) == 1 && c.Setup:
			c.Volumes = append(c.Volumes, docker.Volume{Node: disk[0].Node, Target: target})
			continue
		case len(disk) > 0:
			return fmt.Errorf("service %s mounts %s, which holds data of the nodes: only a set-up "+
				"container can, and only that of one node; leave it out with --without", s.Name, v.Source)
		default:
			c.Volumes = append(c.Volumes, own)
		}
		if bind && err == nil {
			c.Copies = append(c.Copies, docker.Copy{
				Source: v.Source, Target: target, Hollow: c.Data,
			})
		}
	}
	for _, file := range f.files(s) {
		c.Copies = append(c.Copies, file.Copy)
	}
	// A copy must come after that of the directory which it is in.
	slices.SortStableFunc(c.Copies, func(a, b docker.Copy) int {
		return cmp.Compare(a.Target, b.Target)
	})
	return nil
}

// A mountedFile is a config or a secret.
type mountedFile struct {
	docker.Copy
	external bool
}

func (f *File) files(s types.ServiceConfig) (all []mountedFile) {
	add := func(dir string, at types.FileReferenceConfig, from types.FileObjectConfig) {
		target := cmp.Or(at.Target, at.Source)
		if !path.IsAbs(target) {
			target = path.Join(dir, target)
		}
		content := cmp.Or(from.Content, f.project.Environment[from.Environment])
		all = append(all, mountedFile{
			docker.Copy{Source: from.File, Content: content, Target: target}, bool(from.External),
		})
	}
	for _, c := range s.Configs {
		add("/", types.FileReferenceConfig(c), types.FileObjectConfig(f.project.Configs[c.Source]))
	}
	for _, c := range s.Secrets {
		add("/run/secrets", types.FileReferenceConfig(c),
			types.FileObjectConfig(f.project.Secrets[c.Source]))
	}
	return all
}
