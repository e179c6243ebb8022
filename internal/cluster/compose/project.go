package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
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
	} {
		for _, value := range values {
			if value != "" {
				d.Flags = append(d.Flags, "--"+flag+"="+value)
			}
		}
	}
	slices.Sort(d.Flags)
	return d
}

// Images builds or pulls the services' images, and returns their names and defaults by service.
func (f *File) Images(ctx context.Context) (map[string]container.Config, error) {
	images := map[string]container.Config{}
	for _, name := range f.project.ServiceNames() {
		var image container.Config
		var err error
		ref := f.project.Services[name].Image
		if d := f.dockerfile(f.project.Services[name]); d != nil {
			ref, err = docker.DockerfileImage(ctx, *d)
		}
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

// Project returns the private copy, with the nodes first.
func (f *File) Project(images map[string]container.Config) (*docker.Project, error) {
	p := &docker.Project{Notes: slices.Clone(f.notes)}
	p.Subnet, _ = f.subnet() // Load has checked it
	others := slices.DeleteFunc(f.project.ServiceNames(), func(name string) bool {
		return slices.Contains(f.nodes, name)
	})
	disks := map[string][]docker.Volume{}
	for _, name := range slices.Concat(f.nodes, others) {
		s, image := f.project.Services[name], images[name]
		for i := range s.GetScale() {
			c, note := f.service(s, i, image), "runs beside the nodes, without faults"
			var err, noData error
			if slices.Contains(f.nodes, name) {
				c.Node = harness.NodeID(fmt.Sprintf("n%d", len(p.Services)+1))
				c.Port, err = f.port(s, image)
				c.Data, noData = f.data(s, image)
				p.NoData = cmp.Or(p.NoData, noData)
				note = fmt.Sprintf("is %s: port %d, data in %s", c.Node, c.Port,
					cmp.Or(c.Data, "an unknown directory"))
			} else if c.Setup = f.isSetup(s, image); c.Setup {
				note = "is a set-up container: the test waits until it has exited"
			} else if c.Restart {
				c.Host.RestartPolicy.Name = container.RestartPolicyOnFailure
			}
			if err := errors.Join(err, f.mount(&c, s, disks)); err != nil {
				return nil, err
			}
			p.Services, p.Notes = append(p.Services, c), append(p.Notes, c.Name+" "+note)
		}
	}
	return p, nil
}

// replica names a container of a service.
func replica(s types.ServiceConfig, i int) string {
	if s.GetScale() == 1 {
		return s.Name
	}
	return fmt.Sprintf("%s-%d", s.Name, i+1)
}

var conditions = map[string]docker.Condition{
	types.ServiceConditionHealthy:               docker.Healthy,
	types.ServiceConditionCompletedSuccessfully: docker.Completed,
}

// service translates the fields that do not depend on a container's role.
func (f *File) service(s types.ServiceConfig, i int, image container.Config) docker.Service {
	c := docker.Service{
		Name: replica(s, i), Restart: s.Restart != "" && s.Restart != types.RestartPolicyNo,
		Config: container.Config{
			Image: image.Image, User: s.User, WorkingDir: s.WorkingDir, StopSignal: s.StopSignal,
			Entrypoint: []string(s.Entrypoint), Cmd: []string(s.Command), OpenStdin: s.StdinOpen,
			Env: s.Environment.ToMapping().Values(), Healthcheck: image.Healthcheck,
		},
		Host: container.HostConfig{
			CapAdd: s.CapAdd, CapDrop: s.CapDrop, GroupAdd: s.GroupAdd, Init: s.Init,
			Privileged: s.Privileged, SecurityOpt: s.SecurityOpt, ShmSize: int64(s.ShmSize),
			Tmpfs: map[string]string{}, Sysctls: map[string]string{}, Resources: resources(s),
		},
		Network: container.HostConfig{
			ExtraHosts: s.ExtraHosts.AsList(":"), DNS: s.DNS, DNSOptions: s.DNSOpts,
			DNSSearch: s.DNSSearch, Sysctls: map[string]string{},
		},
		Aliases: f.aliases(s, i), Needs: map[string]docker.Condition{},
	}
	if h := s.HealthCheck; h != nil && h.Disable {
		c.Config.Healthcheck = nil
	} else if h != nil && len(h.Test) > 0 {
		c.Config.Healthcheck = &container.HealthConfig{Test: h.Test}
		if h.Timeout != nil {
			c.Config.Healthcheck.Timeout = time.Duration(*h.Timeout)
		}
	}
	for _, tmpfs := range s.Tmpfs {
		dir, options, _ := strings.Cut(tmpfs, ":")
		c.Host.Tmpfs[dir] = options
	}
	for name, value := range s.Sysctls {
		if strings.HasPrefix(name, "net.") {
			c.Network.Sysctls[name] = value
		} else {
			c.Host.Sysctls[name] = value
		}
	}
	if fixed := address(s); len(fixed) > 0 {
		c.Address = fixed[0]
	}
	for name, d := range s.DependsOn {
		other, ok := f.project.Services[name]
		for j := 0; ok && j < other.GetScale(); j++ {
			c.Needs[replica(other, j)] = conditions[d.Condition]
		}
	}
	return c
}

// aliases lists the names by which Compose lets others reach a container.
func (f *File) aliases(s types.ServiceConfig, i int) []string {
	names := []string{
		s.Hostname, replica(s, i), s.Name, s.ContainerName,
		fmt.Sprintf("%s-%s-%d", f.Name, s.Name, i+1), fmt.Sprintf("%s_%s_%d", f.Name, s.Name, i+1),
	}
	for _, n := range s.Networks {
		if n != nil {
			names = append(names, n.Aliases...)
		}
	}
	for _, other := range f.project.Services {
		for _, link := range other.Links {
			if to, alias, _ := strings.Cut(link, ":"); to == s.Name {
				names = append(names, alias)
			}
		}
	}
	return slices.Compact(slices.DeleteFunc(names, func(name string) bool { return name == "" }))
}

func resources(s types.ServiceConfig) container.Resources {
	r := container.Resources{
		Memory: int64(s.MemLimit), MemorySwap: int64(s.MemSwapLimit), CpusetCpus: s.CPUSet,
		MemoryReservation: int64(s.MemReservation), CPUShares: s.CPUShares,
		NanoCPUs: int64(s.CPUS * 1e9),
	}
	if s.PidsLimit != 0 {
		r.PidsLimit = &s.PidsLimit
	}
	if s.Deploy != nil && s.Deploy.Resources.Limits != nil {
		limits := s.Deploy.Resources.Limits
		r.Memory = cmp.Or(int64(limits.MemoryBytes), r.Memory)
		r.NanoCPUs = cmp.Or(int64(limits.NanoCPUs*1e9), r.NanoCPUs)
	}
	for name, u := range s.Ulimits {
		r.Ulimits = append(r.Ulimits, &container.Ulimit{
			Name: name, Soft: int64(cmp.Or(u.Single, u.Soft)),
			Hard: int64(cmp.Or(u.Single, u.Hard)),
		})
	}
	return r
}
