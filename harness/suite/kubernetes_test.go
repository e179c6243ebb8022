package suite

import (
	"context"
	"errors"
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/launch"
)

func TestRunsOnKubernetesAreCheckedAndHandedOver(t *testing.T) {
	const pods = "k8s:shop/statefulset/db"
	var got Order
	ctx := WithKubernetes(t.Context(), func(_ context.Context, o Order, _ Hooks) (harness.Result, error) {
		got = o
		return harness.Result{}, nil
	})
	if _, err := Run(ctx, Config{Cluster: "k8s"}, Hooks{}); err != nil || got.Store.Nodes != 5 {
		t.Errorf("our store: %v, %+v; want 5 nodes", err, got)
	}

	_, err := Run(ctx, Config{Attach: pods, Target: "etcd", Client: "/bin/sh ./c.sh"}, Hooks{})
	if err != nil || got.Store.Port != 2379 || !slices.Contains(got.Files, "c.sh") ||
		slices.Contains(got.Files, "/bin/sh") {
		t.Errorf("another store: %v, %+v; want port 2379, and c.sh without /bin/sh among the files", err, got)
	}

	for _, k := range []Config{
		{Cluster: "k8s", Target: "etcd"},
		{Cluster: "k8s", Keep: true},
		{Attach: pods},
		{Attach: pods, Target: "etcd", Nemesis: "typo"},
		{Attach: pods, Target: "etcd", Cluster: "sim"},
	} {
		if err := Check(k); !errors.Is(err, ErrConfig) {
			t.Errorf("%s: got %v, want a usage error", k.Command(), err)
		}
	}

	if _, err := Run(t.Context(), Config{Cluster: "k8s"}, Hooks{}); !errors.Is(err, launch.ErrNoKubernetes) {
		t.Errorf("without Kubernetes: got %v", err)
	}
}
