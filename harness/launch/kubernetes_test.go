package launch_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/suite"
)

func TestRunsOnKubernetesAreCheckedAndHandedOver(t *testing.T) {
	const pods = "k8s:shop/statefulset/db"
	var got launch.Order
	dispatch := func(k suite.Config) error {
		j := jobOf(k)
		j.Kubernetes = func(_ context.Context, o launch.Order) (harness.Result, error) {
			got = o
			return harness.Result{}, nil
		}
		_, err := launch.Run(t.Context(), j)
		return err
	}
	if err := dispatch(suite.Config{Cluster: "k8s"}); err != nil || got.Store.Nodes != 5 {
		t.Errorf("our store: %v, %+v; want 5 nodes", err, got)
	}

	err := dispatch(suite.Config{Attach: pods, Target: "etcd", Client: "/bin/sh ./c.sh"})
	if err != nil || got.Store.Port != 2379 || !slices.Contains(got.Files, "c.sh") ||
		slices.Contains(got.Files, "/bin/sh") {
		t.Errorf("another store: %v, %+v; want port 2379, and c.sh without /bin/sh among the files", err, got)
	}

	for _, k := range []suite.Config{
		{Cluster: "k8s", Target: "etcd"},
		{Cluster: "k8s", Keep: true},
		{Attach: pods},
		{Attach: pods, Target: "etcd", Nemesis: "typo"},
		{Attach: pods, Target: "etcd", Cluster: "sim"},
	} {
		if err := check(k); !errors.Is(err, engine.ErrInvalid) {
			t.Errorf("%s: got %v, want a usage error", jobOf(k).CommandLine(), err)
		}
	}

	_, err = run(t.Context(), suite.Config{Cluster: "k8s"}, launch.Env{})
	if !errors.Is(err, launch.ErrNoKubernetes) {
		t.Errorf("without Kubernetes: got %v", err)
	}
}
