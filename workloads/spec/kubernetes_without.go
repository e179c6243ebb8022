//go:build !k8s

package spec

import "context"

// withKubernetes adds nothing, so that suites need not compile a client of Kubernetes.
func withKubernetes(ctx context.Context, _ func(string) (string, bool)) context.Context {
	return ctx
}
