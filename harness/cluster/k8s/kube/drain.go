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

// An Object is JSON for which there is no type.
type Object = map[string]any

// Cordon closes a machine for new pods, and marks it as closed by the run. A machine that is closed
// already stays as it is.
func (c *Client) Cordon(ctx context.Context, r Run, machine string) error {
	var n corev1.Node
	if err := c.Get(ctx, Nodes, machine, &n); err != nil || n.Spec.Unschedulable {
		return err
	}
	return c.Patch(ctx, Nodes, machine,
		Object{"metadata": r.Meta(""), "spec": Object{"unschedulable": true}})
}

// Uncordon opens a machine if the run has closed it.
func (c *Client) Uncordon(ctx context.Context, r Run, machine string) error {
	var n corev1.Node
	if err := c.Get(ctx, Nodes, machine, &n); err != nil || n.Labels[LabelRun] != r.Name {
		return err
	}
	return c.uncordon(ctx, n)
}

func (c *Client) uncordon(ctx context.Context, n corev1.Node) error {
	ours := Object{}
	for key := range n.Annotations {
		if strings.HasPrefix(key+".", "cartwheel.") && !strings.Contains(key, "/") {
			ours[key] = nil
		}
	}
	return c.Patch(ctx, Nodes, n.Name, Object{
		"metadata": Object{"labels": Object{LabelRun: nil}, "annotations": ours},
		"spec":     Object{"unschedulable": nil},
	})
}

// uncordonAll opens the machines that ended runs have closed, or also live ones.
func (c *Client) uncordonAll(ctx context.Context, selector string, live bool) (n int, err error) {
	var closed []corev1.Node
	if err = c.List(ctx, Nodes, selector, &closed); apierrors.IsForbidden(err) {
		return 0, nil // this role drains no machine
	}
	for _, machine := range closed {
		if live || docker.Ownerless(machine.Annotations) {
			n, err = n+1, errors.Join(err, c.uncordon(ctx, machine))
		}
	}
	return n, err
}

// Evict deletes a pod, unless its disruption budget forbids that for now. The server then answers
// 429 (pkg/registry/core/pod/storage/eviction.go of Kubernetes). A dry run only asks.
func (c *Client) Evict(ctx context.Context, pod string, dryRun bool) (allowed bool, err error) {
	q := c.request(http.MethodPost, Pods).Name(pod).SubResource("eviction").MaxRetries(0)
	if dryRun {
		q = q.Param("dryRun", metav1.DryRunAll)
	}
	err = send(ctx, q, "evict "+pod, Object{
		"apiVersion": "policy/v1", "kind": "Eviction", "metadata": Object{"name": pod},
	}, nil)
	if apierrors.IsTooManyRequests(err) {
		return false, nil
	}
	return err == nil, err
}
