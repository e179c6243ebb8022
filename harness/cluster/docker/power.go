package docker

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/inject"
	"cartwheel/nemesis/inject/powerloss"
	"cartwheel/nemesis/inject/tracer"
)

// In a run with power loss, a node's data volume is ext4 on a loop device. One more container of
// the pod, the keeper, attaches the device and holds it open. The kernel detaches it when the
// keeper and the store are gone, so [Clean] frees a run's devices by removing its containers, and
// cannot touch others.
const (
	diskKeeperRole = "keeper"
	// The journal is committed when the store syncs, and not every 5 s. Inode tables are sparse,
	// and need not be zeroed.
	loopMountOptions = "commit=300,noinit_itable"

	powerRemedy = "power loss needs an engine that runs as root, without user namespaces, on a " +
		"kernel with ext4 and loop devices (modprobe loop); in Docker-in-Docker, mount the " +
		"machine's /dev into the engine's container"
)

// powerLossDisks is the state of a cluster's disks that can lose power.
type powerLossDisks struct {
	probe          sync.Once
	unsupportedErr error       // why the engine does not support them; valid after probe
	wanted         atomic.Bool // PreparePower has succeeded
	flushed        sync.Map    // nodes whose setup has been written to their disk
}

var (
	_ harness.PowerCutter = (*Cluster)(nil)
	_ harness.PowerCutter = (*thirdPartyCluster)(nil)
	_ harness.PowerTearer = (*Cluster)(nil)
	_ harness.PowerTearer = (*thirdPartyCluster)(nil)
)

// PreparePower puts the nodes' data on loop devices. The first call cuts the power of a container
// without a store, to find out whether the engine allows that.
func (c *Cluster) PreparePower() error {
	c.loop.probe.Do(func() {
		ctx, cancel := context.WithTimeout(context.Background(), detectTimeout)
		defer cancel()
		c.loop.unsupportedErr = c.probePowerLoss(ctx)
		c.loop.wanted.Store(c.loop.unsupportedErr == nil)
		if c.loop.unsupportedErr == nil {
			c.kernel() // torn writes need it, and it may take longer than a fault is given
		}
	})
	return c.loop.unsupportedErr
}

