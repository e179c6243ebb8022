package monitor

import (
	"runtime"
	"testing"
	"testing/synctest"
)

func TestMachineIsMeasuredOnlyInRealTime(t *testing.T) {
	if m := MeasureMachine(); IsTimeVirtual() || runtime.GOOS == "linux" && (m.Cores == 0 || m.Total == 0) {
		t.Errorf("in real time: got %+v, virtual %t; want the cores and their time", m, IsTimeVirtual())
	}

	synctest.Test(t, func(t *testing.T) {
		if m := MeasureMachine(); !IsTimeVirtual() || m != (MachineUsage{}) {
			t.Errorf("in a bubble: got %+v, virtual %t; want no measurement", m, IsTimeVirtual())
		}
	})
}
