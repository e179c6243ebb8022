//go:build k8s

package spec

import (
	"context"
	"strconv"

	"cartwheel/harness/cluster/k8s/play"
	"cartwheel/harness/suite"
)

// withKubernetes lets runs use the current context, with the variables that the command reads.
func withKubernetes(ctx context.Context, lookup func(string) (string, bool)) context.Context {
	var o play.Options
	o.Namespace, _ = lookup("CARTWHEEL_K8S_NAMESPACE")
	o.Registry, _ = lookup("CARTWHEEL_K8S_REGISTRY")
	o.Load, _ = lookup("CARTWHEEL_K8S_LOAD")
	meant, _ := lookup("CARTWHEEL_K8S_PRODUCTION")
	o.Production, _ = strconv.ParseBool(meant) // anything else is no consent
	return suite.WithKubernetes(ctx, o.Run)
}
