package docker

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"

	"cartwheel/harness"
)

// A Project describes containers that differ from each other, as those of a compose file do. A
// cluster runs its nodes as pods, and its other services as plain containers on the same network.
type Project struct {
	Services []Service
	Subnet   netip.Prefix   // needed for fixed addresses; default: a free one
	NoData   error          // why the nodes' data directories are not known
	Layout   harness.Layout // if it has roles, their nodes replace n1, n2 and so on
	Notes    []string       // what a user should know about this copy

	Startup time.Duration     // limits the wait for the services; default 5 minutes
	Note    func(text string) // reports what the start observes; optional

	observed map[string]Observation // is filled if this is a trial, see [Observe]
}

// A Service is one container of a [Project].
type Service struct {
	Name    string
	Node    harness.NodeID // empty if it is not a node
	Setup   bool           // it must exit with 0 before the cluster has started
	Restart bool           // it is started again if it fails while the cluster starts
	Port    int            // of a node, for clients
	Data    string         // a node's data directory; optional

	// Guessed is set if it may not be a set-up container after all. The start does not wait for it
	// once it listens or is idle.
	Guessed  bool
	Platform string         // OS/ARCH[/VARIANT] of its image; default: the engine's
	Joins    harness.NodeID // the node whose network namespace it shares; optional

	Config  container.Config // its health check is run on demand, and not by the engine
	Host    container.HostConfig
	Volumes []Volume
	Copies  []Copy

	Network container.HostConfig // ExtraHosts, DNS and Sysctls of its network namespace
	Aliases []string             // its host names, beginning with its own
	Address netip.Addr           // default: a free one
	Needs   map[string]Condition // by name; there must be no cycle
}

// A Volume is a mount of a volume that belongs to the run.
type Volume struct {
	Node   harness.NodeID // set for that node's data volume
	Name   string         // of any other volume
	Target string
	NoCopy bool // it does not get the image's files
}

// serviceOf returns the service of a node, or nil without a project.
func (p *Project) serviceOf(n harness.NodeID) *Service {
	for i := 0; p != nil && i < len(p.Services); i++ {
		if p.Services[i].Node == n {
			return &p.Services[i]
		}
	}
	return nil
}

// mayOrderNodes reports whether a node needs another node, or a service that has needs of its own.
// The project may be nil.
func (p *Project) mayOrderNodes() bool {
	return p != nil && slices.ContainsFunc(p.Services, func(s Service) bool {
		return s.Node != "" && slices.ContainsFunc(p.Services, func(other Service) bool {
			_, needed := s.Needs[other.Name]
			return needed && (other.Node != "" || len(other.Needs) > 0)
		})
	})
}

func (p *Project) subnet() netip.Prefix {
	if p == nil {
		return netip.Prefix{}
	}
	return p.Subnet
}

// address returns the fixed address of a service, or else one that no other service has.
func (p *Project) address(within netip.Prefix, service *Service) netip.Addr {
	next := within.Addr().Next() // the gateway
	for _, s := range p.Services {
		next = next.Next()
		for slices.ContainsFunc(p.Services, func(o Service) bool { return o.Address == next }) {
			next = next.Next()
		}
		if s.Name == service.Name {
			break
		}
	}
	return cmp.Or(service.Address, next)
}

// forNode returns the options with the image, the port and the data directory of one node.
func (o Options) forNode(n harness.NodeID) Options {
	if s := o.Project.serviceOf(n); s != nil {
		o.Image, o.Port, o.Data = s.Config.Image, s.Port, cmp.Or(s.Data, o.Data)
		o.dataDirUnknown = o.dataDirUnknown && s.Data == ""
	}
	return o
}

// forNode returns a copy of the plan with the options of one node.
func (p *podFactory) forNode(n harness.NodeID) *podFactory {
	own := *p
	own.opts = p.opts.forNode(n)
	return &own
}

// serviceSpec describes the container of a service, without its network.
func (p *podFactory) serviceSpec(s *Service) containerSpec {
	config, host := s.Config, s.Host
	config.Env, config.Domainname = slices.Clone(config.Env), ""
	config.Healthcheck = &container.HealthConfig{Test: []string{"NONE"}}
	host.LogConfig = container.LogConfig{Type: "json-file"}

	host.Mounts = slices.Clone(host.Mounts)
	for _, v := range s.Volumes {
		var m mount.Mount
		if m = p.volumeMount("shared", v.Name, v.Target); v.Node != "" {
			m = p.volumeMount(v.Node, "data", v.Target)
		}
		m.VolumeOptions.NoCopy = v.NoCopy
		host.Mounts = append(host.Mounts, m)
	}
	return containerSpec{config: &config, host: &host, platform: parsePlatform(s.Platform)}
}

// withServiceSpec replaces the recipe of a store's container by that of its service, if it has one.
func (p *podFactory) withServiceSpec(self peer, c containerSpec) containerSpec {
	s := p.opts.Project.serviceOf(self.node)
	if s == nil {
		return c
	}
	own := p.serviceSpec(s)
	own.host.NetworkMode, own.host.LogConfig = c.host.NetworkMode, c.host.LogConfig
	if own.host.Ulimits == nil {
		own.host.Ulimits = c.host.Ulimits
	}
	return own
}

// withServiceNetwork puts a container on the network, with the names and the address of a service.
func (p *podFactory) withServiceNetwork(s *Service, c containerSpec) containerSpec {
	c.config.Hostname, c.host.NetworkMode = s.Aliases[0], container.NetworkMode(p.network)
	c.host.ExtraHosts = slices.Concat(s.Network.ExtraHosts, c.host.ExtraHosts)
	c.config.Domainname = s.Config.Domainname
	c.host.DNS, c.host.DNSSearch = s.Network.DNS, s.Network.DNSSearch
	c.host.DNSOptions, c.host.Sysctls = s.Network.DNSOptions, s.Network.Sysctls
	address := p.opts.Project.address(p.subnet, s).String()
	c.net = &network.NetworkingConfig{EndpointsConfig: map[string]*network.EndpointSettings{
		p.network: {IPAMConfig: &network.EndpointIPAMConfig{IPv4Address: address}, Aliases: s.Aliases},
	}}
	return c
}
