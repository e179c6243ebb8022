package docker

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"strings"

	"github.com/docker/docker/client"

	"cartwheel/internal/runname"
	"cartwheel/nemesis/inject"
)

// A Check is the result of one test by [CheckEngine].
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
	LevelOK       Level = "fine"
	LevelLimited  Level = "lacking" // some faults or conveniences are missing
	LevelUnusable Level = "broken"  // no cluster can run
)

// A Report is what Examine found. It holds checks even if there is no engine.
type Report struct {
	Checks []Check
}

// Usable reports whether a cluster can run.
func (r Report) Usable() bool {
	for _, c := range r.Checks {
		if c.Level == LevelUnusable {
			return false
		}
	}
	return len(r.Checks) > 0
}

func (r *Report) addCheck(name string, level Level, detail, remedy string) {
	r.Checks = append(r.Checks, Check{name, level, detail, remedy})
}

// CheckEngine checks that the engine has what a run needs. If the host image exists, it briefly
// starts containers to probe the kernel. root is the checkout, as in [Build].
func CheckEngine(ctx context.Context, root string) Report {
	var r Report
	cli, err := connectEngine(ctx)
	if err != nil {
		detail := err.Error()
		if errors.Is(err, ErrNoEngine) {
			detail, _, _ = strings.Cut(detail, "\n") // what follows is the remedy
		}
		r.addCheck("engine", LevelUnusable, detail, engineRemedy)
		return r
	}
	defer func() { _ = cli.Close() }()

	if !r.checkEngine(ctx, cli) {
		return r
	}

	r.checkStoreBinarySource(ctx, cli, root)
	if exists, ref := r.checkHostImage(ctx, cli); !exists {
		r.addCheck("packet filter",
			LevelLimited, "not tried: there is no host image yet", "the first run builds the image and checks this")
	} else if tools, err := (Options{HostImage: ref, Root: root}).ensureToolsImage(ctx, cli); err != nil {
		r.addCheck("containers", LevelUnusable, err.Error(), "or use a cluster that needs no sidecars: --nodes-at")
	} else if r.checkKernel(ctx, cli, tools) {
		r.checkPowerLossSupport(ctx, cli, tools)
		r.checkClockSkewSupport(ctx, cli, tools)
	}

	r.checkLeftovers(ctx, cli)
	return r
}

func (r *Report) checkEngine(ctx context.Context, cli *client.Client) bool {
	info, err := cli.Info(ctx)
	if err != nil {
		r.addCheck("engine", LevelUnusable, err.Error(), engineRemedy)
		return false
	}
	if info.OSType != "linux" {
		r.addCheck("engine", LevelUnusable, "it runs "+info.OSType+" containers", "switch it to Linux containers")
		return false
	}
	if isSnap(info) {
		r.addCheck("engine", LevelUnusable, errSnap.Error(), snapRemedy)
		return false
	}

	r.addCheck("engine", LevelOK, fmt.Sprintf("%s at %s, API %s, %s, kernel %s, %d CPUs, %.1f GiB",
		info.ServerVersion, cli.DaemonHost(), cli.ClientVersion(), info.OperatingSystem,
		info.KernelVersion, info.NCPU, float64(info.MemTotal)/(1<<30)), "")
	if info.CgroupDriver == "none" {
		r.addCheck("cgroups", LevelLimited, "the engine has none; nodes are paused by SIGSTOP instead",
			"run the engine with cgroup v2 and systemd")
	} else {
		r.addCheck("cgroups", LevelOK, fmt.Sprintf("version %s, driver %s", info.CgroupVersion, info.CgroupDriver), "")
	}

	switch info.Driver {
	case "vfs":
		r.addCheck("storage", LevelLimited, "driver vfs copies an image for every container",
			"use overlay2 or fuse-overlayfs")
	default:
		r.addCheck("storage", LevelOK, "driver "+info.Driver, "")
	}
	return true
}

// checkStoreBinarySource reports where the store's binary comes from.
func (r *Report) checkStoreBinarySource(ctx context.Context, cli *client.Client, root string) {
	const name = "store image"
	version, err := cli.ServerVersion(ctx)
	if err != nil {
		r.addCheck(name, LevelUnusable, err.Error(), engineRemedy)
		return
	}
	from, err := Build{Root: root}.findBinarySource(version.Arch)
	if err != nil {
		r.addCheck(name, LevelLimited, err.Error(), "or test a store that runs already: --attach")
		return
	}
	r.addCheck(name, LevelOK, from.String(), "")
}

// checkHostImage reports whether the host image exists or can be built. It returns the image's name
// if it exists.
func (r *Report) checkHostImage(ctx context.Context, cli *client.Client) (bool, string) {
	const name = "host image"
	ref, _, err := hostImageRefAndRecipe()
	if err != nil {
		r.addCheck(name, LevelUnusable, err.Error(), "build this program again")
		return false, ""
	}

	exists, err := hasImage(ctx, cli, ref)
	if err != nil {
		r.addCheck(name, LevelUnusable, err.Error(), engineRemedy)
		return false, ""
	}
	if exists {
		r.addCheck(name, LevelOK, ref, "")
		return true, ref
	}
	if exists, err := hasImage(ctx, cli, debianBase); err == nil && exists {
		r.addCheck(name, LevelOK, "not built yet; "+debianBase+" is present", "")
		return false, ""
	}

	login, _ := registryAuth(debianBase) // the image is public
	if _, err := cli.DistributionInspect(ctx, debianBase, login); err == nil {
		r.addCheck(name, LevelOK, "not built yet; "+debianBase+" can be pulled", "")
		return false, ""
	}

	for _, tool := range []string{"mmdebstrap", "apt-get"} {
		if path, err := exec.LookPath(tool); err == nil {
			r.addCheck(name, LevelOK,
				"not built yet; no registry answers, will be made from Debian's packages with "+path, "")
			return false, ""
		}
	}

	r.addCheck(name, LevelUnusable, "not built yet, no registry answers, and there is no mmdebstrap",
		"install mmdebstrap (Debian, Ubuntu), or bring "+debianBase+" by 'docker pull' or 'docker load'")
	return false, ""
}

