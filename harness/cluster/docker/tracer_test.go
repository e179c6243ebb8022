package docker

import (
	"testing"

	"cartwheel/harness"
)

// With a capability among all processes of the machine, a container has the power of root.
func TestOnlyAFaultStartsATracerThatSeesAllProcesses(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 1
	c := startCluster(t, o)
	r, node, err := c.pod("n1")
	mustSucceed(t, err)
	powerful := func() (count int) {
		for _, found := range leftoversOf(t, o.Run).containers {
			state, err := r.factory.cli.ContainerInspect(t.Context(), found.id)
			mustSucceed(t, err)
			if state.HostConfig.PidMode.IsHost() && len(state.HostConfig.CapAdd) > 0 {
				count++
			}
		}
		return count
	}

	mustSucceed(t, probeTracer(t.Context(), r.factory, node.storeContainer()))
	if n := powerful(); n != 0 {
		t.Errorf("%d such containers before any fault, want none", n)
	}

	mustSucceed(t, c.ArmPoint(t.Context(), "n1", harness.Point{Call: harness.AnyPoint}))
	if n := powerful(); n != 1 {
		t.Errorf("%d such containers during a fault, want 1", n)
	}
}
