package suite

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
)

// WorldKubernetes names the cluster whose nodes are pods of Kubernetes.
const WorldKubernetes = launch.KubernetesCluster

// Kubernetes provides the nodes of a run, and calls [RunInPod] in a pod next to them. It is
// injected so that other programs need not link a Kubernetes client.
type Kubernetes func(ctx context.Context, o Order, h Hooks) (harness.Result, error)

// An Order is a run for [Kubernetes].
type Order struct {
	Knobs Config
	Store docker.Options // how to start the store; with Config.Attach only its Port, or 0
	Files []string       // words of the settings that may name files which the run reads
}

// WithKubernetes returns a context in which runs can use Kubernetes.
func WithKubernetes(ctx context.Context, k Kubernetes) context.Context {
	return launch.WithKubernetes(ctx, func(ctx context.Context, o launch.Order) (harness.Result, error) {
		return k(ctx, Order{Knobs: configOf(o.Test, o.Env), Store: o.Store, Files: o.Files}, Hooks(o.Env.Hooks))
	})
}

// RunInPod is [Run] on the nodes that [Kubernetes] has provided for these settings.
func RunInPod(ctx context.Context, k Config, pods harness.Cluster, h Hooks) (harness.Result, error) {
	t, env, err := k.toTest(h)
	if err != nil {
		return engine.NotStartedResult(err)
	}
	env.Pods = pods
	return launch.Run(ctx, t, env)
}
