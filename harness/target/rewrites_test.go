//go:build !nodrivers

package target

import (
	"testing"

	"cartwheel/harness/target/thirdparty"
)

func TestOnlyAddsThatRewriteAValueMayBeLost(t *testing.T) {
	for _, c := range []struct {
		protocol, setting, value string
		want                     bool
	}{
		{"cql", "updates", "rewrite", true},
		{"cql", "level", "quorum", false},
		{"alternator", "isolation", "unsafe_rmw", true},
		{"alternator", "isolation", "always", false},
	} {
		hello := thirdparty.Hello{Settings: map[string]string{c.setting: c.value}}
		if able, err := builtinProtocols()[c.protocol].Abilities(t.Context(), hello); err != nil ||
			able.Rewrites != c.want {
			t.Errorf("%+v: got %+v, %v; want Rewrites = %v", c, able, err, c.want)
		}
	}
}
