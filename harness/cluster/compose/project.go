package compose

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/layout"
)

// PrivateCopy returns the private copy, with the nodes first.
func (f *File) PrivateCopy(images map[string]container.Config) (*docker.Project, error) {
	return f.buildPrivateCopy(images, false)
}

func (f *File) buildPrivateCopy(images map[string]container.Config, trial bool) (*docker.Project, error) {
	p := &docker.Project{Notes: slices.Clone(f.notes)}
	p.Subnet, _ = f.subnet() // Load has checked it
	others := slices.DeleteFunc(f.project.ServiceNames(), func(name string) bool {
		return slices.Contains(f.nodes, name)
	})
	used := usedMountSources{disks: map[string][]docker.Volume{}, copied: map[string]bool{}}
	nodes := map[string]harness.NodeID{}
	var beside []string // services that may keep running, and are not nodes
	for _, name := range slices.Concat(f.nodes, others) {
		s, image := f.project.Services[name], images[name]
		for i := range s.GetScale() {
			c := f.translateService(s, i, image)
			var note string
			var err, dataErr error
			var emptied []string
			if slices.Contains(f.nodes, name) {
				c.Node = harness.NodeID(fmt.Sprintf("n%d", len(p.Services)+1))
				if len(f.roles) > 0 {
					c.Node = harness.NodeID(c.Name)
				}
				nodes[name] = cmp.Or(nodes[name], c.Node)
				c.Port, err = f.nodePort(s, image)
				c.Data, dataErr = f.nodeDataDir(s, image)
				p.NoData, emptied = cmp.Or(p.NoData, dataErr),
					append(f.restrictedToRole(s).mountsToEmpty(s, trial), c.Data)
				note = fmt.Sprintf("%s: port %d, %s%s",
					describeNode(c), c.Port, f.dataLocationNote(s, c.Data), f.existingDataNote(s, emptied))
				if trial {
					err = f.adaptForTrial(&c, s, err)
				}
			} else {
				note, c.Joins = f.assignNonNodeRole(&c, s, image), nodes[networkNamespaceOwner(s)]
				if !c.Setup || c.Guessed {
					beside = append(beside, name)
				}
			}

			if networkNamespaceOwner(s) != "" && c.Joins == "" {
				err = fmt.Errorf("service %s: network_mode can only join another service to a node: "+
					"name the nodes with --service, or leave it out with --without", name)
			}
			if err := errors.Join(err, f.applySecurityOptions(&c, s),
				f.mountPrivateVolumes(&c, s, emptied, used)); err != nil {
				return nil, err
			}
			p.Services, p.Notes = append(p.Services, c), append(p.Notes, c.Name+" "+note)
		}
	}

	p.Notes = append(p.Notes, f.possibleGatewayNotes()...)
	p.Layout, _ = f.layoutWith(images) // Load has checked the names
	p.Layout.DataOutside = f.otherServicesWithData(beside, images)
	if len(p.Layout.DataRoles()) > 0 {
		p.NoData = nil
	}
	return p, nil
}

// applySecurityOptions translates security_opt. The engine takes the text of a seccomp profile, not
// its path.
func (f *File) applySecurityOptions(c *docker.Service, s types.ServiceConfig) error {
	for _, option := range s.SecurityOpt {
		if option == "systempaths=unconfined" {
			c.Host.MaskedPaths, c.Host.ReadonlyPaths = []string{}, []string{}
			continue
		}
		name, ok := strings.CutPrefix(strings.Replace(option, "seccomp:", "seccomp=", 1), "seccomp=")
		if ok && name != "" && name != "unconfined" && name != "builtin" {
			profile, err := os.ReadFile(f.project.RelativePath(name))
			if err != nil {
				return fmt.Errorf("service %s: seccomp profile: %w", s.Name, err)
			}
			option = "seccomp=" + string(profile)
		}
		c.Host.SecurityOpt = append(c.Host.SecurityOpt, option)
	}
	return nil
}

// healthCheck returns the check of a service. What the file leaves out is as in the image.
func healthCheck(own *types.HealthCheckConfig, image *container.HealthConfig) *container.HealthConfig {
	if own == nil {
		return image
	} else if own.Disable {
		return nil
	}

	h := *cmp.Or(image, &container.HealthConfig{})
	if len(own.Test) > 0 {
		h.Test = own.Test
	}
	if own.Retries != nil {
		h.Retries = int(*own.Retries)
	}

	for to, from := range map[*time.Duration]*types.Duration{
		&h.Timeout: own.Timeout, &h.Interval: own.Interval, &h.StartPeriod: own.StartPeriod,
	} {
		if from != nil {
			*to = time.Duration(*from)
		}
	}
	return &h
}

