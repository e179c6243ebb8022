package docker

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"strings"
	"time"

	"github.com/docker/docker/client"

	"cartwheel/internal/fault/inject"
)

// A Check is the result of one test by [Examine].
type Check struct {
	Name   string // "engine", "host image", "packet filter", ...
	Level  Level
	Detail string // what was found
	Remedy string // what to do about it; empty if all is well
}

// A Level says how much a check's result matters.
type Level string

// Levels.
const (
	Fine    Level = "fine"
	Lacking Level = "lacking" // some faults or conveniences are missing
	Broken  Level = "broken"  // no cluster can run
)

// A Report is what Examine found. It holds checks even if there is no engine.
type Report struct {
	Checks []Check
}

// Usable reports whether a cluster can run.
func (r Report) Usable() bool {
	for _, c := range r.Checks {
		if c.Level == Broken {
			return false
		}
	}
	return len(r.Checks) > 0
}

func (r *Report) add(name string, level Level, detail, remedy string) {
	r.Checks = append(r.Checks, Check{name, level, detail, remedy})
}

// Examine checks that the engine has what a run needs. If the host image exists, it briefly starts
// containers to probe the kernel. root is the checkout, as in [Build].
func Examine(ctx context.Context, root string) Report {
	var r Report
	cli, err := connect(ctx)
	if err != nil {
		detail := err.Error()
		if errors.Is(err, ErrNoEngine) {
			detail, _, _ = strings.Cut(detail, "\n") // what follows is the remedy
		}
		r.add("engine", Broken, detail, engineRemedy)
		return r
	}
	defer func() { _ = cli.Close() }()
	if !r.engine(ctx, cli) {
		return r
	}
	r.storeImage(ctx, cli, root)
	there, ref := r.hostImage(ctx, cli)
	if there {
		if r.kernel(ctx, cli, ref, root) {
			r.power(ctx, cli, ref)
			r.clock(ctx, cli, ref, root)
		}
	} else {
		r.add("packet filter", Lacking, "not tried: there is no host image yet",
			"the first run builds the image and checks this")
	}
	r.leftovers(ctx, cli)
	return r
}

func (r *Report) engine(ctx context.Context, cli *client.Client) bool {
	info, err := cli.Info(ctx)
	if err != nil {
		r.add("engine", Broken, err.Error(), engineRemedy)
		return false
	}
	if info.OSType != "linux" {
		r.add("engine", Broken, "it runs "+info.OSType+" containers",
			"switch it to Linux containers")
		return false
	}
	r.add("engine", Fine, fmt.Sprintf("%s at %s, API %s, %s, kernel %s, %d CPUs, %.1f GiB",
		info.ServerVersion, cli.DaemonHost(), cli.ClientVersion(), info.OperatingSystem,
		info.KernelVersion, info.NCPU, float64(info.MemTotal)/(1<<30)), "")
	if info.CgroupDriver == "none" {
		r.add("cgroups", Lacking, "the engine has none; nodes are paused by SIGSTOP instead",
			"run the engine with cgroup v2 and systemd")
	} else {
		r.add("cgroups", Fine, fmt.Sprintf("version %s, driver %s", info.CgroupVersion,
			info.CgroupDriver), "")
	}
	switch info.Driver {
	case "vfs":
		r.add("storage", Lacking, "driver vfs copies an image for every container",
			"use overlay2 or fuse-overlayfs")
	default:
		r.add("storage", Fine, "driver "+info.Driver, "")
	}
	return true
}

// storeImage reports where the store's binary comes from.
func (r *Report) storeImage(ctx context.Context, cli *client.Client, root string) {
	const name = "store image"
	version, err := cli.ServerVersion(ctx)
	if err != nil {
		r.add(name, Broken, err.Error(), engineRemedy)
		return
	}
	from, err := Build{Root: root}.origin(version.Arch)
	if err != nil {
		r.add(name, Lacking, err.Error(), "or test a store that runs already: --attach")
		return
	}
	r.add(name, Fine, from.String(), "")
}

// hostImage reports whether the host image exists or can be built. It returns the image's name if
// it exists.
func (r *Report) hostImage(ctx context.Context, cli *client.Client) (bool, string) {
	const name = "host image"
	ref, _, err := hostRef()
	if err != nil {
		r.add(name, Broken, err.Error(), "build this program again")
		return false, ""
	}
	there, err := hasImage(ctx, cli, ref)
	if err != nil {
		r.add(name, Broken, err.Error(), engineRemedy)
		return false, ""
	}
	if there {
		r.add(name, Fine, ref, "")
		return true, ref
	}
	if there, err := hasImage(ctx, cli, debianBase); err == nil && there {
		r.add(name, Fine, "not built yet; "+debianBase+" is present", "")
		return false, ""
	}
	login, _ := registryAuth(debianBase) // the image is public
	if _, err := cli.DistributionInspect(ctx, debianBase, login); err == nil {
		r.add(name, Fine, "not built yet; "+debianBase+" can be pulled", "")
		return false, ""
	}
	for _, tool := range []string{"mmdebstrap", "apt-get"} {
		if path, err := exec.LookPath(tool); err == nil {
			r.add(name, Fine, "not built yet; no registry answers, will be made from Debian's packages with "+path, "")
			return false, ""
		}
	}
	r.add(name, Broken, "not built yet, no registry answers, and there is no mmdebstrap",
		"install mmdebstrap (Debian, Ubuntu), or bring "+debianBase+
			" by 'docker pull' or 'docker load'")
	return false, ""
}

