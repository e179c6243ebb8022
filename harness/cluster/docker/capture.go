package docker

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker/pcap"
	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/inject"
)

// tcpdump records packets in a separate container that shares the pod's network namespace, so the
// capture continues whatever happens to the store. It sees incoming packets before the packet
// filter and outgoing packets after it. It writes a ring of files to a volume that is removed with
// the run.

// CaptureAll captures all packets between nodes, and those between clients and the store's port.
const CaptureAll = "all"

// ErrFilter marks a filter that tcpdump does not understand.
var ErrFilter = errors.New("tcpdump rejects this filter")

const (
	captureDir          = "/capture"
	captureFiles        = 8                // files in the ring; the oldest is overwritten
	captureFileMB       = 8                // size of each file, in millions of bytes
	captureBufferKiB    = 4096             // size of the kernel's capture buffer, in KiB
	captureStartTimeout = 10 * time.Second // timeout for tcpdump to start
	captureLag          = time.Second      // tcpdump reads the kernel's buffer at least this often
	captureStartMessage = "listening on"   // what tcpdump prints once it has started
	gatewayFilterName   = "clients"        // the gateway's name in a filter
)

// captureFilter returns the tcpdump filter for [Options.Capture].
func (p *podFactory) captureFilter() string {
	if p.opts.Capture != CaptureAll {
		return p.opts.Capture
	}
	return fmt.Sprintf("net %s and (not host %s or tcp port %d)", p.subnet, p.gateway(), p.opts.Port)
}

// captureHostEntries returns the host names that a filter may use, as NAME:ADDRESS entries.
func (p *podFactory) captureHostEntries() []string {
	if p.opts.Capture == "" {
		return nil
	}
	hosts := []string{gatewayFilterName + ":" + p.gateway().String()}
	for _, m := range p.peers {
		hosts = append(hosts, string(m.node)+":"+m.address.String())
	}
	return hosts
}

// startCapture adds a tcpdump container to a pod if capture is enabled, and waits until it is
// recording.
func (p *podFactory) startCapture(ctx context.Context, self peer, nodePod *pod) (err error) {
	if p.opts.Capture == "" {
		return nil
	}

	nodePod.captureContainer, err = p.startSidecar(ctx, self.node, "capture", containerSpec{
		config: &container.Config{
			Image:      p.hostImage,
			User:       "0:0",
			Entrypoint: []string{},
			// Capture whole packets and write each at once. Do not resolve names, drop privileges
			// or use promiscuous mode.
			Cmd: []string{
				"tcpdump", "-i", cmp.Or(p.captureDevice, "eth0"), "-n", "-p", "-Z", "root", "-U", "-s",
				"0", "-B", strconv.Itoa(captureBufferKiB),
				"-C", strconv.Itoa(captureFileMB), "-W", strconv.Itoa(captureFiles), "-w",
				captureDir + "/ring", "--", p.captureFilter(),
			},
		},
		host: &container.HostConfig{
			NetworkMode:    container.NetworkMode("container:" + nodePod.host),
			ReadonlyRootfs: true,
			// SETGID is needed because tcpdump sets its groups even with -Z root.
			CapDrop:     []string{"ALL"},
			CapAdd:      []string{"NET_RAW", "SETGID"},
			SecurityOpt: []string{"no-new-privileges"},
			Mounts:      []mount.Mount{p.volumeMount(self.node, "capture", captureDir)},
			LogConfig: container.LogConfig{
				Type:   "json-file",
				Config: map[string]string{"max-size": "1m", "max-file": "1"},
			},
		},
	})
	if err == nil {
		err = p.awaitCaptureStart(ctx, nodePod.captureContainer, 1)
	}
	return wrapError(err, "record packets")
}

// awaitCaptureStart waits until tcpdump has printed its start-up message lives times, once for each
// start of its container.
func (p *podFactory) awaitCaptureStart(ctx context.Context, id string, lives int) error {
	for begun := time.Now(); ; {
		output, err := logsOf(ctx, p.cli, id)
		if err != nil || strings.Count(output, captureStartMessage) >= lives {
			return err
		}
		state, err := p.cli.ContainerInspect(ctx, id)
		switch {
		case err != nil:
			return fmt.Errorf("inspect: %w", err)
		case !state.State.Running:
			return fmt.Errorf("tcpdump ended with status %d: %s", state.State.ExitCode, strings.TrimSpace(output))
		case time.Since(begun) > captureStartTimeout:
			return fmt.Errorf("tcpdump has not started after %s: %s", captureStartTimeout, strings.TrimSpace(output))
		}
		if !ctxtime.Sleep(ctx, 20*time.Millisecond) {
			return ctx.Err()
		}
	}
}

