package disk

import "cartwheel/harness"

// Harm is the worst that faults have done to a disk. It determines which invariants its node must
// still satisfy.
type Harm int

// Degrees of harm.
const (
	Well    Harm = iota
	Ailing       // the current process has had slow or failed operations
	Damaged      // bytes were corrupted, during any process
	Rewound      // writes were lost in a way that checksums cannot detect
	Off          // the process has lost power, and can no longer write
)

func harmCausedBy(f harness.DiskFault) Harm {
	switch {
	case f.RestoresCopy(): // until the copy is restored
		return Well
	case f.Truncated > 0:
		return Rewound
	case f.Damages():
		return Damaged
	case f != harness.DiskFault{}:
		return Ailing
	}
	return Well
}

// recordHarm records harm, permanently if it is worse than Ailing. The caller holds d.mu.
func (d *Disk) recordHarm(h Harm) {
	if h > Ailing {
		d.harm = max(d.harm, h)
	} else if d.mount != nil {
		d.mount.harm = max(d.mount.harm, h)
	}
}

// Harm returns the worst harm so far, from the view of this mount's process.
func (m *Mount) Harm() Harm {
	select {
	case <-m.dead:
		return Off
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
