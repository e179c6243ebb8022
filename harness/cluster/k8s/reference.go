package k8s

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"path"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/harness/runner/monitor"
)

// A ReferenceCluster runs the reference store as a StatefulSet. Its data lasts as long as
// its pods. It needs neither DNS nor persistent volumes. It can be started only once.
type ReferenceCluster struct {
	*baseCluster
	store      docker.Options
	image      kube.Image
	diskFaults []string         // written only by Start
	spares     []harness.NodeID // guarded by mu
	added      int              // spare pods created so far; guarded by mu
}

// An ownNodeState holds the state of a node in an [ReferenceCluster] cluster.
type ownNodeState struct {
	args  []string // arguments for the next start
	wiped int
	disk  harness.DiskFault // the active disk fault
}

const (
	storeProgram = "/cartwheeld"
	dataDir      = "/data"
	// labelRole distinguishes the StatefulSet's pods from the run's other pods.
	labelRole = "cartwheel.role"
)

// New returns a cluster that is not started. The image must be [docker.ToolsImage] plus
// cartwheeld. Only these fields of store are used: Nodes, Command, Join, the ports, Env and
// ClockFile.
func New(o Options, store docker.Options, image kube.Image) *ReferenceCluster {
	pods := statefulSetPodNames(o.Run.Name, 0, store.Nodes)
	return &ReferenceCluster{baseCluster: newBaseCluster(o, pods), store: store, image: image}
}

// Address returns the client address of the node's pod. It is reachable only inside the cluster.
func (c *ReferenceCluster) Address(id harness.NodeID) string {
	return c.addressWithPort(id, c.store.Port)
}

// AdminAddress returns the address for the harness's own requests, which no fault blocks.
func (c *ReferenceCluster) AdminAddress(id harness.NodeID) string {
	return c.addressWithPort(id, c.store.AdminPort)
}

func (c *ReferenceCluster) addressWithPort(id harness.NodeID, port int) string {
	if a := c.address(id); a.IsValid() {
		return netip.AddrPortFrom(a, uint16(port)).String()
	}
	return ""
}

func (c *ReferenceCluster) memberAddresses() map[harness.NodeID]string {
	all := map[harness.NodeID]string{}
	for _, id := range c.ids {
		all[id] = c.Address(id)
	}
	return all
}

// Start creates the pods, and starts the store when all have addresses and rules.
func (c *ReferenceCluster) Start(ctx context.Context) error {
	if c.clients != nil {
		return errStarted
	}
	if err := c.start(ctx); err != nil {
		return errors.Join(err, c.Stop(ctx))
	}
	return nil
}

func (c *ReferenceCluster) start(ctx context.Context) error {
	run, pod := c.opts.Run, c.podManifest("")
	if err := c.createClientPod(ctx, run.Name+"-clients"); err != nil {
		return err
	}

	pod.Labels[labelRole], pod.Spec.RestartPolicy = "store", corev1.RestartPolicyAlways
	err := c.opts.Client.Create(ctx, kube.StatefulSets, kube.Object{
		"metadata": run.Meta(run.Name),
		"spec": kube.Object{
			"replicas":            len(c.ids),
			"podManagementPolicy": parallelPolicy,
			"serviceName":         run.Name,
			"selector":            kube.Object{"matchLabels": pod.Labels},
			"template":            corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec},
		},
	}, nil)
	if err != nil {
		return err
	}

	if err := c.forEachNode(ctx, "create", func(n *node) error { return c.awaitPod(ctx, n) }); err != nil {
		return err
	}
	if err := c.installFilterRules(ctx, c.store.Port, c.store.AdminPort); err != nil {
		return err
	}

	c.diskFaults = c.node(c.ids[0]).shell().DiskFaults(ctx)
	return c.forEachNode(ctx, "start", func(n *node) error {
		n.args = c.store.Command(n.id, c.memberAddresses())
		return c.startStore(ctx, n)
	})
}

