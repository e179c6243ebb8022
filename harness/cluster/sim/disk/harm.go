package disk

import "cartwheel/harness"

// Harm is the worst that faults have done to a disk. It says what can still be asked of its node.
type Harm int

// Degrees of harm.
const (
	Well    Harm = iota
	Ailing       // operations of this life were slow or have failed
	Damaged      // bytes were changed, in any life
	Rewound      // writes are gone, and no checksum tells
	Off          // this life has lost power, so nothing that it does reaches the disk
)

func harmOf(f harness.DiskFault) Harm {
	switch {
	case f.Truncated > 0:
		return Rewound
	case f.Damages():
		return Damaged
	case f != harness.DiskFault{}:
		return Ailing
	}
	return Well
}

// suffer notes harm. The caller holds d.mu.
func (d *Disk) suffer(h Harm) {
	if h > Ailing {
		d.harm = max(d.harm, h)
	} else if d.mount != nil {
		d.mount.harm = max(d.mount.harm, h)
	}
}

// Harm returns the worst so far.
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
