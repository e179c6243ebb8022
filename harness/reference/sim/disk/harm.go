package disk

import "cartwheel/harness"

// Condition is the worst that faults have done to a disk. It determines which invariants its node
// must still satisfy.
type Condition int

// Degrees of harm.
const (
	Healthy    Condition = iota
	Degraded             // the current process has had slow or failed operations
	Damaged              // bytes were corrupted, during any process
	RolledBack           // writes were lost in a way that checksums cannot detect
	PoweredOff           // the process has lost power, and can no longer write
)

func harmCausedBy(f harness.DiskFault) Condition {
	switch {
	case f.RestoresCopy(): // until the copy is restored
		return Healthy
	case f.Truncated > 0:
		return RolledBack
	case f.Damages():
		return Damaged
	case f != harness.DiskFault{}:
		return Degraded
	}
	return Healthy
}

// recordHarm records harm, permanently if it is worse than Ailing. The caller holds d.mu.
func (d *Disk) recordHarm(h Condition) {
	if h > Degraded {
		d.harm = max(d.harm, h)
	} else if d.mount != nil {
		d.mount.harm = max(d.mount.harm, h)
	}
}

// Condition returns the worst harm so far, from the view of this mount's process.
func (m *Mount) Condition() Condition {
	select {
	case <-m.dead:
		return PoweredOff
	default:
	}
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	return max(m.harm, m.disk.harm)
}

// Corrupted reports whether a fault has ever corrupted bytes that the node may read. Faults that
// replace its data do not count.
func (d *Disk) Corrupted() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.corrupted
}