// checkKernel probes the packet filter, traffic shaping and ptrace in a container. It reports
// whether that container started.
func (r *Report) checkKernel(ctx context.Context, cli *client.Client, toolsImage string) bool {
	switch k, err := probeKernel(ctx, cli, toolsImage); {
	case err == nil:
		r.addFaultSupport(k)
	case k.started:
		r.addCheck("packet filter",
			LevelUnusable, err.Error(), "use an engine whose kernel has nf_tables or ip_tables with the comment match")
	default:
		r.addCheck("containers", LevelUnusable, err.Error(),
			"make 'docker run --init' work with this engine; for Podman, see docs/guides/INSTALL.md")
		return false
	}
	return true
}

// addFaultSupport reports which faults a kernel supports.
func (r *Report) addFaultSupport(k kernelSupport) {
	r.addCheck("packet filter", LevelOK, "iptables works, backend "+k.Backend, "")
	shapes := strings.Join(k.Shapes(), ", ")
	if k.canTrace {
		r.addCheck("disk faults", LevelOK, strings.Join(inject.SupportedDiskFaults(k.canTrace), ", "), "")
		r.addCheck("crash points", LevelOK, "processes can be traced; a run that does so starts a sidecar "+
			"with the power of root on the engine's machine", "")
	} else {
		r.addCheck("disk faults", LevelLimited, fmt.Sprintf("only %s, since ptrace is not allowed: %v",
			strings.Join(inject.SupportedDiskFaults(k.canTrace), ", "), k.traceErr), traceRemedy)
		r.addCheck("crash points", LevelLimited, "ptrace is not allowed, so there is no crash and no stall",
			traceRemedy)
	}

	if k.accountingErr == nil {
		r.addCheck("child exits", LevelOK, "process accounting shows the failures of a node's child processes", "")
	} else {
		r.addCheck("child exits", LevelLimited,
			fmt.Sprintf("only the exit of a node's first process is seen: %v", k.accountingErr), accountingRemedy)
	}

	if k.Loss && k.Queue {
		r.addCheck("packet shaping", LevelOK, shapes, "")
		return
	}
	if k.QueueErr != nil {
		shapes += fmt.Sprintf(" (%v)", k.QueueErr)
	}
	r.addCheck("packet shaping", LevelLimited, "the kernel supports only: "+shapes,
		"use a kernel with xt_statistic and nfnetlink_queue, or the simulated cluster for the others")
}

// withTemporaryRun calls try with the plan of a temporary run that has no nodes, and then removes
// everything that try created.
func withTemporaryRun(
	ctx context.Context, cli *client.Client, image, what string, try func(*podFactory) error,
) (err error) {
	run := what + "-" + runname.Unique()
	labels, release, err := Claim(ctx, run)
	if err != nil {
		return err
	}
	defer release()

	p := &podFactory{
		// The subnet is reserved for documentation (RFC 5737), so it is not in use.
		cli:       cli,
		hostImage: image,
		disks:     new(loopDisks),
		network:   "bridge",
		subnet:    netip.MustParsePrefix("192.0.2.0/24"),
		opts:      Options{Run: run, Port: 1}.withDefaults(),
		labels:    labels,
	}
	defer func() {
		cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), runRemovalTimeout)
		defer cancel()
		err = errors.Join(err, removeRun(cleanupCtx, cli, run))
		p.disks.close()
	}()
	return try(p)
}

// startIdleHost starts a container like a pod's host, but without a network.
func (p *podFactory) startIdleHost(ctx context.Context, extraCapabilities ...string) (id string, err error) {
	s := p.toolboxSpec("none")
	s.host.CapAdd = append(s.host.CapAdd, extraCapabilities...)
	if s.host.ExtraHosts = p.captureHostEntries(); len(s.host.ExtraHosts) > 0 {
		s.config.NetworkDisabled = false // or the engine writes no /etc/hosts
	}

	if id, err = p.createContainer(ctx, peer{node: "n1"}, "host", s); err != nil {
		return "", err
	}
	return id, p.startContainer(ctx, id)
}

func (r *Report) checkLeftovers(ctx context.Context, cli *client.Client) {
	stale, others, err := listRemovable(ctx, cli, Scope{})
	if err != nil {
		r.addCheck("leftovers", LevelLimited, err.Error(), "")
		return
	}

	if stale.isEmpty() {
		r.addCheck("leftovers", LevelOK,
			fmt.Sprintf("none; %d containers of live runs and kept clusters", len(others.containers)), "")
		return
	}

	r.addCheck("leftovers", LevelLimited, fmt.Sprintf("%d containers, %d networks, %d volumes of runs that were killed",
		len(stale.containers), len(stale.networks), len(stale.volumes)),
		"the next run removes them, and so does 'cartwheel clean'")
}
