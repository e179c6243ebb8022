package compose

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"

	"cartwheel/harness/cluster/docker"
)

// dockerfile returns how a service's image is built, perhaps by another service, or nil.
func (f *File) dockerfile(s types.ServiceConfig) *docker.Dockerfile {
	b, all := s.Build, f.project.AllServices()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if b == nil && all[name].Image == s.Image {
			b = all[name].Build
		}
	}
	if b == nil {
		return nil
	}

	d := &docker.Dockerfile{Context: b.Context, File: b.Dockerfile, Inline: b.DockerfileInline}
	if filepath.IsAbs(d.Context) && !filepath.IsAbs(d.File) {
		d.File = filepath.Join(d.Context, d.File)
	}

	for flag, values := range map[string][]string{
		"build-arg": b.Args.ToMapping().Values(), "build-context": b.AdditionalContexts.Values(),
		"target": {b.Target}, "network": {b.Network}, "platform": {s.Platform},
		"add-host": b.ExtraHosts.AsList(":"), "no-cache-filter": b.NoCacheFilter,
	} {
		for _, value := range values {
			if value != "" {
				d.Flags = append(d.Flags, "--"+flag+"="+value)
			}
		}
	}

	for flag, set := range map[string]bool{
		"--pull": b.Pull, "--no-cache": b.NoCache,
		fmt.Sprintf("--shm-size=%d", b.ShmSize): b.ShmSize != 0,
	} {
		if set {
			d.Flags = append(d.Flags, flag)
		}
	}

	for _, u := range ulimits(b.Ulimits) {
		d.Flags = append(d.Flags, "--ulimit="+u.String())
	}
	slices.Sort(d.Flags)
	return d
}

// PrepareImages builds or pulls the services' images, and returns their names and defaults by
// service.
func (f *File) PrepareImages(ctx context.Context) (map[string]container.Config, error) {
	images := map[string]container.Config{}
	for _, name := range f.project.ServiceNames() {
		var image container.Config
		ref, err := f.prepareImage(ctx, f.project.Services[name], nil)
		if err == nil {
			image, err = docker.ImageConfig(ctx, ref)
		}
		if err != nil {
			return nil, fmt.Errorf("service %s: %w", name, err)
		}
		image.Image = ref
		images[name] = image
	}
	return images, nil
}

// prepareImage builds or pulls the image of a service. users are the services that are built on it.
func (f *File) prepareImage(ctx context.Context, s types.ServiceConfig, users []string) (string, error) {
	d := f.dockerfile(s)
	if d == nil {
		policy, err := pullPolicy(s)
		if err != nil {
			return "", err
		}
		return s.Image, policy.Apply(ctx, s.Image)
	}

	for i, flag := range d.Flags {
		head, name, ok := strings.Cut(flag, "="+types.ServicePrefix)
		if !ok || !strings.HasPrefix(head, "--build-context=") {
			continue
		}
		base, ok := f.project.AllServices()[name]
		if !ok || slices.Contains(users, name) {
			return "", fmt.Errorf("additional_contexts: service %s is missing, or needs itself", name)
		}
		ref, err := f.prepareImage(ctx, base, append(users, s.Name))
		if err != nil {
			return "", err
		}
		d.Flags[i] = head + "=docker-image://" + ref
	}
	return docker.DockerfileImage(ctx, *d)
}

func pullPolicy(s types.ServiceConfig) (docker.PullPolicy, error) {
	name, age, err := s.GetPullPolicy()
	p := docker.PullPolicy{Platform: s.Platform}
	switch name {
	case types.PullPolicyAlways, types.PullPolicyRefresh:
		p.MaxAge = max(age, time.Nanosecond)
	case types.PullPolicyNever, types.PullPolicyBuild:
		p.Never = true
	}
	return p, err
}
