package kube

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"cartwheel/harness/cluster/docker"
)

// LabelRun is the label that every object of a run has. Its value is the name of the run.
const LabelRun = "cartwheel.run"

// A Run identifies the Kubernetes objects that one run creates.
type Run struct {
	Name  string            // a valid label value, unique among live runs
	Owner map[string]string // annotations that tell whether its process still lives
}

// Begin starts a run of this process. It counts as live until end is called or the process dies.
func Begin(ctx context.Context, name string) (r Run, end func(), err error) {
	owner, end, err := docker.Claim(ctx, leasePrefix+name)
	return Run{Name: name, Owner: owner}, end, err
}

// leasePrefix distinguishes the leases of Kubernetes runs from those of Docker runs.
const leasePrefix = "k8s-"

// HasAbandonedRuns reports whether a run that started on this machine died before it cleaned up. It
// does not contact a cluster. After a call of forget, those runs are no longer reported.
func HasAbandonedRuns() (some bool, forget func()) { return docker.HasAbandonedClaims(leasePrefix) }

// Meta returns the metadata for an object of the run. Pod templates also need it, with an empty
// name.
func (r Run) Meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: name, Labels: map[string]string{LabelRun: r.Name}, Annotations: maps.Clone(r.Owner),
	}
}

// Selector selects the objects of the run.
func (r Run) Selector() string { return LabelRun + "=" + r.Name }

// createdResourceKinds lists the resources that runs create. Controllers come before pods, so that
// deleted pods are not recreated.
var createdResourceKinds = []Resource{Jobs, StatefulSets, Pods, ConfigMaps}

// deleteTimeout is how long the deletion of objects may take.
const deleteTimeout = 2 * time.Minute

// Remove deletes the objects of a run and waits until they are gone, even if ctx has ended.
func (c *Client) Remove(ctx context.Context, r Run) error {
	_, err := c.deleteUntilGone(context.WithoutCancel(ctx), r.Selector(), true)
	return err
}

// Clean deletes the objects of runs whose process has exited, or of all runs. It waits until the
// objects are gone, and returns their number.
func (c *Client) Clean(ctx context.Context, all bool) (int, error) {
	return c.inNamespacesToClean(ctx).deleteUntilGone(ctx, LabelRun, all)
}

// PreviewClean describes each object that [Client.Clean] would delete, and changes nothing.
func (c *Client) PreviewClean(ctx context.Context, all bool) (objects []string, err error) {
	c = c.inNamespacesToClean(ctx)
	for _, r := range append([]Resource{Nodes}, createdResourceKinds...) {
		found, err := c.listRemovable(ctx, r, LabelRun, all)
		if err != nil {
			return nil, err
		}
		for _, o := range found {
			if r == Nodes {
				objects = append(objects, "the cordon of the machine "+o.Name)
			} else {
				objects = append(objects, fmt.Sprintf("%s/%s in the namespace %s", r.Name, o.Name, o.Namespace))
			}
		}
	}
	return objects, nil
}

// inNamespacesToClean returns a client for all namespaces if that is permitted, and otherwise c.
func (c *Client) inNamespacesToClean(ctx context.Context) *Client {
	everywhere := c.InNamespace("")
	if c.opts.Namespace != "" || apierrors.IsForbidden(everywhere.List(ctx, Pods, LabelRun, nil)) {
		return c
	}
	return everywhere
}

// listRemovable lists the selected objects of runs whose process has exited, or also of live ones.
func (c *Client) listRemovable(
	ctx context.Context, r Resource, selector string, live bool,
) ([]metav1.PartialObjectMetadata, error) {
	var found []metav1.PartialObjectMetadata
	err := c.List(ctx, r, selector, &found)
	if apierrors.IsForbidden(err) && r != Pods {
		return nil, nil // a role has only the resources that its runs create
	}
	if err != nil || live {
		return found, err
	}

	// The pods of a Job that was taken over still name its first owner.
	var jobs []metav1.PartialObjectMetadata
	if r == Pods {
		if err := c.List(ctx, Jobs, selector, &jobs); err != nil && !apierrors.IsForbidden(err) {
			return nil, err
		}
	}

	return slices.DeleteFunc(found, func(o metav1.PartialObjectMetadata) bool {
		isLiveOwner := func(j metav1.PartialObjectMetadata) bool {
			return j.Labels[LabelRun] == o.Labels[LabelRun] && !docker.IsOrphaned(j.Annotations)
		}
		return !docker.IsOrphaned(o.Annotations) || slices.ContainsFunc(jobs, isLiveOwner)
	}), nil
}

// deleteUntilGone deletes until it finds nothing, because a controller may still create a pod.
func (c *Client) deleteUntilGone(ctx context.Context, selector string, live bool) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
	defer cancel()

	seen := map[string]bool{}
	cordoned, err := c.uncordonAll(ctx, selector, live)
	if err != nil {
		return 0, err
	}

	for _, r := range createdResourceKinds {
		err := Await(ctx, func() (bool, error) {
			found, err := c.listRemovable(ctx, r, selector, live)
			for _, o := range found {
				seen[string(o.UID)] = true
				if o.DeletionTimestamp == nil {
					err = errors.Join(err, c.InNamespace(o.Namespace).Delete(ctx, r, o.Name))
				}
			}
			return len(found) == 0, err
		})
		if err != nil {
			return len(seen), fmt.Errorf("remove %s with the label %s: %w", r.Name, selector, err)
		}
	}
	return cordoned + len(seen), nil
}
