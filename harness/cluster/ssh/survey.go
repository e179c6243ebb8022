package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"cartwheel/nemesis/inject"
)

// surveyTimeout includes building the shaper and copying it to the hosts.
const surveyTimeout = 5 * time.Minute

// A HostSurvey describes the hosts and the faults that they support. Making one does not disturb
// the store, and leaves nothing on the hosts.
type HostSurvey struct {
	Err      error // why no run can start
	Hosts    []SurveyedHost
	SSHPorts []int // TCP ports that no fault affects

	kernel                        inject.KernelSupport // what all hosts support
	shapers                       map[string][]byte    // by architecture
	rulesErr, shaperErr, clockErr error
}

// A SurveyedHost is one machine of a [HostSurvey].
type SurveyedHost struct {
	Destination
	Addresses []netip.Addr // network faults match these source addresses
	Processes []string     // the store's processes, each as its id and name
	Service   Service
}

// SurveyHosts examines the hosts on the first call, and returns the same result afterwards.
func (c *Cluster) SurveyHosts() HostSurvey { return c.survey() }

// Refuses returns why the hosts do not support a kind of fault, or nil if they do.
func (c *Cluster) Refuses(kind string) error {
	if !slices.Contains([]string{"partition", "packet", "pause", "kill", "clock"}, kind) {
		return nil
	}

	s := c.survey()
	switch {
	case s.Err != nil:
		return s.Err
	case kind == "partition" || kind == "packet":
		return s.rulesErr
	case len(s.Hosts[0].Service.Find) == 0:
		return errors.New("the harness cannot find the store's processes: add the command " +
			"ssh.find to a target file, see docs/reference/TARGET-FILES.md#ssh")
	case kind == "kill" && len(s.Hosts[0].Service.Start) == 0:
		return errors.New("the harness could not restart the store: add the command ssh.start " +
			"to its target file, see docs/reference/TARGET-FILES.md#ssh")
	case kind == "clock":
		return s.clockErr
	}
	return nil
}

func (c *Cluster) examineHosts() (s HostSurvey) {
	ctx, cancel := context.WithTimeout(context.Background(), surveyTimeout)
	defer cancel()

	hc, err := c.connect(ctx)
	if err != nil {
		return HostSurvey{Err: err}
	}
	// Report a lost connection, since it would make a supported fault look unsupported.
	defer func() { s.Err = errors.Join(hc.forEachHost((*host).guardExitError), hc.disconnect()) }()

	s.SSHPorts, s.shapers = []int{22}, map[string][]byte{}
	for _, h := range hc.hosts {
		s.Hosts = append(s.Hosts, h.describe(ctx, c.services(h.Node, hc.members)))
		if !slices.Contains(s.SSHPorts, h.sshPort) {
			s.SSHPorts = append(s.SSHPorts, h.sshPort)
		}
		if s.shapers[h.arch] == nil && s.shaperErr == nil {
			s.shapers[h.arch], s.shaperErr = c.opts.ShaperBinary(ctx, h.arch)
		}
	}

	if s.shaperErr == nil {
		s.shaperErr = hc.forEachHost(func(h *host) error { return h.uploadShaper(ctx, s.shapers[h.arch]) })
	}
	if s.clockErr = s.shaperErr; s.clockErr == nil {
		s.clockErr = hc.forEachHost(func(h *host) error { return h.probeClockSkew(ctx) })
	}
	if s.clockErr != nil {
		s.clockErr = fmt.Errorf("clocks cannot be skewed: %w; see docs/reference/FAULTS.md#clock-skew "+
			"for what that needs, or choose other faults", s.clockErr)
	}

	if s.kernel, err = hc.probeKernels(ctx, s.shaperErr); err != nil {
		s.rulesErr = fmt.Errorf("the packet filter cannot be used: %w; or choose other faults", err)
	}
	return s
}

func (h *host) describe(ctx context.Context, s Service) SurveyedHost {
	d := SurveyedHost{Destination: h.Destination, Service: s}
	for _, a := range h.network.Location.Load().Addresses {
		d.Addresses = append(d.Addresses, a.IP)
	}
	if len(s.Find) == 0 {
		return d
	}

	pids, _ := h.storePIDs(ctx) // connect has already reported any error
	for _, pid := range pids {
		if name, err := h.storeShell.Script(ctx, `cat "/proc/$1/comm"`, fmt.Sprint(pid)); err == nil {
			d.Processes = append(d.Processes, fmt.Sprintf("%d %s", pid, name))
		}
	}
	return d
}

// probeKernels returns the packet faults that all hosts support. The rules that it tries match an
// address that is reserved for documentation.
func (c *hostConnections) probeKernels(ctx context.Context, shaperErr error) (all inject.KernelSupport, err error) {
	var mu sync.Mutex
	all = inject.KernelSupport{Loss: true, Queue: true}
	err = c.forEachHost(func(h *host) error {
		k, err := inject.DetectKernelSupport(ctx, h.network.Shell.Run, func() error {
			_, err := h.network.Shell.Script(ctx, `"$CARTWHEEL_SHAPER" probe`)
			return cmp.Or(shaperErr, err)
		})
		mu.Lock()
		defer mu.Unlock()
		all.Backend = cmp.Or(all.Backend, k.Backend)
		all.Loss, all.Queue = all.Loss && k.Loss, all.Queue && k.Queue
		if err == nil && k.Backend != all.Backend {
			err = fmt.Errorf("it has the backend %s, and another host %s", k.Backend, all.Backend)
		}
		return err
	})
	return all, err
}
