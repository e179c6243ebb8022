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

// trialCache has the files that this process has tried, by their keys. Each run of a hunt loads its
// file again, and all must have the same nodes.
var trialCache sync.Map

func (f *File) loadCachedTrial() error {
	text, err := f.project.MarshalYAML()
	f.trialKey = fmt.Sprintf("%#v %s", f.opts, text)
	if stored, ok := trialCache.Load(f.trialKey); ok {
		tried := stored.(*File)
		f.observations, f.neededMounts, f.roles, f.triedNodes = tried.observations,
			tried.neededMounts, tried.roles, tried.triedNodes
	}
	return err
}

func (f *File) trialObservation(s types.ServiceConfig) (docker.Observation, bool) {
	seen, ok := f.observations[containerName(s, 0)]
	return seen, ok
}

// NeedsTrialStart reports whether the nodes, their port or their data are a guess that needs
// [File.RunTrialStart].
func (f *File) NeedsTrialStart() bool {
	switch {
	case f.observations != nil:
		return false
	case len(f.roles) > 0:
		return f.rolesNeedTrial()
	case f.hasBackends(nil):
		return true
	}

	// A job may share all but its command or one variable with the nodes.
	shape := func(s types.ServiceConfig) string {
		return fmt.Sprintln(commandName(s), len(s.Command), len(s.Entrypoint), len(s.DependsOn) > 0,
			slices.Sorted(maps.Keys(s.Environment)))
	}
	first := f.project.Services[f.nodes[0]]
	for _, name := range f.nodes {
		s := f.project.Services[name]
		published := len(s.Ports) > 0 && s.Ports[0].Published != "" // so it is not inherited
		if len(f.opts.Services) == 0 && len(f.project.Services) > 1 && !published &&
			(len(servicePorts(s)) == 0 || shape(s) != shape(first)) {
			return true
		}
		for i, c := range f.dataMountCandidates(s) {
			if f.opts.Data == "" && (i > 0 || c.hasFiles || !dataName.MatchString(c.target)) {
				return true
			}
		}
	}
	if f.opts.UsualPort != 0 {
		return len(f.tiedServices) > 0 || f.opts.Port == 0 && !f.hasUsualPort()
	}
	return len(f.tiedServices) > 0 || f.opts.Port == 0 && len(f.nodePorts()) == 0
}

// adaptForTrial changes a service that may be a node into what a trial starts. It returns the error
// about its port, unless the trial may resolve that.
func (f *File) adaptForTrial(c *docker.Service, s types.ServiceConfig, portErr error) error {
	c.Guessed = len(servicePorts(s)) == 0 && len(f.opts.Services) == 0 && len(f.nodes)+len(f.tiedServices) > 1

	// Volumes stay shared as in the file, because a job may read that of a node.
	if !slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool {
		nodes, _ := f.countMountUsers(v.Source)
		return v.Target == c.Data && nodes > 1 && (s.GetScale() > 1 || nodes > 2 || nodes == f.Nodes)
	}) {
		c.Data = ""
	}

	if f.opts.Port == 0 && f.opts.UsualPort != 0 && !f.hasUsualPort() {
		c.Port = f.opts.UsualPort
	} else if portErr != nil && len(f.nodePorts()) > 0 && !f.hasBackends(nil) {
		return portErr
	}

	c.Port = cmp.Or(c.Port, 1) // a pod must publish some port
	return nil
}

// An ObserveFunc starts a project, and returns what its services did, as [docker.Observe] does.
type ObserveFunc func(*docker.Project) (map[string]docker.Observation, error)

// RunTrialStart has observe start a copy of the project. Later calls of [Load] use what it has
// shown. If that is a store with a gateway, and further services become nodes, the project is
// started once more.
func (f *File) RunTrialStart(images map[string]container.Config, observe ObserveFunc) error {
	trial := *f
	trial.neededMounts = map[string]bool{}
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

	trialCache.LoadOrStore(f.trialKey, &trial)
	return nil
}

// observeNodes starts the project with its present nodes, and records what its services did.
func (f *File) observeNodes(images map[string]container.Config, observe ObserveFunc) error {
	for {
		p, err := f.buildPrivateCopy(images, true)
		if err != nil {
			return err
		}

		seen, err := observe(p)
		if err == nil {
			all := map[string]docker.Observation{}
			maps.Copy(all, f.observations)
			maps.Copy(all, seen)
			f.observations, f.triedNodes = all, f.nodes
			return nil
		}
		if f.opts.Data != "" || !f.restoreMountContents(false) && !f.restoreMountContents(true) {
			return err
		}
	}
}

// restoreMountContents gives emptied bind mounts their contents back: either those that are named
// like data, or the others. It reports whether there were any.
func (f *File) restoreMountContents(named bool) (found bool) {
	for _, name := range f.nodes {
		for _, c := range f.dataMountCandidates(f.project.Services[name]) {
			if c.hasFiles && dataName.MatchString(c.target) == named {
				f.neededMounts[c.source], found = true, true
			}
		}
	}
	return found
}