func (c *Cluster) probePowerLoss(ctx context.Context) error {
	if p := c.opts.Project; p != nil && p.NoData != nil {
		return p.NoData
	}

	cli, err := connectEngine(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()

	if err := c.checkImageVolumes(); err != nil {
		return err
	}

	tools, err := c.opts.ensureToolsImage(ctx, cli)
	if err != nil {
		return err
	}

	key := engineProbeKey{what: "power", engine: cli.DaemonHost(), image: tools}
	if _, ok := passedProbes.Load(key); ok {
		return nil
	}
	if err := probePowerLoss(ctx, cli, tools); err != nil {
		return fmt.Errorf("%w; %s", err, powerRemedy)
	}
	passedProbes.Store(key, nil)
	return nil
}

// probePowerLoss cuts the power of an idle container.
func probePowerLoss(ctx context.Context, cli *client.Client, hostImage string) error {
	return withTemporaryRun(ctx, cli, hostImage, "power", func(p *podFactory) error {
		idle, err := p.startIdlePodOnLoopDevice(ctx, "n1")
		if err == nil {
			_, err = p.cutPower(ctx, "n1", idle, 1)
		}
		return err
	})
}

// startIdlePodOnLoopDevice starts a pod with an idle container in place of the store, and its data
// on a loop device.
func (p *podFactory) startIdlePodOnLoopDevice(ctx context.Context, n harness.NodeID) (*pod, error) {
	p.usesLoopDevices = true
	s := p.toolboxSpec("none")
	s.host.Mounts = []mount.Mount{p.volumeMount(n, "data", p.opts.Data)}
	id, err := p.startSidecar(ctx, n, "store", s)
	idle := new(pod)
	idle.storeID.Store(id)
	return idle, err
}

// checkPowerLossSupport reports whether nodes can lose power.
func (r *Report) checkPowerLossSupport(ctx context.Context, cli *client.Client, hostImage string) {
	if err := probePowerLoss(ctx, cli, hostImage); err != nil {
		r.addCheck("power loss", LevelLimited, err.Error(), powerRemedy)
		return
	}
	r.addCheck("power loss", LevelOK, "ext4 on a loop device can be shut down", "")
}

// volumeMount mounts one of a node's volumes. createContainer creates it if it is not there.
func (p *podFactory) volumeMount(n harness.NodeID, name, at string) mount.Mount {
	self := peer{node: n}
	return mount.Mount{
		Type: mount.TypeVolume, Source: p.containerName(self, name), Target: at,
		VolumeOptions: &mount.VolumeOptions{Labels: p.volumeLabels(self)},
	}
}

// ensureLoopVolume makes a node's data volume on an empty loop device, unless the volume exists or
// the run needs none. The engine then fills it like any other, with the image's files and their
// owner.
func (p *podFactory) ensureLoopVolume(ctx context.Context, self peer) error {
	if !p.usesLoopDevices {
		return nil
	}

	name := p.containerName(self, "data")
	if _, err := p.cli.VolumeInspect(ctx, name); !errdefs.IsNotFound(err) {
		return err
	}

	device, err := p.prepareEmptyDisk(ctx, self.node)
	if err != nil {
		return err
	}

	return callWithoutCancel(ctx, func(ctx context.Context) error {
		_, err := p.cli.VolumeCreate(ctx, volume.CreateOptions{
			Name: name, Driver: "local", Labels: p.volumeLabels(self),
			DriverOpts: map[string]string{"type": "ext4", "device": device, "o": loopMountOptions},
		})
		return wrapError(err, "create a volume on %s", device)
	})
}

// prepareEmptyDisk returns the device of a node's disk. A wiped node reuses its device.
func (p *podFactory) prepareEmptyDisk(ctx context.Context, n harness.NodeID) (device string, err error) {
	if disk := p.disks.of(n); disk != nil {
		_, err = disk.SendRequest(ctx, powerloss.Request{Op: powerloss.Clear})
		return disk.Device, err
	}

	conn, _, err := p.startServer(ctx, n, diskKeeperRole, p.diskKeeperSpec(n), "disk")
	if err != nil {
		return "", err
	}

	disk, err := inject.AttachLoopDisk(ctx, conn)
	if err != nil {
		return "", err
	}
	p.disks.byNode.Store(n, disk)
	return disk.Device, nil
}

// diskKeeperSpec describes the container that keeps a node's loop device. It is not privileged: of
// the machine's devices it can open only loop devices (major 7) and /dev/loop-control.
func (p *podFactory) diskKeeperSpec(n harness.NodeID) containerSpec {
	s := p.toolboxSpec("none")
	s.host.CapAdd = []string{"SYS_ADMIN", "MKNOD", "DAC_OVERRIDE", "FOWNER"}
	s.host.SecurityOpt = append(s.host.SecurityOpt, unconfined...)
	s.host.DeviceCgroupRules = []string{"b 7:* rwm"}
	s.host.Devices = []container.DeviceMapping{{
		PathOnHost: "/dev/loop-control", PathInContainer: "/dev/loop-control",
		CgroupPermissions: "rw",
	}}
	s.host.Mounts = []mount.Mount{p.volumeMount(n, "image", "/disk")}
	return s
}

// loopDisks are the connections to the disk keepers of a run.
type loopDisks struct{ byNode sync.Map }

// of returns the disk of a node, or nil.
func (all *loopDisks) of(n harness.NodeID) *inject.LoopDisk {
	found, _ := all.byNode.Load(n)
	disk, _ := found.(*inject.LoopDisk)
	return disk
}

func (all *loopDisks) sendRequest(ctx context.Context, n harness.NodeID, q powerloss.Request) (powerloss.Reply, error) {
	if disk := all.of(n); disk != nil {
		return disk.SendRequest(ctx, q)
	}
	return powerloss.Reply{}, errors.New("it has no disk")
}

// forget disconnects from a node's keeper, if it has one.
func (all *loopDisks) forget(n harness.NodeID) {
	if disk, ok := all.byNode.LoadAndDelete(n); ok {
		disk.(*inject.LoopDisk).Close()
	}
}

func (all *loopDisks) close() {
	for n := range all.byNode.Range {
		all.forget(n.(harness.NodeID))
	}
}

// checkDiskAttached returns an error if a node's loop device may have been detached. Its volume
// must not be mounted then, because the device may belong to somebody else by now.
func (p *podFactory) checkDiskAttached(ctx context.Context, n harness.NodeID) error {
	if !p.usesLoopDevices {
		return nil
	}
	state, err := p.cli.ContainerInspect(ctx, p.containerName(peer{node: n}, diskKeeperRole))
	if err == nil && !state.State.Running {
		err = errors.New("it has ended")
	}
	return wrapError(err, "the container that keeps the node's disk")
}

// syncDiskAfterSetup syncs a node's disk when the node serves for the first time. A real machine
// would have written its setup long before a power loss, with or without a sync. What a store
// writes before it is ready is also no evidence that its data is on this disk.
func (c *Cluster) syncDiskAfterSetup(ctx context.Context, n harness.NodeID) error {
	r, p, err := c.pod(n)
	if err != nil || !r.factory.usesLoopDevices {
		return err
	}
	defer func() { p.readyAt.Store(c.engineTime(ctx)) }()
	if _, done := c.loop.flushed.Load(n); done {
		return nil
	}
	if _, err = r.factory.disks.sendRequest(ctx, n, powerloss.Request{Op: powerloss.Flush}); err == nil {
		c.loop.flushed.Store(n, true)
	}
	return err
}

// CutPower ends the node's store, and drops what it has not synced to its data directory.
func (c *Cluster) CutPower(ctx context.Context, n harness.NodeID) (harness.PowerCut, error) {
	return c.cutPower(ctx, n, 0)
}

// TearPower implements [harness.PowerTearer]. It tears nothing if [Damage.ManualRepair] is set.
func (c *Cluster) TearPower(ctx context.Context, n harness.NodeID, seed uint32) (cut harness.PowerCut, err error) {
	if c.opts.Damage.ManualRepair != "" {
		cut, err = c.cutPower(ctx, n, 0)
		cut.ManualRepair = true
		return cut, err
	}
	release := c.holdSyncs(ctx, n)
	cut, err = c.cutPower(ctx, n, seed)
	return cut, errors.Join(err, release())
}

// holdSyncs keeps a node's threads before their syncs, and gives the store time to reach one. A
// freeze lets a running sync finish, so a store that syncs each write would never have one to tear.
// A delay would not do: with cgroup v2, a frozen thread that the tracer resumes still makes its
// call. The power loss is valid without this, so it is left out if the store cannot be traced now.
func (c *Cluster) holdSyncs(ctx context.Context, n harness.NodeID) (release func() error) {
	ask := func(op string) error {
		r, p, err := c.pod(n)
		if err == nil {
			_, err = r.tracers.sendRequest(ctx, r.factory, n, p, tracer.Request{Op: op})
		}
		return err
	}
	if c.checkTracingAllowed() != nil || ask(tracer.HoldSyncs) != nil {
		return func() error { return nil }
	}
	ctxtime.Sleep(ctx, 200*time.Millisecond) // the power loss reports the end of ctx
	return func() error { return wrapError(ask(tracer.ReleaseSyncs), "release the syncs of %s", n) }
}

func (c *Cluster) cutPower(ctx context.Context, n harness.NodeID, tear uint32) (cut harness.PowerCut, err error) {
	err = c.withNodeLock(ctx, "cut the power of", n, func(r *runningCluster, p *pod) (err error) {
		if !r.factory.usesLoopDevices {
			return errors.New("its disk is not on a loop device: call PreparePower before Start")
		}
		c.loop.flushed.Store(n, true)
		cut, err = r.factory.cutPower(ctx, n, p, tear)
		return err
	})
	if err == nil {
		c.opts.Logger.Info("node lost power", "node", n)
	}
	return cut, err
}

// cutPower finishes once it has begun: a store that stayed frozen would not be restarted.
func (p *podFactory) cutPower(
	ctx context.Context, n harness.NodeID, pod *pod, tear uint32,
) (cut harness.PowerCut, err error) {
	err = callWithoutCancel(ctx, func(ctx context.Context) (err error) {
		cut, err = p.powerOff(ctx, n, pod, tear)
		return err
	})
	return cut, err
}

// powerOff freezes the store first, or it would see I/O errors. It shuts the file system down
// before the kill, or the unmount would write everything out. For tear, see [powerloss.Request].
func (p *podFactory) powerOff(
	ctx context.Context, n harness.NodeID, pod *pod, tear uint32,
) (cut harness.PowerCut, err error) {
	if _, err := pod.freezeAll(ctx, p.cli); err != nil {
		return cut, err
	}

	since, _ := pod.readyAt.Load().(time.Time)
	if !pod.undroppable.isFinal && !since.IsZero() { // after the cut, the disk cannot be read
		if w, err := p.findUndroppableWrites(ctx, n, pod, since); err != nil { // it may be dead
			p.opts.Logger.Warn("writes beyond the disk were not inspected", "node", n, "err", err)
		} else {
			pod.undroppable = w
		}
	}

	before, err := p.disks.sendRequest(ctx, n, powerloss.Request{Op: powerloss.Cut, Since: since, Tear: tear})
	_, killErr := pod.kill(ctx, p.cli)
	if err := errors.Join(err, killErr); err != nil {
		return cut, err
	}

	after, err := p.disks.sendRequest(ctx, n, powerloss.Request{Op: powerloss.Recover})
	cut, w := after.Cut, pod.undroppable
	cut.Outside, cut.Direct, cut.RecordsOutside = w.outside, w.direct, w.recordsOutside
	cut.Unwritten = cut.Unwritten || w.mayBeOutside
	if before.Unflushed && cut.Direct == "" { // by sync_file_range, or to files that it has closed
		cut.Direct = strconv.Quote(p.opts.forNode(n).Data)
	}
	return cut, err
}

// freezeAll freezes all processes of a store, unless it is frozen or dead. It reports whether it
// did.
func (p *pod) freezeAll(ctx context.Context, cli *client.Client) (froze bool, err error) {
	err = retryBriefly(ctx, func() error {
		state, err := cli.ContainerInspect(ctx, p.storeContainer())
		if err != nil || !state.State.Running || state.State.Paused {
			return err
		}
		froze = true
		return cli.ContainerPause(ctx, p.storeContainer())
	})
	return froze, wrapError(err, "freeze the store")
}

// PreparePower implements [harness.PowerCutter].
func (c *thirdPartyCluster) PreparePower() error { return c.cluster.PreparePower() }

// CutPower implements [harness.PowerCutter].
func (c *thirdPartyCluster) CutPower(ctx context.Context, n harness.NodeID) (harness.PowerCut, error) {
	return c.cluster.CutPower(ctx, n)
}

// TearPower implements [harness.PowerTearer].
func (c *thirdPartyCluster) TearPower(ctx context.Context, n harness.NodeID, seed uint32) (harness.PowerCut, error) {
	return c.cluster.TearPower(ctx, n, seed)
}
