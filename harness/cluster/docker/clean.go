package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"
	"golang.org/x/sync/errgroup"

	"cartwheel/internal/ctxtime"
)

// A Scope says what [Clean] removes. The zero value has the runs whose process is proven to have
// ended, see [IsOrphaned], unless their cluster was kept.
type Scope struct {
	Kept bool   // also the kept clusters of those runs
	All  bool   // all runs, including live ones
	Run  string // only the run of this name, even if it is live
	// Images adds the unused images, unless a run may still be going: it may need them later.
	Images bool
}

func (s Scope) includes(o engineObject) bool {
	if s.Run != "" {
		return o.run == s.Run
	}
	return s.All || (s.Kept || !o.isKept()) && IsOrphaned(o.labels)
}

// Cleaned counts the objects that were removed. Released counts the attached nodes that were
// restored.
type Cleaned struct {
	Runs, Containers, Networks, Volumes, Images, Released int
	// Leaked counts the empty networks that the engine refuses to remove until it is restarted.
	// They do not disturb other runs, so they are not an error.
	Leaked int
	// Spared describes the runs that may still be going, each beginning with its name.
	Spared []string
}

// Clean removes the objects that runs have created, which it finds by their labels. It returns
// [ErrNoEngine] if no engine is reachable.
func Clean(ctx context.Context, scope Scope) (Cleaned, error) {
	cli, err := connectEngine(ctx)
	if err != nil {
		return Cleaned{}, fmt.Errorf("clean: %w", err)
	}
	defer func() { _ = cli.Close() }()
	return clean(ctx, cli, scope)
}

// cleanRounds limits how often clean lists objects again. The engine may still be creating a
// container for a killed process, and that container keeps its network and volumes in use.
const cleanRounds = 10

func clean(ctx context.Context, cli *client.Client, scope Scope) (Cleaned, error) {
	var done Cleaned
	runs, leases := map[string]bool{}, map[string]bool{}
	var removeErr error
	for round := range cleanRounds {
		condemned, spared, err := listRemovable(ctx, cli, scope)
		if err != nil {
			return done, fmt.Errorf("clean: %w", err)
		}
		done.Spared = spared.describeLiveRuns()
		if removeErr, done.Leaked = nil, 0; condemned.isEmpty() {
			break
		}

		for _, o := range condemned.all() {
			leases[leasePath(o.labels)] = true
		}

		removeErr = condemned.remove(ctx, cli, runs, &done)
		if errors.Is(removeErr, errNotRestored) || condemned.size() == done.Leaked {
			break // another round would not help
		}
		if !ctxtime.Sleep(ctx, time.Duration(round)*50*time.Millisecond) {
			removeErr = errors.Join(removeErr, ctx.Err())
			break
		}
	}

	if done.Runs = len(runs); removeErr != nil {
		return done, fmt.Errorf("clean: %w", removeErr)
	}

	for path := range leases {
		removeStaleLease(path)
	}
	if !scope.Images || len(done.Spared) > 0 {
		return done, nil
	}

	images, err := removeImages(ctx, cli, labelImageKind)
	done.Images = images
	return done, wrapError(err, "clean")
}

// listRemovable divides the objects of all runs into those in the scope and the others.
func listRemovable(ctx context.Context, cli *client.Client, scope Scope) (removable, spared inventory, err error) {
	objects, err := listObjects(ctx, cli, runFilter(""))
	removable = objects.filter(scope.includes)
	return removable, objects.filter(func(o engineObject) bool { return !scope.includes(o) }), err
}

// ignoreNotFound returns the error of a removal, or nil if the object was already gone.
func ignoreNotFound[T any](_ T, err error) error {
	if errdefs.IsNotFound(err) {
		return nil
	}
	return err
}

// An engineObject is a container, network or volume that a run created.
type engineObject struct {
	id, name, run   string
	labels          map[string]string
	userContainerID string // for a sidecar: the ID of the user's container
	role            string
}

func (o engineObject) isSidecar() bool { return o.userContainerID != "" }

func (o engineObject) isKept() bool { return o.labels[labelKept] == "true" }

// An inventory lists objects by type.
type inventory struct {
	containers, networks, volumes []engineObject
}

func (v inventory) size() int { return len(v.containers) + len(v.networks) + len(v.volumes) }

func (v inventory) isEmpty() bool { return v.size() == 0 }

func (v inventory) all() []engineObject { return slices.Concat(v.containers, v.networks, v.volumes) }

func (v inventory) filter(f func(engineObject) bool) inventory {
	pick := func(all []engineObject) (kept []engineObject) {
		for _, o := range all {
			if f(o) {
				kept = append(kept, o)
			}
		}
		return kept
	}
	return inventory{pick(v.containers), pick(v.networks), pick(v.volumes)}
}

// describeLiveRuns returns a line for each run whose process may still live.
func (v inventory) describeLiveRuns() (runs []string) {
	for _, o := range v.all() {
		if !IsOrphaned(o.labels) {
			runs = append(runs, o.describeRun())
		}
	}
	slices.Sort(runs)
	return slices.Compact(runs)
}

func (o engineObject) describeRun() string {
	return fmt.Sprintf("%s, process %s on %s", o.run, o.labels[labelPid], o.labels[labelMachine])
}

