package compose

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/harness/cluster/layout"
)

// chooseRoleNodes makes the services of all roles the nodes.
func (f *File) chooseRoleNodes() (err error) {
	servers := slices.DeleteFunc(f.project.ServiceNames(), func(name string) bool {
		return !f.mayBeNode(f.project.Services[name])
	})
	isNoServer := func(name string) bool { return !slices.Contains(servers, name) }

	if len(f.opts.Roles) > 0 {
		f.roles, err = f.opts.Roles.Resolve(f.project.ServiceNames())
	} else { // a trial may have shown that some services only set up the others
		services := slices.DeleteFunc(f.roles.Services(), isNoServer)
		isBackend := func(name string) bool { return !f.roles.Of(name).Clients }
		f.roles = layout.InferRoles(services, slices.DeleteFunc(slices.Clone(services), isBackend))
	}
	if err := cmp.Or(err, f.roles.Validate()); err != nil {
		return err
	}

	f.nodes, f.tiedServices = f.roles.Services(), nil
	if len(f.nodes) == 0 {
		return errNothingListens
	}
	if i := slices.IndexFunc(f.nodes, isNoServer); i >= 0 {
		return fmt.Errorf("service %s cannot have a role: a node must keep running, and listen on a TCP port "+
			"in a network namespace of its own", f.nodes[i])
	}

	f.Layout, err = f.layoutWith(nil)
	f.Nodes = len(f.Layout.NodesOr(nil))
	return err
}

// layoutWith returns the layout of the nodes, whose images may declare their data directories.
func (f *File) layoutWith(images map[string]container.Config) (harness.Layout, error) {
	return f.roles.Layout(func(name string) (int, bool) {
		s := f.project.Services[name]
		dir, _ := f.nodeDataDir(s, images[name])
		return s.GetScale(), dir != ""
	})
}

// rolesNeedTrial reports whether the port or the data of a node is neither stated nor observed.
func (f *File) rolesNeedTrial() bool {
	return slices.ContainsFunc(f.nodes, func(name string) bool {
		s := f.project.Services[name]
		stated := f.restrictedToRole(s).opts.Port != 0 && f.roles.Of(name).Data != ""
		return !stated && !slices.Contains(f.triedNodes, name)
	})
}

// restrictedToRole returns the file as if the role of a service were all of its nodes, so that the
// rules for ports and data directories apply to each role by itself.
func (f *File) restrictedToRole(s types.ServiceConfig) *File {
	if len(f.roles) == 0 {
		return f
	}

	role, view := f.roles.Of(s.Name), *f
	view.nodes = role.Services
	if role.Port != 0 || !role.Clients {
		view.opts.Port, view.opts.UsualPort = role.Port, 0
	}

	// The store's data directory is meant for the roles that use it, and for backends without volumes.
	first := f.project.Services[role.Services[0]]
	inherits := f.usesDirectory(first, f.opts.Data) || !role.Clients && len(f.dataMountCandidates(first)) == 0
	if role.Data != "" || !inherits {
		view.opts.Data = role.Data
	}
	return &view
}

// nodePort returns the port on which a node listens once it has started. For a backend, any of its
// ports will do.
func (f *File) nodePort(s types.ServiceConfig, image container.Config) (int, error) {
	role := f.roles.Of(s.Name)
	if len(f.roles) == 0 || role.Clients || role.Port != 0 {
		return f.restrictedToRole(s).clientPort(s, image)
	}

	seen, observed := f.trialObservation(s)
	declared := slices.DeleteFunc(declaredPorts(s), func(port int) bool {
		return observed && !slices.Contains(seen.Ports, port)
	})
	return cmp.Or(append(declared, seen.Ports...)...), nil
}

// nodeDataDir returns a node's data directory, or why it has none.
func (f *File) nodeDataDir(s types.ServiceConfig, image container.Config) (string, error) {
	role, view := f.roles.Of(s.Name), f.restrictedToRole(s)
	if role.Data == layout.NoData || f.opts.Data == layout.NoData {
		return "", fmt.Errorf("service %s keeps no data on disk", s.Name)
	}

	// An image that runs all roles declares its volume also for those that do not write there.
	dir, err := view.dataDirectory(s, image)
	if len(f.roles) > 0 && !f.usesDirectory(s, dir) && (role.Clients || len(f.dataFilesFromTrial(s)) > 0) {
		return view.dataDirectory(s, container.Config{})
	}
	return dir, err
}

// usesDirectory reports whether a service mounts a directory, names it, or wrote there in a trial.
func (f *File) usesDirectory(s types.ServiceConfig, dir string) bool {
	if dir == "" {
		return false
	}

	dir = path.Clean(dir)
	return configMentions(s, dir) ||
		slices.ContainsFunc(append(f.dataFilesFromTrial(s), mountTargets(f.dataMountCandidates(s))...),
			func(name string) bool { return isInDir(name, dir) || isInDir(dir, name) })
}
