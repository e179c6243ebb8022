//go:build !k8s

package spec

import "context"

// withKubernetes does nothing, so that suites need not compile the Kubernetes client.
func withKubernetes(ctx context.Context, _ func(string) (string, bool)) context.Context {
	return ctx
}
