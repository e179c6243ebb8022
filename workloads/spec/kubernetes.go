//go:build k8s

package spec

import (
	"strconv"

	"cartwheel/harness/launch"
	"cartwheel/harness/launch/kubernetes"
)

// kubernetesFromEnv lets runs use kubectl's current context. It reads the command's CARTWHEEL_K8S
// variables.
func kubernetesFromEnv(lookup func(string) (string, bool)) launch.Kubernetes {
	var o kubernetes.Options
	o.Namespace, _ = lookup("CARTWHEEL_K8S_NAMESPACE")
	o.Registry, _ = lookup("CARTWHEEL_K8S_REGISTRY")
	o.Load, _ = lookup("CARTWHEEL_K8S_LOAD")
	production, _ := lookup("CARTWHEEL_K8S_PRODUCTION")
	o.Production, _ = strconv.ParseBool(production) // an invalid value counts as false
	return o.Run
}