// kernel probes the packet filter, traffic shaping and ptrace in a container. It reports whether
// that container started.
func (r *Report) kernel(ctx context.Context, cli *client.Client, ref, root string) bool {
	switch k, err := tryKernel(ctx, cli, ref, root, nil); {
	case err == nil:
		r.faults(k)
	case k.started:
		r.add("packet filter", Broken, err.Error(),
			"use an engine whose kernel has nf_tables or ip_tables with the comment match")
	default:
		r.add("containers", Broken, err.Error(),
			"make 'docker run --init' work with this engine; for Podman, see docs/guides/INSTALL.md")
		return false
	}
	return true
}

// faults reports which faults a kernel supports.
func (r *Report) faults(k kernel) {
	r.add("packet filter", Fine, "iptables works, backend "+k.Backend, "")
	shapes := strings.Join(k.Shapes(), ", ")
	if k.traces {
		r.add("disk faults", Fine, strings.Join(inject.DiskFaults(k.traces), ", "), "")
		r.add("crash points", Fine, "processes can be traced; a run that does so starts a sidecar "+
			"with the power of root on the engine's machine", "")
	} else {
		r.add("disk faults", Lacking, fmt.Sprintf("only %s, since ptrace is not allowed: %v",
			strings.Join(inject.DiskFaults(k.traces), ", "), k.untraced),
			traceRemedy)
		r.add("crash points", Lacking, "ptrace is not allowed, so there is no crash and no stall",
			traceRemedy)
	}
	if k.Loss && k.Queue {
		r.add("packet shaping", Fine, shapes, "")
		return
	}
	if k.QueueErr != nil {
		shapes += fmt.Sprintf(" (%v)", k.QueueErr)
	}
	r.add("packet shaping", Lacking, "the kernel supports only: "+shapes,
		"use a kernel with xt_statistic and nfnetlink_queue, or the simulated cluster for the others")
}

// scratch calls try with the plan of a temporary run that has no nodes, and then removes
// everything that try created.
func scratch(ctx context.Context, cli *client.Client, image, what string,
	try func(*plan) error,
) (err error) {
	run := fmt.Sprintf("%s-%d", what, time.Now().UnixNano())
	l, err := acquire("run-" + run)
	if err != nil {
		return err
	}
	defer l.release()
	p := &plan{
		// The subnet is reserved for documentation (RFC 5737), so it is not in use.
		cli: cli, hostImage: image, network: "bridge",
		within: netip.MustParsePrefix("192.0.2.0/24"),
		opts:   Options{Run: run, Port: 1}.withDefaults(),
		labels: owner{machine: machine(), lease: l.path, since: time.Now()}.labels(run),
	}
	defer func() {
		alone, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
		defer cancel()
		err = errors.Join(err, removeRun(alone, cli, run))
	}()
	return try(p)
}

// startIdle starts a host container without a network.
func (p *plan) startIdle(ctx context.Context) (id string, err error) {
	self := peer{node: "n1"}
	recipe := p.hostConfig(self)
	recipe.net, recipe.host.NetworkMode = nil, "none" // probing the kernel needs no network
	recipe.host.PortBindings = nil
	if id, err = p.create(ctx, self, "host", recipe); err != nil {
		return "", err
	}
	return id, p.run(ctx, id)
}

func (r *Report) leftovers(ctx context.Context, cli *client.Client) {
	all, err := list(ctx, cli, ours(""))
	if err != nil {
		r.add("leftovers", Lacking, err.Error(), "")
		return
	}
	here, now := machine(), time.Now()
	stale := all.keep(func(o owner) bool { return o.stale(here, now, holderGone) })
	if stale.empty() {
		r.add("leftovers", Fine, fmt.Sprintf("none; %d containers of live runs",
			len(all.containers)), "")
		return
	}
	r.add("leftovers", Lacking,
		fmt.Sprintf("%d containers, %d networks, %d volumes of runs that were killed",
			len(stale.containers), len(stale.networks), len(stale.volumes)),
		"the next run removes them, and so does 'cartwheel clean'")
}
