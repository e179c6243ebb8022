package docker

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
)

// fileDamage is what faults have done to the files of a pod.
type fileDamage struct {
	node     harness.NodeID
	undoable bool     // the last damage has been neither undone nor left in place
	log      []string // what was changed, in order
	hasData  bool     // the store has written in its data directory while it served
}

// damageFiles corrupts the files of a store, which must be stopped if the fault requires that. The
// caller holds p.busy.
func (r *runningCluster) damageFiles(ctx context.Context, n harness.NodeID, p *pod, f harness.DiskFault) (err error) {
	if f.AtRest() {
		if err := r.checkStopped(ctx, p); err != nil {
			return err
		}
	}

	if f.Old { // freeze the store, so that the copy is crash-consistent
		froze, damageErr := p.freezeAll(ctx, r.cli)
		if froze {
			defer func() {
				detachedCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
				defer cancel()
				err = errors.Join(err, r.cli.ContainerUnpause(detachedCtx, p.storeContainer()))
			}()
		}
		if damageErr != nil {
			return damageErr
		}
	}

	p.files.node = n
	if err := r.runOnDataVolume(ctx, p, func(dir string) []string {
		return inject.DamageCommand(dir, f, r.factory.opts.Damage.Files...)
	}); err != nil {
		return err
	}

	p.affectedCalls, p.files.undoable = 1, true
	if f.Empty && r.factory.opts.Custom != nil {
		return r.repopulateVolume(ctx, n, p)
	}
	return nil
}

// undoFileDamage undoes the last damage, if there is any. The caller holds p.busy.
func (r *runningCluster) undoFileDamage(ctx context.Context, p *pod) error {
	if !p.files.undoable {
		return nil
	}
	if err := r.checkStopped(ctx, p); err != nil {
		return err
	}
	if err := r.runOnDataVolume(ctx, p, inject.UndoDamageCommand); err != nil {
		return err
	}
	p.files.undoable = false
	return nil
}

// runOnDataVolume runs a command in a temporary container that mounts the store's data, and a
// volume for the command's backups. The container is removed at once, because a remaining mount
// would keep the file system mounted during a power loss.
func (r *runningCluster) runOnDataVolume(ctx context.Context, p *pod, command func(dir string) []string) error {
	n := p.files.node
	store, err := r.cli.ContainerInspect(ctx, p.storeContainer())
	if err != nil {
		return fmt.Errorf("inspect: %w", err)
	}

	data, below, err := dataMount(store.Mounts, r.factory.opts.forNode(n).Data)
	if err := errors.Join(err, r.factory.checkDiskAttached(ctx, n)); err != nil {
		return err
	}

	data.Target = "/volume"
	surgeon := r.factory.toolboxSpec("none")
	surgeon.host.CapAdd = []string{"DAC_OVERRIDE", "CHOWN", "FOWNER", "FSETID"} // for cp -a
	surgeon.host.Tmpfs = nil
	surgeon.host.Mounts = []mount.Mount{data, r.factory.volumeMount(n, "undo", "/tmp")}
	id, err := r.factory.startSidecar(ctx, n, "surgeon", surgeon)
	if err != nil {
		return err
	}
	defer r.factory.removeContainer(ctx, id)

	dir := path.Join(data.Target, below)
	if since, ok := p.servingSince(store.State); ok && !p.files.hasData {
		written, err := execInContainer(ctx, r.cli, id, "", inject.WrittenSinceCommand(dir, since)...)
		if err != nil {
			return fmt.Errorf("look for the store's writes: %w", err)
		}
		p.files.hasData = written != ""
	}

	output, err := execInContainer(ctx, r.cli, id, "", command(dir)...)
	if failed, ok := errors.AsType[*inject.ExitError](err); ok {
		err = fmt.Errorf("%s: %s", r.factory.opts.forNode(n).Data, strings.TrimSpace(failed.Stderr))
		if failed.Status == inject.StatusUnchanged {
			return fmt.Errorf("%w: %w", harness.ErrNothingToLose, err)
		}
		return err
	}
	if output = strings.TrimSpace(output); output != "" {
		p.files.log = append(p.files.log, output)
	}
	return err
}

// servingSince returns a time at which the store's latest process had finished its start. Until
// then a store also writes files that hold no data, such as a pid file.
func (p *pod) servingSince(state *container.State) (_ time.Time, known bool) {
	served, _ := p.servedAt.Load().(time.Time)
	started, err := time.Parse(time.RFC3339Nano, state.StartedAt)
	return served, err == nil && served.After(started)
}