// listObjects finds all objects that match.
func listObjects(ctx context.Context, cli *client.Client, f filters.Args) (inventory, error) {
	var v inventory
	object := func(id, name string, labels map[string]string) engineObject {
		return engineObject{
			id: id, name: name, run: labels[labelRun], labels: labels,
			userContainerID: labels[labelAttached], role: labels[labelRole],
		}
	}

	containers, err := cli.ContainerList(ctx, container.ListOptions{All: true, Filters: f})
	if err != nil {
		return v, fmt.Errorf("list containers: %w", err)
	}

	for _, c := range containers {
		v.containers = append(v.containers, object(c.ID, strings.TrimPrefix(cmp.Or(c.Names...), "/"), c.Labels))
	}

	networks, err := cli.NetworkList(ctx, network.ListOptions{Filters: f})
	if err != nil {
		return v, fmt.Errorf("list networks: %w", err)
	}

	for _, n := range networks {
		v.networks = append(v.networks, object(n.ID, n.Name, n.Labels))
	}

	volumes, err := cli.VolumeList(ctx, volume.ListOptions{Filters: f})
	if err != nil {
		return v, fmt.Errorf("list volumes: %w", err)
	}

	for _, vol := range volumes.Volumes {
		v.volumes = append(v.volumes, object(vol.Name, vol.Name, vol.Labels))
	}
	return v, nil
}

// remove removes everything in the inventory. It adds the names of the runs to runs, and the
// counts of objects to done. Containers go first, because they keep networks and volumes in use.
func (v inventory) remove(ctx context.Context, cli *client.Client, runs map[string]bool, done *Cleaned) error {
	each := func(what string, all []engineObject, n *int, f func(context.Context, engineObject) error) error {
		eg, ctx := errgroup.WithContext(ctx)
		eg.SetLimit(16)
		for _, o := range all {
			runs[o.run] = true
			eg.Go(func() error {
				if err := retryBriefly(ctx, func() error { return f(ctx, o) }); err != nil {
					return fmt.Errorf("remove %s %s: %w", what, o.id, err)
				}
				return nil
			})
		}
		if err := eg.Wait(); err != nil {
			return err
		}
		*n += len(all)
		return nil
	}
	return errors.Join(
		each("container", slices.DeleteFunc(slices.Clone(v.containers), engineObject.isSidecar),
			&done.Containers, func(ctx context.Context, o engineObject) error { return o.removeContainer(ctx, cli) }),
		v.removeNetworks(ctx, cli, runs, done),
		each("volume", v.volumes, &done.Volumes, func(ctx context.Context, o engineObject) error {
			return ignoreNotFound(0, cli.VolumeRemove(ctx, o.id, true))
		}),
		v.restoreAttachedNodes(ctx, cli, runs, done),
	)
}

// leavingNetwork is a lock that lets one pod at a time leave its network. Engine 20.10 can deadlock
// for good if several do so at once (https://github.com/moby/moby/pull/42545).
var leavingNetwork = make(chan struct{}, 1)

func (o engineObject) removeContainer(ctx context.Context, cli *client.Client) error {
	if o.role == "host" {
		if err := lock(ctx, leavingNetwork); err != nil {
			return err
		}
		defer unlock(leavingNetwork)
	}
	return ignoreNotFound(0, cli.ContainerRemove(ctx, o.id, container.RemoveOptions{Force: true, RemoveVolumes: true}))
}

// removeNetworks is the part of remove that handles networks.
func (v inventory) removeNetworks(
	ctx context.Context, cli *client.Client, runs map[string]bool, done *Cleaned,
) (errs error) {
	for _, o := range v.networks {
		var leaked bool
		err := retryBriefly(ctx, func() (err error) {
			leaked, err = removeNetwork(ctx, cli, o.id)
			return err
		})
		switch {
		case err != nil:
			errs = errors.Join(errs, fmt.Errorf("remove network %s: %w", o.id, err))
		case leaked:
			done.Leaked++
		default:
			runs[o.run] = true
			done.Networks++
		}
	}
	return errs
}

// removeNetwork removes a network, or reports that the engine has leaked it. The engine can
// miscount the endpoints of an empty network, and then refuses to remove the network until the
// engine restarts (https://github.com/moby/moby/issues/42119).
func removeNetwork(ctx context.Context, cli *client.Client, id string) (leaked bool, err error) {
	removeErr := ignoreNotFound(0, cli.NetworkRemove(ctx, id))
	if removeErr == nil || !strings.Contains(removeErr.Error(), "has active endpoints") {
		return false, removeErr
	}
	n, err := cli.NetworkInspect(ctx, id, network.InspectOptions{})
	if err != nil || len(n.Containers) > 0 {
		return false, removeErr
	}
	return true, nil
}

// removeRun removes all objects of one run. It repeats until none is left, because the engine may
// still be finishing a creation that was canceled.
func removeRun(ctx context.Context, cli *client.Client, run string) error {
	var removeErr error
	for range cleanRounds {
		left, err := listObjects(ctx, cli, runFilter(run))
		if err != nil {
			return fmt.Errorf("remove run %s: %w", run, errors.Join(removeErr, err))
		}
		if left.isEmpty() {
			return nil
		}

		var done Cleaned
		removeErr = left.remove(ctx, cli, map[string]bool{}, &done)
		if errors.Is(removeErr, errNotRestored) { // restoreAttachedNode has retried already
			return removeErr
		}
		if left.size() == done.Leaked { // an empty network is no reason to fail a run
			return nil
		}
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(fmt.Errorf("remove run %s: objects remain after repeated attempts", run), removeErr, ctx.Err())
}

// retryBriefly retries f a few times with backoff. An engine refuses a removal while the same
// object, or one that uses it, is being removed.
func retryBriefly(ctx context.Context, f func() error) error {
	var err error
	for attempt := range 6 {
		if err = f(); err == nil {
			return nil
		}
		if !ctxtime.Sleep(ctx, time.Duration(50<<attempt)*time.Millisecond) {
			return errors.Join(err, ctx.Err())
		}
	}
	return err
}
