package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"

	"cartwheel/harness/cluster/docker"
)

// trials has the files that this process has tried, by their keys. Each run of a hunt loads its
// file again, and all must have the same nodes.
var trials sync.Map

func (f *File) recallTrial() error {
	text, err := f.project.MarshalYAML()
	f.key = fmt.Sprintf("%#v %s", f.opts, text)
	if stored, ok := trials.Load(f.key); ok {
		tried := stored.(*File)
		f.seen, f.needed, f.roles, f.triedNodes = tried.seen, tried.needed, tried.roles, tried.triedNodes
	}
	return err
}

func (f *File) observation(s types.ServiceConfig) (docker.Observation, bool) {
	seen, ok := f.seen[replica(s, 0)]
	return seen, ok
}

// InDoubt reports whether the nodes, their port or their data are a guess that needs [File.Try].
func (f *File) InDoubt() bool {
	switch {
	case f.seen != nil:
		return false
	case len(f.roles) > 0:
		return f.rolesNeedTrial()
	case f.hasBackends(nil):
		return true
	}

	// A job may share all but its command or one variable with the nodes.
	shape := func(s types.ServiceConfig) string {
		return fmt.Sprintln(program(s), len(s.Command), len(s.Entrypoint), len(s.DependsOn) > 0,
			slices.Sorted(maps.Keys(s.Environment)))
	}
	first := f.project.Services[f.nodes[0]]
	for _, name := range f.nodes {
		s := f.project.Services[name]
		published := len(s.Ports) > 0 && s.Ports[0].Published != "" // so it is not inherited
		if len(f.opts.Services) == 0 && len(f.project.Services) > 1 && !published &&
			(len(ports(s)) == 0 || shape(s) != shape(first)) {
			return true
		}
		for i, c := range f.candidates(s) {
			if f.opts.Data == "" && (i > 0 || c.filled || !dataName.MatchString(c.target)) {
				return true
			}
		}
	}
	if f.opts.UsualPort != 0 {
		return len(f.rivals) > 0 || f.opts.Port == 0 && !f.hasUsualPort()
	}
	return len(f.rivals) > 0 || f.opts.Port == 0 && len(f.nodePorts()) == 0
}

// onTrial changes a service that may be a node into what a trial starts. It returns the error about
// its port, unless the trial may resolve that.
func (f *File) onTrial(c *docker.Service, s types.ServiceConfig, noPort error) error {
	c.Guessed = len(ports(s)) == 0 && len(f.opts.Services) == 0 && len(f.nodes)+len(f.rivals) > 1
	// Volumes stay shared as in the file, because a job may read that of a node.
	if !slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool {
		nodes, _ := f.users(v.Source)
		return v.Target == c.Data && nodes > 1 &&
			(s.GetScale() > 1 || nodes > 2 || nodes == f.Nodes)
	}) {
		c.Data = ""
	}
	if f.opts.Port == 0 && f.opts.UsualPort != 0 && !f.hasUsualPort() {
		c.Port = f.opts.UsualPort
	} else if noPort != nil && len(f.nodePorts()) > 0 && !f.hasBackends(nil) {
		return noPort
	}
	c.Port = cmp.Or(c.Port, 1) // a pod must publish some port
	return nil
}

// An Observer starts a project, and returns what its services did, as [docker.Observe] does.
type Observer func(*docker.Project) (map[string]docker.Observation, error)

// Try has observe start a copy of the project. Later calls of [Load] use what it has shown. If that
// is a store with a gateway, and further services become nodes, the project is started once more.
func (f *File) Try(images map[string]container.Config, observe Observer) error {
	trial := *f
	trial.needed = map[string]bool{}
	if err := trial.observeNodes(images, observe); err != nil {
		return err
	}

	// Load reports the errors of chooseNodes.
	if trial.chooseNodes() == nil && len(trial.roles) == 0 && trial.hasBackends(images) {
		trial.inferRoles(trial.nodes)
	}
	if len(trial.roles) > 0 && trial.chooseNodes() == nil && trial.rolesNeedTrial() {
		if err := trial.observeNodes(images, observe); err != nil {
			return err
		}
	}

	trials.LoadOrStore(f.key, &trial)
	return nil
}

// observeNodes starts the project with its present nodes, and records what its services did.
func (f *File) observeNodes(images map[string]container.Config, observe Observer) error {
	for {
		p, err := f.copy(images, true)
		if err != nil {
			return err
		}

		seen, err := observe(p)
		if err == nil {
			all := map[string]docker.Observation{}
			maps.Copy(all, f.seen)
			maps.Copy(all, seen)
			f.seen, f.triedNodes = all, f.nodes
			return nil
		}
		if f.opts.Data != "" || !f.refill(false) && !f.refill(true) {
			return err
		}
	}
}

// refill gives emptied bind mounts their contents back: either those that are named like data, or
// the others. It reports whether there were any.
func (f *File) refill(named bool) (found bool) {
	for _, name := range f.nodes {
		for _, c := range f.candidates(f.project.Services[name]) {
			if c.filled && dataName.MatchString(c.target) == named {
				f.needed[c.source], found = true, true
			}
		}
	}
	return found
}