// containerName names a container of a service.
func containerName(s types.ServiceConfig, i int) string {
	return layout.ContainerName(s.Name, i, s.GetScale())
}

var conditions = map[string]docker.Condition{
	types.ServiceConditionHealthy:               docker.Healthy,
	types.ServiceConditionCompletedSuccessfully: docker.Completed,
}

// translateService translates the fields that do not depend on a container's role.
func (f *File) translateService(s types.ServiceConfig, i int, image container.Config) docker.Service {
	c := docker.Service{
		Name:     containerName(s, i),
		Restart:  restartPolicy(s) != "",
		Platform: s.Platform,
		Config: container.Config{
			Image:       image.Image,
			User:        s.User,
			WorkingDir:  s.WorkingDir,
			StopSignal:  s.StopSignal,
			Entrypoint:  []string(s.Entrypoint),
			Cmd:         []string(s.Command),
			OpenStdin:   s.StdinOpen,
			Env:         s.Environment.ToMapping().Values(),
			Domainname:  s.DomainName,
			Healthcheck: healthCheck(s.HealthCheck, image.Healthcheck),
		},
		Host: container.HostConfig{
			CapAdd:      s.CapAdd,
			CapDrop:     s.CapDrop,
			GroupAdd:    s.GroupAdd,
			Init:        s.Init,
			Privileged:  s.Privileged,
			OomScoreAdj: int(s.OomScoreAdj),
			ShmSize:     int64(s.ShmSize),
			Tmpfs:       map[string]string{},
			Sysctls:     map[string]string{},
			Resources:   resourceLimits(s),
		},
		Network: container.HostConfig{
			ExtraHosts: s.ExtraHosts.AsList(":"), DNS: s.DNS, DNSOptions: s.DNSOpts,
			DNSSearch: s.DNSSearch, Sysctls: map[string]string{},
		},
		Aliases: f.aliases(s, i),
		Needs:   map[string]docker.Condition{},
	}

	c.Network.ExtraHosts = slices.DeleteFunc(c.Network.ExtraHosts, func(entry string) bool {
		return strings.HasSuffix(entry, ":host-gateway")
	})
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
	if fixed := fixedAddresses(s); len(fixed) > 0 {
		c.Address = fixed[0]
	}

	for name, d := range s.DependsOn {
		other, ok := f.project.Services[name]
		for j := 0; ok && j < other.GetScale(); j++ {
			c.Needs[containerName(other, j)] = conditions[d.Condition]
		}
	}
	return c
}

// aliases lists the names by which Compose lets others reach a container.
func (f *File) aliases(s types.ServiceConfig, i int) []string {
	names := []string{
		s.Hostname, containerName(s, i), s.Name, s.ContainerName,
		fmt.Sprintf("%s-%s-%d", f.Name, s.Name, i+1), fmt.Sprintf("%s_%s_%d", f.Name, s.Name, i+1),
	}
	if s.Hostname != "" && s.DomainName != "" {
		names = append(names, s.Hostname+"."+s.DomainName)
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

func resourceLimits(s types.ServiceConfig) container.Resources {
	r := container.Resources{
		Memory:            int64(s.MemLimit),
		MemorySwap:        int64(s.MemSwapLimit),
		CpusetCpus:        s.CPUSet,
		MemoryReservation: int64(s.MemReservation),
		CPUShares:         s.CPUShares,
		NanoCPUs:          int64(s.CPUS * 1e9),
		CPUPeriod:         s.CPUPeriod,
		CPUQuota:          s.CPUQuota,
		Ulimits:           ulimits(s.Ulimits),
	}
	if s.PidsLimit != 0 {
		r.PidsLimit = &s.PidsLimit
	}

	if s.Deploy != nil && s.Deploy.Resources.Limits != nil {
		limits := s.Deploy.Resources.Limits
		r.Memory = cmp.Or(int64(limits.MemoryBytes), r.Memory)
		r.NanoCPUs = cmp.Or(int64(limits.NanoCPUs*1e9), r.NanoCPUs)
	}
	return r
}

func ulimits(limits map[string]*types.UlimitsConfig) (all []*container.Ulimit) {
	for name, u := range limits {
		all = append(all, &container.Ulimit{
			Name: name, Soft: int64(cmp.Or(u.Single, u.Soft)),
			Hard: int64(cmp.Or(u.Single, u.Hard)),
		})
	}
	return all
}

// describeNode says that a container is a node, and which one unless it has that name already.
func describeNode(c docker.Service) string {
	if c.Name == string(c.Node) {
		return "is a node"
	}
	return "is " + string(c.Node)
}
