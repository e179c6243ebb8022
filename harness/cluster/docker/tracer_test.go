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
	c := start(t, o)
	r, node, err := c.pod("n1")
	do(t, err)
	powerful := func() (count int) {
		for _, found := range leftBy(t, o.Run).containers {
			state, err := r.plan.cli.ContainerInspect(t.Context(), found.id)
			do(t, err)
			if state.HostConfig.PidMode.IsHost() && len(state.HostConfig.CapAdd) > 0 {
				count++
			}
		}
		return count
	}
	do(t, tryTracer(t.Context(), r.plan, c.kernel().shaper, node.store()))
	if n := powerful(); n != 0 {
		t.Errorf("%d such containers before any fault", n)
	}
	do(t, c.Aim(t.Context(), "n1", harness.Point{Call: harness.AnyPoint}))
	if n := powerful(); n != 1 {
		t.Errorf("%d such containers during a fault, want 1", n)
	}
}