// podManifest returns the manifest of a node's pod. Only fault injection uses its capabilities; the
// store runs as an unprivileged user.
func (c *ReferenceCluster) podManifest(name string) corev1.Pod {
	box := containerSpec(toolsContainer, c.image, []string{"bash", "-c", idleScript},
		"NET_ADMIN", "NET_RAW", "SETUID", "SETGID", "KILL", "SYS_PTRACE", "DAC_OVERRIDE")
	box.VolumeMounts = []corev1.VolumeMount{
		{Name: "data", MountPath: dataDir}, {Name: "clock", MountPath: path.Dir(c.store.ClockFile)},
	}
	pod := c.opts.podManifest(name, box)
	for _, m := range box.VolumeMounts {
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{
			Name:     m.Name,
			EmptyDir: &corev1.EmptyDirVolumeSource{},
		})
	}
	return pod
}

// awaitPod waits for a node's pod.
func (c *ReferenceCluster) awaitPod(ctx context.Context, n *node) error {
	address, err := c.opts.awaitPodRunning(ctx, n.pod)
	n.podNetwork.Store(&podNetwork{Address: address, Shell: c.opts.podShell(n.pod)})
	return err
}

// startStore starts the store unless it is running.
func (c *ReferenceCluster) startStore(ctx context.Context, n *node) error {
	if state, err := n.processState(ctx); state != stateDead {
		return err
	}

	// Ignore cancellation, which could leave a process running whose id we never learn.
	detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), podStartTimeout)
	defer cancel()

	output, err := n.shell().Script(detached, processScript,
		slices.Concat([]string{"start", strconv.Itoa(c.store.Port), "env"}, c.store.Env,
			[]string{"CARTWHEELD_CLOCK_SKEW=" + c.store.ClockFile}, []string{storeProgram}, n.args)...)
	if err != nil {
		return err
	}
	n.process = parseProcess(output, "")
	return n.applyDiskFault(ctx)
}

// Kill ends the store by SIGKILL. Its pod stays.
func (c *ReferenceCluster) Kill(ctx context.Context, id harness.NodeID) error {
	return c.withNodeLock(ctx, "kill", id, func(n *node) error { return n.signalAndWait(ctx, "KILL", stateDead) })
}

// Terminate ends the store by SIGTERM.
func (c *ReferenceCluster) Terminate(ctx context.Context, id harness.NodeID) error {
	return c.withNodeLock(ctx, "terminate", id, func(n *node) error {
		if err := n.failIfInState(ctx, errFrozen, statePaused); err != nil {
			return err
		}
		return n.signalAndWait(ctx, "TERM", stateDead)
	})
}

// Restart starts the store again in its pod.
func (c *ReferenceCluster) Restart(ctx context.Context, id harness.NodeID) error {
	return c.withNodeLock(ctx, "restart", id, func(n *node) error { return c.startStore(ctx, n) })
}

// Skew writes the node's clock file. Only a client can measure the offset.
func (c *ReferenceCluster) Skew(ctx context.Context, id harness.NodeID, s harness.Skew) error {
	return c.withNodeLock(ctx, "skew the clock of", id, func(n *node) error {
		return n.shell().Skew(ctx, c.store.ClockFile, s)
	})
}

// Logs writes what all processes of the node have printed.
func (c *ReferenceCluster) Logs(ctx context.Context, id harness.NodeID, w io.Writer) error {
	return c.copyTimestampedLogs(ctx, id, monitor.StripTimestamps(w))
}

func (c *ReferenceCluster) copyTimestampedLogs(ctx context.Context, id harness.NodeID, w io.Writer) error {
	return c.withNodeLock(ctx, "logs of", id, func(n *node) error {
		return c.opts.copyLog(ctx, n.pod, kube.LogOptions{Container: toolsContainer, Timestamps: true}, w)
	})
}
