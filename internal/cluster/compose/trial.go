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
	if tried, ok := trials.Load(f.key); ok {
		f.seen, f.needed = tried.(*File).seen, tried.(*File).needed
	}
	return err
}

func (f *File) observation(s types.ServiceConfig) (docker.Observation, bool) {
	seen, ok := f.seen[replica(s, 0)]
	return seen, ok
}

// InDoubt reports whether the nodes, their port or their data are a guess that needs [File.Try].
func (f *File) InDoubt() bool {
	if f.seen != nil {
		return false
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
	} else if len(f.nodePorts()) > 0 {
		return noPort
	}
	c.Port = cmp.Or(c.Port, 1) // a pod must publish some port
	return nil
}

// Try has observe start a copy of the project. Later calls of [Load] use what it has shown.
func (f *File) Try(images map[string]container.Config,
	observe func(*docker.Project) (map[string]docker.Observation, error),
) error {
	trial := *f
	trial.needed = map[string]bool{}
	for {
		p, err := trial.copy(images, true)
		if err != nil {
			return err
		}
		if trial.seen, err = observe(p); err == nil {
			trials.LoadOrStore(f.key, &trial)
			return nil
		}
		if f.opts.Data != "" || !trial.refill(false) && !trial.refill(true) {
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
