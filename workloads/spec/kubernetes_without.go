//go:build !k8s

package spec

import "cartwheel/harness/launch"

// kubernetesFromEnv returns nil, so that suites need not compile the Kubernetes client.
func kubernetesFromEnv(func(string) (string, bool)) launch.Kubernetes { return nil }