// dataMount finds the volume or bind mount that holds a directory, and the directory's path in it.
// It is an error if the store can write to another mount below the directory.
func dataMount(all []container.MountPoint, dir string) (mount.Mount, string, error) {
	for _, at := range all {
		if at.RW && at.Type != mount.TypeTmpfs && isBelow(at.Destination, dir) {
			return mount.Mount{}, "", fmt.Errorf("%s is a mount of its own, which faults of %s would not "+
				"reach: name the directory that holds the store's data", at.Destination, dir)
		}
	}
	return mountContaining(all, dir)
}

func isBelow(name, dir string) bool { return strings.HasPrefix(path.Clean(name), path.Clean(dir)+"/") }

func mountContaining(all []container.MountPoint, dir string) (m mount.Mount, below string, err error) {
	var best container.MountPoint
	var usable []string
	writable := func(at container.MountPoint) bool {
		return at.RW && (at.Type == mount.TypeVolume || at.Type == mount.TypeBind)
	}
	for _, at := range all {
		if writable(at) {
			usable = append(usable, at.Destination)
		}
		rest, within := strings.CutPrefix(path.Clean(dir)+"/", path.Clean(at.Destination)+"/")
		if within && len(at.Destination) > len(best.Destination) {
			best, below = at, rest
		}
	}

	if !writable(best) {
		return m, "", fmt.Errorf("%s is not on a writable volume or bind mount (it has: %s)",
			dir, strings.Join(usable, ", "))
	}
	if best.Type == mount.TypeBind {
		return mount.Mount{Type: best.Type, Source: best.Source}, below, nil
	}

	return mount.Mount{
		Type: best.Type, Source: best.Name, VolumeOptions: &mount.VolumeOptions{NoCopy: true},
	}, below, nil
}

// repopulateVolume gives an emptied volume the contents of a new one: the files from the image and
// from the target file. The engine copies the image's files when it creates a container.
func (r *runningCluster) repopulateVolume(ctx context.Context, n harness.NodeID, p *pod) error {
	store, err := r.cli.ContainerInspect(ctx, p.storeContainer())
	if err != nil {
		return fmt.Errorf("inspect: %w", err)
	}

	id, err := r.factory.createContainer(ctx, peer{node: n}, "refill", containerSpec{
		config: &container.Config{Image: store.Image, Cmd: []string{"never started"}},
		host: &container.HostConfig{
			NetworkMode: "none",
			Mounts:      []mount.Mount{r.factory.volumeMount(n, "data", r.factory.opts.forNode(n).Data)},
		},
	})
	if err != nil {
		return err
	}

	var copies []Copy
	if s := r.factory.opts.Project.serviceOf(n); s != nil {
		for _, c := range s.Copies {
			if strings.HasPrefix(c.Target+"/", s.Data+"/") {
				copies = append(copies, c)
			}
		}
	}

	r.factory.removals.forget(id)
	return errors.Join(
		r.factory.copyInto(ctx, p.storeContainer(), copies),
		r.cli.ContainerRemove(ctx, id, container.RemoveOptions{Force: true, RemoveVolumes: true}),
		r.factory.copyCustomFiles(ctx, peer{node: n}, p.storeContainer()))
}

// checkStopped returns an error if the store is running.
func (r *runningCluster) checkStopped(ctx context.Context, p *pod) error {
	state, err := r.cli.ContainerInspect(ctx, p.storeContainer())
	if err == nil && state.State.Running {
		err = errors.New("its files are in use: stop it first")
	}
	return wrapError(err, "inspect the store")
}

// DamageLog says what faults have changed in the node's files, in order, with offsets and hashes.
func (c *Cluster) DamageLog(ctx context.Context, n harness.NodeID) (log []string, err error) {
	err = c.withNodeLock(ctx, "inspect the files of", n, func(_ *runningCluster, p *pod) error {
		log = append(log, p.files.log...)
		return nil
	})
	return log, err
}

// LeaveDamage ends the node's fault, and leaves its files as they are.
func (c *Cluster) LeaveDamage(ctx context.Context, n harness.NodeID) error {
	return c.withNodeLock(ctx, "leave the damage of", n, func(_ *runningCluster, p *pod) error {
		p.affectedCalls, p.files.undoable = 0, false
		return nil
	})
}
