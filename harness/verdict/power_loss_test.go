package verdict

import (
	"fmt"
	"testing"

	"cartwheel/harness"
)

func TestOnePowerLossMustHitWritesUnderLoad(t *testing.T) {
	fault := func(kind, idle string, untested ...string) harness.FaultRecord {
		return harness.FaultRecord{Fault: harness.Fault{Kind: kind}, Evidence: harness.Evidence{
			Injected: 1, Healed: 2, Probes: []harness.Probe{{}}, Idle: idle, Untested: untested,
		}}
	}
	for want, records := range map[string][]harness.FaultRecord{
		"[] []":                                {fault("power", "idle"), fault("power", "")},
		"[] [direct]":                          {fault("power", "", "direct"), fault("power", "", "direct")},
		"[power loss was not tested: idle] []": {fault("power", "idle"), fault("kill", "")},
	} {
		if got := fmt.Sprint(powerLossCoverageGaps(records)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
