package compose

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"cartwheel/harness/cluster/docker"
)

func isInDir(name, dir string) bool { return dir != "" && strings.HasPrefix(name+"/", dir+"/") }

// usedMountSources records what the nodes have made of volumes and bind mounts, by their sources.
type usedMountSources struct {
	disks  map[string][]docker.Volume // data volumes
	copied map[string]bool            // directories that are filled already
}

// mountPrivateVolumes gives a container private volumes in place of the service's volumes and bind
// mounts. The emptied directories do not get the contents that they have on this machine.
func (f *File) mountPrivateVolumes(
	c *docker.Service, s types.ServiceConfig, emptied []string, used usedMountSources,
) error {
	disks := used.disks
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
			NoCopy: bind && !slices.Contains(emptied, target) || v.Volume != nil && v.Volume.NoCopy,
		}

		switch disk := disks[v.Source]; {
		case isStandardDeviceMount(v):
			continue
		case v.Type == "tmpfs":
			c.Host.Tmpfs[target] = ""
			continue
		case bind && err == nil && !info.IsDir():
		case target == c.Data && v.Source != "":
			disks[v.Source] = append(disk, c.Volumes[0])
		case isInDir(target, c.Data):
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

		if !bind || c.Node == "" && used.copied[v.Source] {
			continue
		}

		fileCopy := docker.Copy{Source: v.Source, Target: target}
		for _, dir := range emptied {
			if isInDir(dir, target) && fileCopy.EmptyDir != target {
				fileCopy.EmptyDir = dir
			}
		}
		if err != nil { // Compose creates it
			fileCopy = docker.Copy{Target: target, Mode: fs.ModeDir | 0o755}
		}
		c.Copies, used.copied[v.Source] = append(c.Copies, fileCopy), slices.Contains(c.Volumes, own)
	}

	for _, file := range f.mountedFiles(s) {
		if file.err != nil {
			return fmt.Errorf("service %s: uid and gid of %s: %w", s.Name, file.Target, file.err)
		}
		c.Copies = append(c.Copies, file.Copy)
	}

	// A copy must come after that of the directory which it is in.
	slices.SortStableFunc(c.Copies, func(a, b docker.Copy) int { return cmp.Compare(a.Target, b.Target) })
	return nil
}

// A mountedFile is a config or a secret.
type mountedFile struct {
	docker.Copy
	external bool
	err      error
}

func (f *File) mountedFiles(s types.ServiceConfig) (all []mountedFile) {
	add := func(dir string, at types.FileReferenceConfig, from types.FileObjectConfig) {
		target := cmp.Or(at.Target, at.Source)
		if !path.IsAbs(target) {
			target = path.Join(dir, target)
		}
		content := cmp.Or(from.Content, f.project.Environment[from.Environment])
		c := docker.Copy{Source: from.File, Content: content, Target: target}
		var uidErr, gidErr error
		if from.File == "" { // Compose ignores these fields for a file
			c.UID, uidErr = strconv.Atoi(cmp.Or(at.UID, "0"))
			c.GID, gidErr = strconv.Atoi(cmp.Or(at.GID, "0"))
			if at.Mode != nil {
				c.Mode = fs.FileMode(*at.Mode).Perm()
			}
		}
		all = append(all, mountedFile{c, bool(from.External), errors.Join(uidErr, gidErr)})
	}

	for _, c := range s.Configs {
		add("/", types.FileReferenceConfig(c), types.FileObjectConfig(f.project.Configs[c.Source]))
	}

	for _, c := range s.Secrets {
		add("/run/secrets", types.FileReferenceConfig(c), types.FileObjectConfig(f.project.Secrets[c.Source]))
	}
	return all
}