// restartCapture restarts tcpdump in the new network namespace of a restarted host container. The
// ring starts again at its first file; earlier files remain until they are overwritten.
func (p *podFactory) restartCapture(ctx context.Context, nodePod *pod) error {
	if nodePod.captureContainer == "" {
		return nil
	}
	output, err := logsOf(ctx, p.cli, nodePod.captureContainer)
	if err == nil {
		err = callWithoutCancel(ctx, func(ctx context.Context) error {
			return p.cli.ContainerRestart(ctx, nodePod.captureContainer, container.StopOptions{})
		})
	}
	if err == nil {
		err = p.awaitCaptureStart(ctx, nodePod.captureContainer, strings.Count(output, captureStartMessage)+1)
	}
	return wrapError(err, "record packets again")
}

// Captures reports whether packets are recorded.
func (c *Cluster) Captures() bool { return c.opts.Capture != "" }

// Capture stops recording a node's packets and writes the capture to w. Only the last 56 to 64 MB
// are kept.
func (c *Cluster) Capture(ctx context.Context, n harness.NodeID, w io.Writer) error {
	r, p, err := c.pod(n)
	if err == nil && p.captureContainer == "" {
		err = errors.New("its packets are not recorded: see Options.Capture")
	}
	if err != nil {
		return fmt.Errorf("packets of %s: %w", n, err)
	}
	if !ctxtime.Sleep(ctx, captureLag+captureLag/10) {
		return fmt.Errorf("packets of %s: %w", n, ctx.Err())
	}

	// On exit tcpdump flushes its buffer and prints how many packets it missed. Files can still be
	// copied from a stopped container.
	if err := r.cli.ContainerStop(ctx, p.captureContainer, container.StopOptions{}); err != nil {
		return fmt.Errorf("packets of %s: %w", n, err)
	}

	parts, err := r.readCaptureFiles(ctx, p.captureContainer)
	if err != nil {
		return fmt.Errorf("packets of %s: %w", n, err)
	}

	packets, err := pcap.Join(w, parts)
	if err != nil {
		return fmt.Errorf("packets of %s: %w", n, err)
	}

	output, err := logsOf(ctx, r.cli, p.captureContainer)
	if missed := countCaptureDrops(output); missed > 0 {
		c.opts.Logger.Warn("tcpdump was too slow for some packets", "node", n, "missed", missed, "kept", packets)
	}
	return wrapError(err, "packets of %s: logs of tcpdump", n)
}

// readCaptureFiles returns the contents of the capture files in a tcpdump container.
func (r *runningCluster) readCaptureFiles(ctx context.Context, id string) (parts [][]byte, err error) {
	archive, _, err := r.cli.CopyFromContainer(ctx, id, captureDir)
	if err != nil {
		return nil, fmt.Errorf("copy: %w", err)
	}
	defer func() { err = errors.Join(err, archive.Close()) }()

	for files := tar.NewReader(archive); ; {
		head, err := files.Next()
		switch {
		case errors.Is(err, io.EOF):
			return parts, nil
		case err != nil:
			return nil, fmt.Errorf("copy: %w", err)
		case head.Typeflag != tar.TypeReg:
			continue
		}
		part, err := io.ReadAll(io.LimitReader(files, 2*captureFileMB*1_000_000))
		if err != nil {
			return nil, fmt.Errorf("copy %s: %w", head.Name, err)
		}
		parts = append(parts, part)
	}
}

// countCaptureDrops sums the "packets dropped by kernel" counts in tcpdump's output.
func countCaptureDrops(output string) (missed int) {
	for line := range strings.Lines(output) {
		if count, ok := strings.CutSuffix(strings.TrimSpace(line), " packets dropped by kernel"); ok {
			n, err := strconv.Atoi(count)
			if err == nil {
				missed += n
			}
		}
	}
	return missed
}

// CheckCapture validates a filter for [Options.Capture] with the tcpdump of a host image. The
// filter may use the names in nodes. An invalid filter yields [ErrFilter] with tcpdump's message.
func CheckCapture(ctx context.Context, image, filter string, nodes []harness.NodeID) error {
	if filter == "" || filter == CaptureAll {
		return nil
	}

	cli, err := connectEngine(ctx)
	if err != nil {
		return fmt.Errorf("check filter: %w", err)
	}
	defer func() { _ = cli.Close() }()

	err = withTemporaryRun(ctx, cli, image, "filter", func(p *podFactory) error {
		p.opts.Capture = filter
		for i, n := range nodes {
			p.peers = append(p.peers, peer{node: n, address: hostAddress(p.subnet, i)})
		}
		id, err := p.startIdleHost(ctx)
		if err == nil {
			_, err = execInContainer(ctx, cli, id, "", "tcpdump", "-d", "--", filter)
		}
		return err
	})

	if refused, ok := errors.AsType[*inject.ExitError](err); ok {
		output := slices.DeleteFunc(strings.Split(strings.TrimSpace(refused.Stderr), "\n"),
			func(line string) bool { return strings.HasPrefix(line, "Warning") })
		return fmt.Errorf("%w: %q: %s", ErrFilter, filter, strings.Join(output, "; "))
	}
	return wrapError(err, "check filter")
}
