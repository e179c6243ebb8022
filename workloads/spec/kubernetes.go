//go:build k8s

package spec

import (
	"context"
	"strconv"

	"cartwheel/harness/launch/kubernetes"
	"cartwheel/harness/suite"
)

// withKubernetes lets runs use kubectl's current context. It reads the command's CARTWHEEL_K8S
// variables.
func withKubernetes(ctx context.Context, lookup func(string) (string, bool)) context.Context {
	var o kubernetes.Options
	o.Namespace, _ = lookup("CARTWHEEL_K8S_NAMESPACE")
	o.Registry, _ = lookup("CARTWHEEL_K8S_REGISTRY")
	o.Load, _ = lookup("CARTWHEEL_K8S_LOAD")
	production, _ := lookup("CARTWHEEL_K8S_PRODUCTION")
	o.Production, _ = strconv.ParseBool(production) // an invalid value counts as false
	return suite.WithKubernetes(ctx, o.Run)
}
