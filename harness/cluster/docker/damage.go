package docker

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"cartwheel/harness"
	"cartwheel/internal/inject"
)

// damage corrupts or truncates a file of a store, which must be stopped if the fault requires that.
// It runs in a container that mounts the store's volume and keeps the original file until the fault
// is healed. The caller holds the pod's busy.
func (r *running) damage(ctx context.Context, n harness.NodeID, p *pod,
	f harness.DiskFault,
) (err error) {
	if f.AtRest() {
		if err := r.stopped(ctx, p); err != nil {
			return err
		}
	}
	self := peer{node: n}
	p.damager, err = r.plan.startAside(ctx, n, "surgeon", recipe{
		config: &container.Config{
			Image: r.plan.hostImage, User: "0:0", Entrypoint: []string{},
			Cmd: []string{"sleep", "infinity"},
		},
		host: &container.HostConfig{
			NetworkMode: "none", ReadonlyRootfs: true, Tmpfs: map[string]string{"/tmp": ""},
			CapDrop: []string{"ALL"}, CapAdd: []string{"DAC_OVERRIDE"},
			SecurityOpt: []string{"no-new-privileges"},
			Mounts: []mount.Mount{{
				Type: mount.TypeVolume, Source: r.plan.name(self, "data"),
				Target: r.plan.opts.Data,
			}},
		},
	})
	if err != nil {
		return err
	}
	command := inject.DamageCommand(r.plan.opts.Data, f)
	if _, err := execute(ctx, r.cli, p.damager, "", command...); err != nil {
		discard(ctx, r.cli, p.damager)
		p.damager = ""
		return fmt.Errorf("make a file %s: %w", strings.Join(f.Does(), ""), err)
	}
	p.hit = 1
	return nil
}

// repairFile restores the damaged file, if there is one. The caller holds the pod's busy.
func (r *running) repairFile(ctx context.Context, p *pod) error {
	if p.damager == "" {
		return nil
	}
	if err := r.stopped(ctx, p); err != nil {
		return err
	}
	command := inject.RepairCommand(r.plan.opts.Data)
	if _, err := execute(ctx, r.cli, p.damager, "", command...); err != nil {
		return fmt.Errorf("make the damaged file whole: %w", err)
	}
	if err := removed(struct{}{}, r.cli.ContainerRemove(ctx, p.damager,
		container.RemoveOptions{Force: true})); err != nil {
		return err
	}
	p.damager = ""
	return nil
}

// stopped returns an error if the store is running.
func (r *running) stopped(ctx context.Context, p *pod) error {
	state, err := r.cli.ContainerInspect(ctx, p.store())
	if err == nil && state.State.Running {
		err = errors.New("its files are in use: stop it first")
	}
	return wrap(err, "look at the store")
}
