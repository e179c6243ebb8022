package monitor

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"time"
)

// A MachineUsage is the state of the whole machine that runs the harness, whatever a container's
// limits are. It is zero on systems other than Linux, and in virtual time.
type MachineUsage struct {
	Cores          int
	Idle, Total    uint64 // time of all processors since the machine started
	AvailableBytes uint64 // bytes of memory
}

// IsTimeVirtual reports whether the caller runs in a bubble of testing/synctest, where the machine's
// load delays nothing. Only there does time.Now have no monotonic reading (runtime/time.go).
func IsTimeVirtual() bool {
	now := time.Now()
	return now == now.Round(0)
}

// MeasureMachine reads proc_stat(5) and proc_meminfo(5).
func MeasureMachine() (m MachineUsage) {
	if IsTimeVirtual() {
		return m
	}

	stat, _ := os.ReadFile("/proc/stat")
	m.Cores = bytes.Count(stat, []byte("\ncpu"))
	var user, nice, system, wait, irq, soft, steal uint64
	_, _ = fmt.Sscan(strings.TrimPrefix(string(stat), "cpu"),
		&user, &nice, &system, &m.Idle, &wait, &irq, &soft, &steal)
	m.Total = user + nice + system + m.Idle + wait + irq + soft + steal
	memory, _ := os.ReadFile("/proc/meminfo")
	_, available, _ := strings.Cut(string(memory), "MemAvailable:")
	_, _ = fmt.Sscan(available, &m.AvailableBytes)
	m.AvailableBytes <<= 10
	return m
}

// IdleSince returns the share of the processors' time that was idle since an earlier measurement.
func (m MachineUsage) IdleSince(before MachineUsage) (share float64, known bool) {
	if before.Total == 0 || m.Total <= before.Total {
		return 0, false
	}
	return float64(m.Idle-before.Idle) / float64(m.Total-before.Total), true
}
