package kube

import (
	"context"
	"errors"
	"net/http"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"cartwheel/harness/cluster/docker"
)

// An Object is an untyped JSON object.
type Object = map[string]any

// Cordon marks a machine as unschedulable, and labels it with the run. A machine that is already
// cordoned is not changed.
func (c *Client) Cordon(ctx context.Context, r Run, machine string) error {
	var n corev1.Node
	if err := c.Get(ctx, Nodes, machine, &n); err != nil || n.Spec.Unschedulable {
		return err
	}
	return c.Patch(ctx, Nodes, machine, Object{"metadata": r.Meta(""), "spec": Object{"unschedulable": true}})
}

// Uncordon makes a machine schedulable again if this run cordoned it.
func (c *Client) Uncordon(ctx context.Context, r Run, machine string) error {
	var n corev1.Node
	if err := c.Get(ctx, Nodes, machine, &n); err != nil || n.Labels[LabelRun] != r.Name {
		return err
	}
	return c.uncordon(ctx, n)
}

func (c *Client) uncordon(ctx context.Context, n corev1.Node) error {
	annotations := Object{}
	for key := range n.Annotations {
		if strings.HasPrefix(key+".", "cartwheel.") && !strings.Contains(key, "/") {
			annotations[key] = nil
		}
	}
	return c.Patch(ctx, Nodes, n.Name, Object{
		"metadata": Object{"labels": Object{LabelRun: nil}, "annotations": annotations},
		"spec":     Object{"unschedulable": nil},
	})
}

// uncordonAll uncordons the machines that dead runs have cordoned. If live is set, it includes
// those of live runs.
func (c *Client) uncordonAll(ctx context.Context, selector string, live bool) (n int, err error) {
	var closed []corev1.Node
	if err = c.List(ctx, Nodes, selector, &closed); apierrors.IsForbidden(err) {
		return 0, nil // this role cannot have cordoned a machine
	}
	for _, machine := range closed {
		if live || docker.IsOrphaned(machine.Annotations) {
			n, err = n+1, errors.Join(err, c.uncordon(ctx, machine))
		}
	}
	return n, err
}

// Evict deletes a pod, unless its disruption budget currently forbids that. The server then
// answers 429 (pkg/registry/core/pod/storage/eviction.go of Kubernetes). A dry run deletes
// nothing.
func (c *Client) Evict(ctx context.Context, pod string, dryRun bool) (allowed bool, err error) {
	q := c.newRequest(http.MethodPost, Pods).Name(pod).SubResource("eviction").MaxRetries(0)
	if dryRun {
		q = q.Param("dryRun", metav1.DryRunAll)
	}
	err = sendJSON(ctx, q, "evict "+pod, Object{
		"apiVersion": "policy/v1", "kind": "Eviction", "metadata": Object{"name": pod},
	}, nil)
	if apierrors.IsTooManyRequests(err) {
		return false, nil
	}
	return err == nil, err
}
